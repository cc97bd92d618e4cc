using Chirps.Grains.DurableStream;
using Orleans.Streams;

namespace Chirps.Grains.Delivery;

/// <summary>Events that one call of Orleans delivers to one subscription.</summary>
/// <remarks>
/// A call costs far more than a quick handler, so it carries many events. Each event is still retried, and given up, alone. Within the silo, the subscriber's side enumerates this very
/// object, one event at a time, so the call knows at which event a handler failed: the next attempt starts there, with that event alone. So a call may end earlier than planned.
/// </remarks>
internal abstract class StreamCall : IBatchContainer
{
    /// <summary>How long a call accepts further events. Orleans waits 30 seconds for a call to complete, however many it carries, and then retries it.</summary>
    private static readonly TimeSpan _longest = TimeSpan.FromMilliseconds(50);

    private volatile int _current;
    private volatile int _end;
    private volatile DeadLetterReason _outcome;

    /// <param name="stream">The stream.</param>
    /// <param name="first">The first event that the call carries.</param>
    /// <param name="end">The index after the last event.</param>
    protected StreamCall(StreamId stream, int first, int end) => (StreamId, First, _current, _end) = (stream, first, first, end);

    public StreamId StreamId { get; }

    public abstract StreamSequenceToken SequenceToken { get; }

    /// <summary>Measures how long the call has taken.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>The first event that is not known to be handled.</summary>
    public int First { get; private set; }

    /// <summary>The index after the last event.</summary>
    public int End => _end;

    /// <summary>The event that is being handled. Those before it are handled, unless the subscriber takes all events at once.</summary>
    public int Current => _current;

    /// <summary>Why the last attempt failed, if it did.</summary>
    public DeadLetterReason Outcome => _outcome;

    /// <summary>The number of attempts that have started.</summary>
    public int Attempts { get; private set; }

    /// <summary>Returns the events from the first unfinished one on.</summary>
    public IEnumerable<Tuple<T, StreamSequenceToken>> GetEvents<T>()
    {
        if (Attempts == 0)
        {
            // A filter reads the events, and its decision applies to the whole call, so the call keeps only one.
            EndAt(First + 1);
        }

        _outcome = DeadLetterReason.Unanswered;
        try
        {
            var begun = Clock.GetTimestamp();
            for (var index = First; index < _end; index++)
            {
                var mayDeliver = MayDeliver(index);
                if (index > First && (!mayDeliver || Clock.GetElapsedTime(begun) > _longest))
                {
                    EndAt(index);
                    break;
                }

                _current = index;
                if (EventAt<T>(index) is { } item)
                {
                    yield return item;
                }
            }

            // A subscriber that takes all events at once has them now, but has handled none. If it fails, all are delivered again.
            _current = First;
        }
        finally
        {
            _outcome = DeadLetterReason.Refused;
        }
    }

    /// <summary>Called by Orleans before each attempt.</summary>
    public virtual bool ImportRequestContext()
    {
        if (Attempts++ > 0)
        {
            Isolate();
        }

        return false;
    }

    /// <summary>Keeps only the event at which the last attempt ended.</summary>
    public void Isolate()
    {
        First = _current;
        EndAt(First + 1);
    }

    /// <summary>Returns an event with its token; null when it is of another type.</summary>
    protected abstract Tuple<T, StreamSequenceToken>? EventAt<T>(int index);

    /// <summary>Called before each event. Returns whether the call continues with it. Throws if its first event must not be delivered.</summary>
    protected virtual bool MayDeliver(int index) => true;

    /// <summary>Makes the call end earlier.</summary>
    protected virtual void EndAt(int end) => _end = end;
}
