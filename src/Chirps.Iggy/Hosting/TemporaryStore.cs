using Chirps.Engine.Membership;
using Chirps.Iggy.Embedded;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Backend;

/// <summary>Reports what a store on a temporary disk may lose, and what it has lost.</summary>
internal sealed partial class TemporaryStore(INodeContext node, TimeSpan shutdownTimeout, TimeProvider time, ILogger log)
{
    private const int Mebibyte = 1024 * 1024;

    /// <summary>The assumed speed of a move. It is low, because pods have CPU limits, and handlers use the shutdown time first.</summary>
    private const int BytesPerSecond = 10 * Mebibyte;

    private static readonly TimeSpan _measurePeriod = TimeSpan.FromSeconds(10);

    private long? _measuredAt;
    private volatile bool _isTooLarge;

    /// <summary>Returns the risk for the status; <see langword="null"/> unless the host has a temporary disk.</summary>
    public string? RiskOf(MemberId host)
    {
        if (HostCandidate.Read(node.ClusterState.Of(host))?.Disk != DiskKind.Temporary)
        {
            return null;
        }

        var size = _isTooLarge && host == node.Self ? ", and they are too large to move within the shutdown time" : "";
        return $"{host} hosts the channels on a temporary disk: a crash of that node loses them{size}. Add a node with a volume";
    }

    /// <summary>Warns once of the disk, and each time the store becomes too large. The host calls it while it has nowhere to move the store.</summary>
    public void Watch(Storage store)
    {
        if (_measuredAt is not { } measured)
        {
            LogTemporary(log, IggyHost.DirectoryOf(node));
        }
        else if (time.GetElapsedTime(measured) < _measurePeriod)
        {
            return;
        }

        _measuredAt = time.GetTimestamp();
        var bytes = store.Topics.SelectMany(static topic => topic.Value.Partitions).Sum(static partition => (long)partition.Extent.SizeBytes);
        var isTooLarge = shutdownTimeout >= TimeSpan.Zero && bytes > shutdownTimeout.TotalSeconds * BytesPerSecond;
        if (isTooLarge && !_isTooLarge)
        {
            LogTooLarge(log, bytes / Mebibyte, shutdownTimeout.TotalSeconds);
        }

        _isTooLarge = isTooLarge;
    }

    /// <summary>Logs the messages that remain on this node. Its server must have stopped.</summary>
    public async Task ReportLossAsync(string stream)
    {
        var (stored, unread) = await UnusedStore.CountAsync(IggyHost.DirectoryOf(node), stream, time, log).ConfigureAwait(false);
        if (stored > 0)
        {
            LogLost(log, stored, unread);
        }
    }

    [LoggerMessage(3290, LogLevel.Warning, "This node hosts the durable messages on a temporary disk, in {Directory}. A crash of this node loses all channels")]
    private static partial void LogTemporary(ILogger logger, string directory);

    [LoggerMessage(3291, LogLevel.Warning, "The store on this node's temporary disk has {Mebibytes} MiB, which may be too much to move within the shutdown time of {Seconds} s")]
    private static partial void LogTooLarge(ILogger logger, long mebibytes, double seconds);

    [LoggerMessage(3292, LogLevel.Error, "This node stops, and no member has taken its store. {Count} durable messages, {Unread} of them unread, are lost with its temporary disk")]
    private static partial void LogLost(ILogger logger, ulong count, ulong unread);
}
