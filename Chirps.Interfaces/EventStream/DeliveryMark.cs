using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>Names a delivered message. Orleans keeps the last one with the subscriber, which shows it to a silo that takes the stream over. Handlers never see it.</summary>
[GenerateSerializer, Immutable, Alias("Chirps.DeliveryMark")]
internal sealed class DeliveryMark : StreamSequenceToken
{
    public DeliveryMark(long sequence, long storedTicks, bool isReplay) => (SequenceNumber, StoredTicks, IsReplay) = (sequence, storedTicks, isReplay);

    [Id(0)]
    public override long SequenceNumber { get; protected set; }

    /// <summary>When the message was stored.</summary>
    [Id(1)]
    public long StoredTicks { get; private set; }

    /// <summary>Whether the subscriber has rewound, and so may still be behind the provider's progress.</summary>
    [Id(2)]
    public bool IsReplay { get; private set; }

    /// <summary>Not used: the mark stands for all events of its message.</summary>
    [field: NonSerialized]
    public override int EventIndex { get; protected set; }

    public override bool Equals(StreamSequenceToken? other) => other is DeliveryMark mark && (SequenceNumber, StoredTicks) == (mark.SequenceNumber, mark.StoredTicks);

    public override bool Equals(object? obj) => Equals(obj as StreamSequenceToken);

    public override int GetHashCode() => SequenceNumber.GetHashCode();

    /// <summary>For the messages of Orleans.</summary>
    public override string ToString() => $"[after the events with SeqNum={SequenceNumber}]";

    public override int CompareTo(StreamSequenceToken? other) => other is null ? 1 : SequenceNumber.CompareTo(other.SequenceNumber);
}
