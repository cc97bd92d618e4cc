using Chirps.Channels.Queuing;
using Chirps.Node.Metrics;

namespace Chirps.Channels.Monitoring;

/// <summary>The metrics of durable messages on this node.</summary>
internal sealed class DurableMetrics
{
    private readonly DurationHistogram _publish;
    private readonly CounterFamily _queued;
    private readonly CounterFamily _delivered;
    private readonly CounterFamily _resent;
    private readonly CounterFamily _refused;
    private readonly CounterFamily _foreign;

    public DurableMetrics(MetricTable table, Func<Outbox?> outbox, Func<long> refusedFiles, Func<long> inboxLag, Func<long> broadcastLag, Func<long> waiting, Func<long> openBytes)
    {
        _publish = table.Histogram("chirps.durable.publish.duration", "Time from sending a durable message to the server's answer.");
        _queued = table.Counter("chirps.outbox.queued", "{message}", "Messages added to the outbox because the server could not be reached.");
        _delivered = table.Counter("chirps.outbox.delivered", "{message}", "Messages from the outbox that the server has stored.");
        _resent = table.Counter("chirps.outbox.resent", "{message}", "Messages from the outbox that were resent because the answer was lost. An Iggy server may store them twice.");
        _refused = table.Counter("chirps.outbox.refused", "{message}", "Messages from the outbox that the server rejected. The log has the reason.");
        _foreign = table.Counter("chirps.durable.foreign", "{message}", "Stored messages that were skipped because another program wrote them.");
        table.Gauge("chirps.outbox.depth", "{message}", "Messages in the outbox.", () => outbox()?.Count ?? 0);
        table.Gauge("chirps.outbox.size", "By", "Bytes of the messages in the outbox.", () => outbox()?.Bytes ?? 0);
        table.Gauge("chirps.outbox.refused.files", "{message}", "Rejected messages from the outbox that are kept as files until an operator deletes them.", refusedFiles);
        table.Gauge("chirps.durable.lag.inbox", "{message}", "Messages in this node's inbox that its subscribers have not processed yet.", inboxLag);
        table.Gauge("chirps.durable.lag.broadcast", "{message}", "Broadcasts that this node's subscribers have not processed yet.", broadcastLag);
        table.Gauge("chirps.durable.unclaimed", "{message}", "Stored messages for this node that wait because their topics have no subscriber.", waiting);
        table.Gauge("chirps.durable.queued.size", "By", "Bytes of durable messages in the queues of subscribers.", openBytes);
    }

    public void Published(TimeSpan duration) => _publish.Record(duration);

    public void Queued() => _queued.Add();

    public void Delivered(int count) => _delivered.Add(0, count);

    public void Resent(int count) => _resent.Add(0, count);

    public void Refused() => _refused.Add();

    public void ForeignRead() => _foreign.Add();
}
