using Chirps.Engine.Membership;
using Chirps.Iggy.Embedded;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Hosting;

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
        var bytes = store.Topics.SelectMany(static topic => topic.Value.Partitions).Sum(SizeOf);
        var isTooLarge = shutdownTimeout >= TimeSpan.Zero && bytes > shutdownTimeout.TotalSeconds * BytesPerSecond;
        if (isTooLarge && !_isTooLarge)
        {
            LogTooLarge(log, bytes / Mebibyte, shutdownTimeout.TotalSeconds);
        }

        _isTooLarge = isTooLarge;
    }

    /// <summary>Logs the messages that remain on this node. Its server must have stopped.</summary>
    /// <param name="stream">The stream of the channels.</param>
    /// <param name="host">The host whose server this node has used last.</param>
    public Task ReportLossAsync(string stream, MemberId host) => ReportLossAsync(IggyHost.DirectoryOf(node), stream, host, time, log);

    /// <summary>Logs the messages that remain in a directory.</summary>
    public static async Task ReportLossAsync(string directory, string stream, MemberId host, TimeProvider clock, ILogger logger)
    {
        try
        {
            var target = HostingRecord.Read(directory).Host;
            if (!target.IsDefault && target == host)
            {
                return;
            }

            var (stored, unread) = await UnusedStore.CountAsync(directory, stream, clock, logger).ConfigureAwait(false);
            if (stored > 0 && target.IsDefault)
            {
                LogLost(logger, stored, unread);
            }
            else if (stored > 0)
            {
                // The target may serve the store behind a broken network, so no other member can get it.
                LogMayBeLost(logger, $"{target} has not confirmed that it has taken the {stored} messages, {unread} of them unread");
            }
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            LogMayBeLost(logger, exception.Message);
        }
    }

    /// <summary>Returns the bytes of a partition; 0 if it is unreadable, because an estimate must not stop the other channels.</summary>
    public static long SizeOf(ServerPartition partition)
    {
        try
        {
            return partition.Extent.SizeBytes;
        }
        catch (Exception exception) when (IsUnreadable(exception))
        {
            return 0;
        }
    }

    private static bool IsUnreadable(Exception exception) => exception is IOException or UnauthorizedAccessException or InvalidDataException;

    [LoggerMessage(3290, LogLevel.Warning, "This node hosts the durable messages on a temporary disk, in {Directory}. A crash of this node loses all channels")]
    private static partial void LogTemporary(ILogger logger, string directory);

    [LoggerMessage(3291, LogLevel.Warning, "The store on this node's temporary disk has {Mebibytes} MiB, which may be too much to move within the shutdown time of {Seconds} s")]
    private static partial void LogTooLarge(ILogger logger, long mebibytes, double seconds);

    [LoggerMessage(3292, LogLevel.Error, "This node stops, and no member has taken its store. Durable messages lost with its temporary disk: {Count}, of which {Unread} unread")]
    private static partial void LogLost(ILogger logger, ulong count, ulong unread);

    [LoggerMessage(3296, LogLevel.Error, "This node stops, and the durable messages on its temporary disk may be lost: {Why}")]
    private static partial void LogMayBeLost(ILogger logger, string why);
}
