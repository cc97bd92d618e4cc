using System.Diagnostics.Metrics;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.MeshStream;

/// <summary>Counts the events that subscriptions of the mesh's streams missed, and logs them at most once a minute. Any thread.</summary>
internal sealed partial class MeshStreamMetrics
{
    private static readonly TimeSpan _logPause = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly ILogger<MeshStreamCache> _logger;
    private readonly Lazy<Losses> _losses; // the node starts after the stream providers are created
    private readonly Counter<long> _lost;
    private readonly Counter<long> _refused;
    private long _total;
    private StreamId? _unlogged; // a stream with missed events since the last warning
    private long _loggedAt = long.MinValue / 2;

    public MeshStreamMetrics(IMeterFactory meters, ILogger<MeshStreamCache> logger, IServiceProvider services)
    {
        _logger = logger;
        _losses = new(() => services.GetRequiredService<MeshNode>().Counters.Losses);
        var meter = meters.Create("Chirps.Grains");
        _lost = meter.CreateCounter<long>("chirps.stream.lost", "{event}", "Events of mesh streams that a subscription missed because it was too slow.");
        _refused = meter.CreateCounter<long>("chirps.stream.refused", "{event}", "Events of mesh streams that were given up for a subscription because its handler kept failing.");
    }

    /// <summary>Counts an event that was given up for one subscription.</summary>
    public void Refused() => _refused.AddGuarded(1);

    public void Lost(StreamId stream, int events)
    {
        _lost.AddGuarded(events);
        _losses.Value.Count(LossCause.SubscriberFull, events);
        lock (_gate)
        {
            _total += events;
            _unlogged = stream;
        }

        Warn();
    }

    /// <summary>Logs the events that were missed since the last warning. Call it from time to time, because the last losses of a burst cause none.</summary>
    /// <param name="isLast">Whether to log even within a minute after the last warning.</param>
    public void Warn(bool isLast = false)
    {
        StreamId stream;
        long total;
        lock (_gate)
        {
            var isDue = isLast || Environment.TickCount64 - _loggedAt >= _logPause.TotalMilliseconds;
            if (_unlogged is null || !isDue)
            {
                return;
            }

            (stream, total) = (_unlogged.Value, _total);
            (_unlogged, _loggedAt) = (null, Environment.TickCount64);
        }

        LogMissed(_logger, stream, total);
    }

    [LoggerMessage(4010, LogLevel.Warning, "A subscription of stream {Stream} is too slow and misses events; {Count} events were missed since the start, on all streams")]
    private static partial void LogMissed(ILogger logger, StreamId stream, long count);
}
