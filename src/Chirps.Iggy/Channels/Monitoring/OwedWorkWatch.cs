using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Node.Metrics;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Monitoring;

/// <summary>
/// Periodically measures the work that waits in the store: the messages of named readers and groups, also of paused and stopped ones, and the dead letters.
/// One node does it for the whole mesh; see <see cref="NodeExtensions.IsCaretaker"/>.
/// </summary>
internal sealed class OwedWorkWatch : IAsyncDisposable
{
    /// <summary>Every this many rounds, unchanged channels are measured too, because they may have new readers.</summary>
    private const int CompleteRound = 20;

    private const int DeadChannelsMax = 500;

    private static readonly TimeSpan _period = TimeSpan.FromSeconds(15);

    private readonly MeshChannels _channels;
    private readonly INodeContext _node;
    private readonly TimeProvider _time;
    private readonly ReaderLags _lags;
    private readonly SharedProblem _deadLetters;
    private readonly SharedProblem _retention;
    private readonly GuardedLoop _loop;
    private readonly SemaphoreSlim _turn = new(1);
    private volatile Measurement? _last;
    private bool _isCutOff;

    public OwedWorkWatch(MeshChannels channels, INodeContext node, TimeProvider time, ILogger log)
    {
        (_channels, _node, _time) = (channels, node, time);
        _lags = new ReaderLags(channels, node, time);
        _deadLetters = new SharedProblem(node, "dead letters");
        _retention = new SharedProblem(node, "retention");
        AddMetrics(node.Metrics);
        _loop = new GuardedLoop("Measuring how far readers are behind", WatchAsync, log, time);
    }

    /// <summary>The result of the last measurement. Exposed for tests.</summary>
    internal ReaderLag[] Readers => _last?.Readers ?? [];

    public async ValueTask DisposeAsync()
    {
        await _loop.DisposeAsync().ConfigureAwait(false);
        _turn.Dispose();
    }

