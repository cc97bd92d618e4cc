using System.Diagnostics.Metrics;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.MeshStream;

/// <summary>Counts the events that subscriptions of the mesh's streams missed, and logs them at most once a minute. Any thread.</summary>
internal sealed partial class MeshStreamMetrics
{
    private static readonly TimeSpan _logPause = TimeSpan.FromMinutes(1);

    private readonly ILogger<MeshStreamCache> _logger;
    private readonly Counter<long> _lost;
    private readonly Counter<long> _refused;
    private long _total;
    private long _loggedAt = long.MinValue / 2;

    public MeshStreamMetrics(IMeterFactory meters, ILogger<MeshStreamCache> logger)
    {
        _logger = logger;
        var meter = meters.Create("Chirps.Grains");
        _lost = meter.CreateCounter<long>("chirps.stream.lost", "{event}", "Events of mesh streams that a subscription missed because it was too slow.");
        _refused = meter.CreateCounter<long>("chirps.stream.refused", "{event}", "Events of mesh streams that were given up for a subscription because its handler kept failing.");
    }

    /// <summary>Counts an event that was given up for one subscription.</summary>
    public void Refused() => _refused.AddGuarded(1);

    public void Lost(StreamId stream, int events)
    {
        if (events == 0)
        {
            return;
        }

        _lost.AddGuarded(events);
        var total = Interlocked.Add(ref _total, events);
        var (now, loggedAt) = (Environment.TickCount64, Interlocked.Read(ref _loggedAt));
        if (now - loggedAt >= _logPause.TotalMilliseconds && Interlocked.CompareExchange(ref _loggedAt, now, loggedAt) == loggedAt)
        {
            LogMissed(_logger, stream, total);
        }
    }

    [LoggerMessage(4010, LogLevel.Warning, "A subscription of stream {Stream} is too slow and misses events; {Count} events were missed since the start, on all streams")]
    private static partial void LogMissed(ILogger logger, StreamId stream, long count);
}
