using Microsoft.Extensions.Logging;

namespace Chirps.Node;

internal sealed partial class MeshLoop
{
    [LoggerMessage(2001, LogLevel.Debug, "Node {Node} takes part in membership as generation {Generation} at {Address}")]
    private partial void LogStarted(string node, ulong generation, string address);

    [LoggerMessage(2002, LogLevel.Information, "node_status_change {NodeId} {OldStatus} -> {NewStatus} accuser={Accuser} "
        + "incarnation={Incarnation} generation={Generation} last_ping_ms={LastPingMs}", EventName = "node_status_change")]
    private partial void LogChange(string nodeId, string oldStatus, string newStatus, string accuser, uint incarnation, ulong generation, long? lastPingMs);

    [LoggerMessage(2003, LogLevel.Critical, "The membership loop has failed, and other members will declare this node dead. Restart it")]
    private partial void LogFailed(Exception exception);

    [LoggerMessage(2005, LogLevel.Warning, "{Count} key-value changes were lost, because they came faster than they could be passed on; watchers must read all key-values again")]
    private partial void LogStateLost(ulong count);

    [LoggerMessage(2007, LogLevel.Warning, "This node continues as generation {Generation} instead of {Former}, because other members knew a later generation of its name. "
        + "Its clock was set back, its data directory was lost, or another process had its name")]
    private partial void LogGenerationTaken(ulong generation, ulong former);

    [LoggerMessage(2008, LogLevel.Error, "Other members reject this node: they know generation {Generation} of its name at {Address}, which is {Status}. This node is not ready")]
    private partial void LogExcluded(string status, ulong generation, string address);

    [LoggerMessage(2009, LogLevel.Information, "Other members accept this node again")]
    private partial void LogTakenBack();

    [LoggerMessage(2016, LogLevel.Warning, "This node does not store the key {Key} of {Node}, because its {Bytes} bytes exceed the limit of this node. Other keys are not affected")]
    private partial void LogStateRefused(string key, string node, int bytes);

    [LoggerMessage(2017, LogLevel.Warning, "{Node} runs version 0.1.0, which does not verify what members report about each other; upgrade all nodes")]
    private partial void LogOlderMember(string node);

    [LoggerMessage(2038, LogLevel.Information, "{Node} answers at {Address}, where a member was before this start, but knows none of the former members. This node does not join it")]
    private partial void LogStranger(string node, string address);

    [LoggerMessage(2018, LogLevel.Warning, "Ignored key-values that {Member} passed on, because their owner {Owner} has not signed them")]
    private partial void LogStateUnproven(string member, string owner);

    [LoggerMessage(2006, LogLevel.Error, "Two processes claim to be {Member}, generation {Generation}: the one at {Held} is kept, the one at {Claimed} is refused")]
    private partial void LogConflict(string member, ulong generation, string held, string claimed);
}
