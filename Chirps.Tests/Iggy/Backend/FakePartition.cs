using System.Buffers;
using Chirps.Channels.Subscribing;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>A partition in memory: a list of topics, read at the offsets that <see cref="PartitionPositions"/> chooses.</summary>
internal sealed class FakePartition
{
    private long _now;
    private ulong _turn;

    /// <summary>The topic of each message; <see langword="null"/> if another program wrote it.</summary>
    public List<string?> Topics { get; } = [];

    /// <summary>The headers of the messages that were reported when they were first read.</summary>
    public List<DurableHeader?> Seen { get; } = [];

    /// <summary>Reads once at each of the chosen offsets.</summary>
    /// <returns>Whether a position has changed.</returns>
    public bool Read(PartitionPositions places, int count = int.MaxValue)
    {
        _now += 1000;
        var (front, other) = places.Choose(_now, _turn, (ulong)Topics.Count);
        _turn = (other ?? 0) + 1;
        return (front is { } foremost && Read(places, foremost, count)) | (other is { } place && Read(places, place, count));
    }

    /// <summary>Reads a batch at an offset.</summary>
    public bool Read(PartitionPositions places, ulong from, int count = int.MaxValue)
    {
        using var polled = Poll(from, count);
        return polled.Count > 0 && places.Offer(from, polled, Seen.Add).HasMoved;
    }

    private PolledMessages Poll(ulong from, int count)
    {
        using var buffer = new WireBuffer();
        var writer = new PollReplyWriter(buffer, MessageLayout.Classic, 0, (ulong)Math.Max(0, Topics.Count - 1));
        for (var offset = (int)from; offset < Topics.Count && offset - (int)from < count; offset++)
        {
            var headers = Topics[offset] is { } topic ? DurableCodec.ToIggy(new DurableHeader(Guid.NewGuid(), MemberId.Parse("a"), topic, new HybridTimestamp(1)), default).UserHeaders : default;
            writer.Add(new MessageView { Id = 1, Offset = (ulong)offset, Payload = BitConverter.GetBytes(offset), UserHeaders = headers.Span });
        }

        writer.Finish();
        Assert.Equal(IggyStatus.Ok, ClassicDialect.Instance.Messages.TryReadPoll(buffer.Span, false, out var reply));
        var rented = ArrayPool<byte>.Shared.Rent(buffer.Length);
        buffer.Span.CopyTo(rented);
        return new PolledMessages(new ResponseLease(ClassicDialect.Instance, IggyStatus.Ok, rented, 0, buffer.Length), reply);
    }
}
