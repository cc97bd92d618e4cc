using Chirps.Grains.Delivery;
using Orleans.Providers.Streams.Common;
using Orleans.Streams;

namespace Chirps.Grains.MeshStream;

/// <summary>
/// Events of one batch that one call delivers to one subscription. Another process gets a <see cref="MeshStreamBatch"/>, and <see cref="HandledEvents"/> counts there what was handled.
/// </summary>
/// <param name="batch">The batch.</param>
/// <param name="first">The first event that the call carries.</param>
/// <param name="end">The index after the last.</param>
/// <param name="reader">Identifies the subscription in another process.</param>
/// <param name="rules">Decides when the events are given up.</param>
[Immutable]
internal sealed class MeshStreamCall(MeshStreamBatch batch, int first, int end, Guid reader, MeshStreamRules rules) : StreamCall(batch.StreamId, first, end)
{
    private readonly long _begunAt = Environment.TickCount64;
    private bool _isGivenUp;

    /// <summary>The position of the subscription.</summary>
    public StreamCursor? Cursor { get; init; }

    /// <summary>The token of the first event.</summary>
    public override StreamSequenceToken SequenceToken => First == 0 ? batch.Token : new EventSequenceTokenV2(batch.Token.SequenceNumber, First);

    /// <summary>Whether the call was sent to another process.</summary>
    public bool IsRemote { get; private set; }

    /// <summary>The index after the last event that the call was created with.</summary>
    public int EndWanted { get; } = end;

    /// <summary>The time since the call was created.</summary>
    public TimeSpan Age => TimeSpan.FromMilliseconds(Environment.TickCount64 - _begunAt);

    public override bool ImportRequestContext()
    {
        // Orleans calls this once more, to notify the subscriber of an event that was given up.
        if (!_isGivenUp && Attempts > 0 && rules.IsOver(Attempts, Age, Outcome))
        {
            _isGivenUp = true;
            throw MeshStreamBackoff.GiveUp();
        }

        return base.ImportRequestContext();
    }

    /// <summary>Returns the events in the form for another process.</summary>
    public MeshStreamBatch ToBatch()
    {
        IsRemote = true;
        return new MeshStreamBatch(StreamId, (EventSequenceTokenV2)SequenceToken, batch.Events[First..End]) { Reader = reader };
    }

    protected override Tuple<T, StreamSequenceToken>? EventAt<T>(int index) => batch.EventAt<T>(index);
}
