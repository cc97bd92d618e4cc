using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Monitoring;

/// <summary>Periodically measures the lag of the named readers and groups of all channels. One node does it for the whole mesh: the live one with the lowest name.</summary>
internal sealed class ReaderLagWatch : IAsyncDisposable
{
    /// <summary>The maximum number of readers in the metric. Those with the smallest lag are added up, so that abandoned readers cannot hide one that has just got stuck.</summary>
    private const int ReadersMax = 500;

    /// <summary>Every this many rounds, unchanged channels are measured too, because they may have new readers.</summary>
    private const int CompleteRound = 20;

    private static readonly TimeSpan _period = TimeSpan.FromSeconds(15);

    private readonly MeshChannels _channels;
    private readonly INodeContext _node;
    private readonly TimeProvider _time;
    private readonly GuardedLoop _loop;
    private Dictionary<string, (ChannelSummary Channel, IReadOnlyList<ConsumerLag> Readers)> _measured = [];
    private volatile ReaderLag[] _lags = [];

    public ReaderLagWatch(MeshChannels channels, INodeContext node, TimeProvider time, ILogger log)
    {
        (_channels, _node, _time) = (channels, node, time);
        node.Metrics.Gauge(
            "chirps.durable.reader.lag",
            "{message}",
            "Messages of a channel (label channel) that a named reader or group (label reader) has not processed. "
                + "Measured every 15 seconds by one node of the mesh, for the 500 readers that are furthest behind. The others are added up under the labels *.",
            ["channel", "reader"],
            () => [.. _lags.Select(static one => (one.Labels, one.Lag))]);
        node.Metrics.Gauge(
            "chirps.durable.reader.stalled.lag",
            "{message}",
            "The part of chirps.durable.reader.lag in partitions whose progress has not moved since the previous measurement.",
            ["channel", "reader"],
            () => [.. _lags.Select(static one => (one.Labels, one.Stalled))]);
        _loop = new GuardedLoop("Measuring how far readers are behind", WatchAsync, log, time);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    /// <summary>Measures once. The labels are the channel and the reader.</summary>
    /// <param name="isComplete">Whether to measure also the unchanged channels whose readers had no lag.</param>
    /// <param name="stopping">Stops measuring.</param>
    internal async Task<ReaderLag[]> MeasureAsync(bool isComplete, CancellationToken stopping)
    {
        var measured = new Dictionary<string, (ChannelSummary Channel, IReadOnlyList<ConsumerLag> Readers)>(StringComparer.Ordinal);
        var lags = new List<ReaderLag>();
        foreach (var channel in (await _channels.ListSummariesAsync(stopping).ConfigureAwait(false)).Where(static channel => !DurableChannels.IsReserved(channel.Name)))
        {
            var before = _measured.GetValueOrDefault(channel.Name);
            var isSettled = !isComplete && (before.Channel?.Messages, before.Channel?.SizeBytes) == (channel.Messages, channel.SizeBytes) && before.Readers.All(static reader => reader.Lag == 0);
            try
            {
                var readers = isSettled ? before.Readers : await _channels.CountLagAsync(channel.Name, consumers: null, stopping).ConfigureAwait(false);
                measured[channel.Name] = (channel, readers);
                lags.AddRange(readers.Select(reader => new ReaderLag([channel.Name, reader.Consumer], (long)reader.Lag, Stalled(reader, before.Readers))));
            }
            catch (ChannelException exception) when (exception.Fault == ChannelFault.UnknownChannel)
            {
                // The channel was deleted in the meantime.
            }
        }

        _measured = measured;
        var sorted = lags.OrderByDescending(static one => one.Lag).ToArray();
        if (sorted.Length <= ReadersMax)
        {
            return sorted;
        }

        var others = sorted[ReadersMax..];
        return [.. sorted[..ReadersMax], new ReaderLag(["*", "*"], others.Sum(static one => one.Lag), others.Sum(static one => one.Stalled))];
    }

    /// <summary>Returns the lag in the partitions that were already behind at the last measurement, and have the same progress.</summary>
    private static long Stalled(ConsumerLag reader, IReadOnlyList<ConsumerLag>? before)
    {
        var earlier = before?.FirstOrDefault(one => one.Consumer == reader.Consumer && one.IsGroup == reader.IsGroup)?.Partitions ?? [];
        return reader.Partitions.Zip(earlier).Where(static pair => pair.Second.Lag > 0 && pair.First.StoredOffset == pair.Second.StoredOffset).Sum(static pair => (long)pair.First.Lag);
    }

    private async Task WatchAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(_period, _time);
        for (var round = 0L; await timer.WaitForNextTickAsync(stopping).ConfigureAwait(false); round++)
        {
            try
            {
                _lags = _node.IsCaretaker() ? await MeasureAsync(round % CompleteRound == 0, stopping).ConfigureAwait(false) : [];
            }
            catch (ChannelException)
            {
                // The lag is unknown. An old value would hide that.
                _lags = [];
            }
        }
    }

    /// <summary>The lag of a reader, and its part in partitions whose progress stands still.</summary>
    internal sealed record ReaderLag(string[] Labels, long Lag, long Stalled);
}
