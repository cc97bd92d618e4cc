using Chirps.Iggy.Backend;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Adapter;

/// <summary>Warns before the mesh reaches the fixed limits of Iggy 0.9 and later: once when 80 % are in use, and again after the use has been lower. Not thread-safe.</summary>
/// <param name="log">The logger.</param>
internal sealed partial class ServerLimits(ILogger log)
{
    /// <summary>The maximum number of topics in a stream, and of stored offsets in a partition.</summary>
    public const int Limit = 4096;

    private const int WarningAt = ((Limit * 4) + 4) / 5;

    private bool _hasManyTopics;
    private bool _hasManyOffsets;

    /// <summary>Checks the use.</summary>
    /// <param name="stream">The stream of the mesh.</param>
    /// <param name="channels">The names of its topics.</param>
    /// <param name="offsetsOfNode">
    /// How many offsets this node has stored in one partition of the broadcasts.
    /// Servers do not list offsets, so each node with an inbox is assumed to have as many.
    /// </param>
    public void Check(string stream, IReadOnlyCollection<string> channels, int offsetsOfNode)
    {
        var inboxes = channels.Count(DurableChannels.IsInbox);
        var offsets = (long)inboxes * offsetsOfNode;
        if (channels.Count >= WarningAt && !_hasManyTopics)
        {
            LogManyTopics(log, stream, channels.Count, Limit, inboxes);
        }

        if (offsets >= WarningAt && !_hasManyOffsets)
        {
            LogManyOffsets(log, offsets, Limit, inboxes, offsetsOfNode);
        }

        (_hasManyTopics, _hasManyOffsets) = (channels.Count >= WarningAt, offsets >= WarningAt);
    }

    [LoggerMessage(
        3262, LogLevel.Warning, "Stream {Stream} has {Count} channels, and Iggy allows {Limit}. {Inboxes} of them are inboxes. Delete unused channels, or set Backends:Iggy:DeleteInboxesAfter")]
    private static partial void LogManyTopics(ILogger logger, string stream, int count, int limit, int inboxes);

    [LoggerMessage(
        3263,
        LogLevel.Warning,
        "A partition of the broadcasts has about {Count} stored offsets, and Iggy allows {Limit}: {Nodes} nodes with about {Each} each. "
            + "Give nodes stable names, or set Backends:Iggy:DeleteInboxesAfter")]
    private static partial void LogManyOffsets(ILogger logger, long count, int limit, int nodes, int each);
}