    /// <summary>Measures once if that is this node's task, and reports the result.</summary>
    /// <param name="isComplete">Whether to measure also the unchanged channels whose readers had no lag.</param>
    /// <param name="stopping">Stops measuring.</param>
    internal async Task RunOnceAsync(bool isComplete, CancellationToken stopping)
    {
        await _turn.WaitAsync(stopping).ConfigureAwait(false);
        try
        {
            var isCaretaker = _node.IsCaretaker();
            var measured = _last = isCaretaker ? await TryMeasureAsync(isComplete, stopping).ConfigureAwait(false) : null;
            var hasFailed = isCaretaker && measured is null;
            await AnnounceAsync(isCutOff: hasFailed && !_channels.Status.IsConnected, stopping).ConfigureAwait(false);
            if (hasFailed && !_isCutOff)
            {
                // One failed request does not end a problem.
                return;
            }

            var endangered = measured?.Readers.Where(static one => one.Age >= one.Retention / 2).Select(Describe).Order(StringComparer.Ordinal);
            await _retention.SetAsync([.. endangered ?? Enumerable.Empty<string>()], stopping).ConfigureAwait(false);
            await _deadLetters.SetAsync([.. measured?.Letters.Select(Describe) ?? []], stopping).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    private static string Describe(ReaderLag lag)
        => $"messages of {SharedProblem.Shorten(lag.Labels[0])} have waited for {SharedProblem.Shorten(lag.Labels[1])} over half the time that they are kept";

    private static string Describe(DeadLetterCount count) => $"{count.Waiting} {(count.Waiting == 1 ? "waits" : "wait")} in {SharedProblem.Shorten(count.Channel)}";

    /// <summary>Lets the next node take over the tasks, while this one cannot reach the store.</summary>
    private async Task AnnounceAsync(bool isCutOff, CancellationToken stopping)
    {
        if (isCutOff != _isCutOff)
        {
            var writing = isCutOff ? _node.SetReservedAsync(ReservedKeys.CutOff, "1"u8.ToArray(), stopping) : _node.DeleteReservedAsync(ReservedKeys.CutOff, stopping);
            await writing.ConfigureAwait(false);
            _isCutOff = isCutOff;
        }
    }

    private void AddMetrics(MetricTable metrics)
    {
        metrics.Gauge(
            "chirps.durable.reader.lag",
            "{message}",
            "Messages of a channel (label channel) that a named reader or group (label reader) has not processed. "
                + "Measured every 15 seconds by one node of the mesh, for the 500 readers that are furthest behind. The others are added up under the labels *.",
            ["channel", "reader"],
            () => Readers.Select(static one => (one.Labels, one.Lag)));
        metrics.Gauge(
            "chirps.durable.reader.stalled.lag",
            "{message}",
            "The part of chirps.durable.reader.lag in partitions whose progress has not moved since the previous measurement.",
            ["channel", "reader"],
            () => Readers.Select(static one => (one.Labels, one.Stalled)));
        metrics.Gauge(
            "chirps.durable.reader.age",
            "s",
            "The age of the oldest message in chirps.durable.reader.lag. The reader chirps.resent stands for the waiting dead letters.",
            ["channel", "reader"],
            () => _last?.Owed.Select(static one => (one.Labels, (long)one.Age.TotalSeconds)) ?? []);
        metrics.Gauge(
            "chirps.durable.retention",
            "s",
            "How long a channel in chirps.durable.reader.age keeps its messages. Absent if there is no limit.",
            ["channel"],
            () => _last?.Owed.Where(static one => one.Retention is not null).DistinctBy(static one => one.Labels[0])
                .Select(static one => (one.Labels[..1], (long)one.Retention!.Value.TotalSeconds)) ?? []);
        metrics.Gauge(
            "chirps.durable.dead.waiting",
            "{message}",
            "Dead letters that were neither resent nor discarded, by channel. Measured with chirps.durable.reader.lag.",
            ["channel"],
            () => _last?.Letters.Take(DeadChannelsMax).Select(static one => (new[] { one.Channel }, one.Waiting)) ?? []);
        metrics.Gauge(
            "chirps.durable.measuring",
            "1",
            "1 on the node that has measured the lag of readers; 0 on the others. NaN while the node knows of no durable messages.",
            MetricLabels.None,
            _ => _channels.IsUnused ? double.NaN : Convert.ToDouble(_last is not null));
    }

    /// <returns><see langword="null"/> if the store fails. An old value would hide that the lag is unknown.</returns>
    private async Task<Measurement?> TryMeasureAsync(bool isComplete, CancellationToken stopping)
    {
        try
        {
            var channels = await _channels.ListSummariesAsync(stopping).ConfigureAwait(false);
            _channels.NoticeDelayed(channels);
            var readers = await _lags.MeasureAsync(channels, isComplete, stopping).ConfigureAwait(false);
            var letters = await _channels.CountDeadLettersAsync(channels, stopping).ConfigureAwait(false);
            var retentions = channels.ToDictionary(static channel => channel.Name, static channel => channel.Limit);
            var ofLetters = letters.Take(DeadChannelsMax).Select(count => new ReaderLag([count.Channel, DurableChannels.Resender], count.Waiting, 0)
            {
                Age = _lags.AgeOf(count.OldestStoredAt),
                Retention = retentions[count.Channel],
            });
            return new Measurement(readers, letters, [.. readers.Concat(ofLetters).DistinctBy(static one => (one.Labels[0], one.Labels[1]))]);
        }
        catch (ChannelException)
        {
            return null;
        }
    }

    private async Task WatchAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(_period, _time);
        try
        {
            for (var round = 0L; await timer.WaitForNextTickAsync(stopping).ConfigureAwait(false); round++)
            {
                await RunOnceAsync(round % CompleteRound == 0, stopping).ConfigureAwait(false);
            }
        }
        catch (ObjectDisposedException)
        {
            // The node has stopped, and takes no key-values.
        }
    }

    /// <param name="Readers">The readers and groups.</param>
    /// <param name="Letters">The channels with waiting dead letters.</param>
    /// <param name="Owed">Both of them.</param>
    private sealed record Measurement(ReaderLag[] Readers, IReadOnlyList<DeadLetterCount> Letters, ReaderLag[] Owed);
}
