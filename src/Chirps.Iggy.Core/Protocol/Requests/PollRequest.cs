using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Protocol.Requests;

/// <summary>Polls messages of a partition.</summary>
/// <param name="Consumer">The consumer or group that polls.</param>
/// <param name="Stream">The stream.</param>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition; <see langword="null"/> for partition 0, or for a group member the next partition that it owns.</param>
/// <param name="Strategy">Where to start.</param>
/// <param name="Count">Maximum number of messages.</param>
/// <param name="AutoCommit">Whether the server stores the last returned offset before it responds.</param>
internal readonly record struct PollRequest(IggyConsumer Consumer, IggyIdentifier Stream, IggyIdentifier Topic, uint? Partition, PollingStrategy Strategy, uint Count, bool AutoCommit)
    : IRequest<PollRequest>
{
    /// <inheritdoc/>
    public void Write(WireBuffer buffer, IBodyCodec bodies)
    {
        ConsumerTarget.Write(buffer, Consumer, Stream, Topic, Partition);
        Strategy.Write(buffer);
        buffer.WriteUInt32(Count);
        buffer.WriteFlag(AutoCommit);
    }

    /// <inheritdoc/>
    public static bool TryRead(ReadOnlySpan<byte> payload, IBodyCodec bodies, out PollRequest request)
    {
        var reader = new WireReader(payload);
        return TryRead(ref reader, out request);
    }

    /// <summary>Reads a poll at the start of a longer request.</summary>
    public static bool TryRead(ref WireReader reader, out PollRequest request)
    {
        request = default;
        if (!ConsumerTarget.TryRead(ref reader, out var consumer, out var stream, out var topic, out var partition)
            || !PollingStrategy.TryRead(ref reader, out var strategy)
            || !reader.TryReadUInt32(out var count)
            || !reader.TryReadFlag(out var autoCommit))
        {
            return false;
        }

        request = new PollRequest(consumer, stream, topic, partition, strategy, count, autoCommit);
        return true;
    }
}
