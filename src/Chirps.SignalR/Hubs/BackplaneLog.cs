using Microsoft.Extensions.Logging;

namespace Chirps.SignalR;

/// <summary>The log events of the backplane.</summary>
internal sealed partial class BackplaneLog(ILogger logger)
{
    [LoggerMessage(7001, LogLevel.Warning,
        "Closed the SignalR connection {ConnectionId}, because more than {Bytes} bytes waited for its client. With WaitForSlowClients, awaited sends of this instance wait for it")]
    public partial void LogSlowClient(string connectionId, int bytes);

    [LoggerMessage(7002, LogLevel.Warning, "The SignalR connection {ConnectionId} misses messages, because their sender does not have its hub protocol {Protocol}")]
    public partial void LogMissingProtocol(string connectionId, string protocol);

    [LoggerMessage(7003, LogLevel.Warning, "Ignored a message of {Sender} on {Topic} that the SignalR backplane cannot read. Further ones are not logged")]
    public partial void LogUnreadable(NodeId sender, string topic);

    [LoggerMessage(7004, LogLevel.Warning, "The {Count} clients of {Hub} on this instance may have missed messages of {Sender}. With CloseConnectionsAfterGap, they would reconnect")]
    public partial void LogGap(int count, string hub, NodeId sender);

    [LoggerMessage(7005, LogLevel.Warning, "Closed the {Count} connections of {Hub} on this instance, because they may have missed messages of {Sender}")]
    public partial void LogClosedAfterGap(int count, string hub, NodeId sender);

    [LoggerMessage(7006, LogLevel.Warning, "{Member} was taken for dead, and gets only the first {Count} removals from SignalR groups of that time. Its clients may still be in those groups")]
    public partial void LogRemovalsLost(NodeId member, int count);

    [LoggerMessage(7007, LogLevel.Warning, "{Member} was taken for dead while additions to SignalR groups found no connection. Its clients may be missing from those groups")]
    public partial void LogAdditionsLost(NodeId member);
}
