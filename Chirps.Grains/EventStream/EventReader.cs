using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Chirps.Grains.DurableStream;
using Chirps.Iggy.Consumers;

namespace Chirps.Grains.EventStream;

/// <summary>The handler of a provider's consumer group: passes each message to its stream. Thread-safe.</summary>
internal sealed class EventReader(DeliveryServices services)
{
    private const int QuickAttemptsMax = 10;

    private readonly ConcurrentDictionary<int, PartitionStreams> _partitions = new();

    /// <summary>The streams of the messages that wait for a retry.</summary>
    private readonly ConditionalWeakTable<ConsumedMessage, ActiveStream> _failing = [];

    /// <inheritdoc cref="ActiveStream.DeliverAsync" />
    public async ValueTask HandleAsync(ConsumedMessage consumed, CancellationToken cancellationToken)
    {
        var partition = _partitions.GetOrAdd(consumed.Partition, static (number, services) => new PartitionStreams(services, number), services);
        partition.History.Keys.Record(consumed.Offset, consumed.Header?.OrderingKey ?? "");
        var message = StreamMessage.Read(services.Serializer, consumed.Header, consumed.Payload, consumed.Offset, consumed.StoredAt);
        var stream = partition.Find(message.Stored.Stream);
        try
        {
            for (var attempt = 1; !await TryDeliverAsync(stream, message, attempt, cancellationToken); attempt++)
            {
                await Task.Delay(DurableBackoff.QuickPause(attempt), cancellationToken);
            }
        }
        catch
        {
            _failing.AddOrUpdate(consumed, stream);
            throw;
        }
    }

    /// <summary>Names the subscribers that have failed, so that a dead letter is resent only to them.</summary>
    public byte[]? DeadLetterHeaders(ConsumedMessage consumed)
        => _failing.TryGetValue(consumed, out var stream) && stream.Failed.Length > 0 ? StreamMessage.HeadersFor([.. stream.Failed.Select(static one => one.Grain)]) : null;

    /// <summary>Tells the subscribers that have failed.</summary>
    public void GivenUp(ConsumedMessage consumed, Exception cause)
    {
        if (_failing.TryGetValue(consumed, out var stream))
        {
            stream.GiveUp(consumed.Offset, cause);
        }
    }

    /// <summary>Forgets what is known of a partition, because another silo reads it in between, or it has other messages now.</summary>
    public void Forget(int partition)
    {
        if (_partitions.TryRemove(partition, out var streams))
        {
            streams.Close();
        }
    }

    /// <returns><see langword="false"/> if Orleans has rejected a call, as it does for a moment when a silo stops. That is no failure of a subscriber.</returns>
    private static async ValueTask<bool> TryDeliverAsync(ActiveStream stream, StreamMessage message, int attempt, CancellationToken cancellationToken)
    {
        try
        {
            await stream.DeliverAsync(message, cancellationToken);
            return true;
        }
        catch (Exception exception) when (exception is OrleansMessageRejectionException or SiloUnavailableException && attempt < QuickAttemptsMax)
        {
            return false;
        }
    }
}
