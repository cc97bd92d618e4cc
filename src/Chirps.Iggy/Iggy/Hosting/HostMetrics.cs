using Chirps.Iggy.Embedded.Log;
using Chirps.Node.Metrics;

namespace Chirps.Iggy.Hosting;

/// <summary>The metrics of the hosted server.</summary>
internal sealed class HostMetrics
{
    public HostMetrics(MetricTable table, Func<long> connections)
    {
        var syncs = table.Histogram("chirps.server.sync.duration", "Durable server: time to sync a file to stable storage.");
        Log = new LogCounters { SyncTaken = duration => syncs.Record(duration) };
        table.ObservedCounter("chirps.server.messages", "{message}", "Durable server: messages stored.", null, [], _ => Log.Messages);
        table.ObservedCounter("chirps.server.written", "By", "Durable server: bytes written for stored messages.", null, [], _ => Log.Bytes);
        table.ObservedCounter(
            "chirps.server.commits", "{commit}", "Durable server: groups of sends written together. Messages divided by commits is the average batch size.", null, [], _ => Log.Commits);
        table.Gauge("chirps.server.connections", "{connection}", "Durable server: current connections.", connections);
    }

    /// <summary>The counters of the server's logs. They continue when the server restarts in this process.</summary>
    public LogCounters Log { get; }
}
