using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>How the lane that a peer opens continues the messages received before.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LaneContinuation
{
    /// <summary>A new epoch, starting with its first message.</summary>
    New,

    /// <summary>The epoch is known; messages received before are duplicates.</summary>
    Known,

    /// <summary>Earlier messages of the epoch are missing here, so their outcome is unknown.</summary>
    Lost,

    /// <summary>A later epoch is known: this stream has been replaced.</summary>
    Stale,
}

/// <summary>How to handle a numbered message.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum LaneReceipt
{
    /// <summary>The next message: process it.</summary>
    Next,

    /// <summary>Received before: settle it with the same result.</summary>
    Duplicate,

    /// <summary>An earlier message is missing, which a correct sender does not cause.</summary>
    Gap,
}

/// <summary>
/// The receiving side of one epoch of a lane, from one process of a peer, over all its successive connections:
/// which numbers were received, and which of those were refused. Not thread-safe.
/// </summary>
/// <remarks>A refusal is remembered until the sender must know of it, that is, until its window has moved past it. So a
/// connection that is lost with an acknowledgment in flight does not change the outcome of a message.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LaneReceiver
{
    // In ascending order. At most one window of them, since older ones are removed: this limits what a peer can make this node remember.
    private readonly Queue<Refusal> _refused = new();

    // In ascending order: received messages whose outcome is not known yet.
    private readonly List<ulong> _undecided = [];

    private int _window;
    private bool _ended;

    /// <summary>The current epoch; 0 before the first.</summary>
    public ulong Epoch { get; private set; }

    /// <summary>All messages up to this number were received.</summary>
    public ulong Received { get; private set; }

    /// <summary>The outcome of all messages up to this number is known.</summary>
    public ulong Decided => _undecided.Count == 0 ? Received : _undecided[0] - 1;

    /// <summary>Opens the lane, on the first or a later connection.</summary>
    /// <param name="epoch">The sender's epoch.</param>
    /// <param name="first">The first number that follows.</param>
    /// <param name="window">The maximum number of unsettled messages of the sender.</param>
    public LaneContinuation Open(ulong epoch, ulong first, int window)
    {
        if (epoch < Epoch)
        {
            return LaneContinuation.Stale;
        }

        if (epoch > Epoch)
        {
            // The sender continues after messages that another process, or another
            // receiver, has handled. Whether they reached a handler is unknown here.
            if (first != 1)
            {
                return LaneContinuation.Lost;
            }

            // A replaced stream may still use this receiver. So it is ended and replaced, not reused; see PeerLink.Receiver.
            if (Epoch != 0)
            {
                throw new InvalidOperationException("A new epoch needs a new receiver.");
            }

            (Epoch, _window) = (epoch, window);
            return LaneContinuation.New;
        }

        // The sender has acknowledgments for messages that never arrived here, so they came from another receiver.
        if (first > Received + 1)
        {
            return LaneContinuation.Lost;
        }

        _window = window;
        Forget(first);
        return LaneContinuation.Known;
    }

    /// <summary>Ends this receiver after another one has replaced it. Messages that still arrive for it must not be delivered.</summary>
    public void End() => _ended = true;

    /// <summary>Records the arrival of a message, or of the frame that replaces one.</summary>
    public LaneReceipt Take(ulong sequence)
    {
        if (_ended)
        {
            return LaneReceipt.Duplicate;
        }

        if (sequence != Received + 1)
        {
            return sequence <= Received ? LaneReceipt.Duplicate : LaneReceipt.Gap;
        }

        Received = sequence;

        // A sender has at most one window of unsettled messages, so it knows the outcome of all earlier ones.
        if (Received > (ulong)_window)
        {
            Forget(Received - (ulong)_window + 1);
        }

        return LaneReceipt.Next;
    }

    /// <summary>Records that the message just taken was not delivered.</summary>
    public void Refuse(RefusalReason reason) => _refused.Enqueue(new Refusal(Received, reason));

    /// <summary>Defers the outcome of the message just taken. Its acknowledgment, and those of later messages, wait for <see cref="Decide"/>.</summary>
    public void Await() => _undecided.Add(Received);

    /// <summary>Sets the outcome of a deferred message.</summary>
    /// <param name="sequence">Its sequence number.</param>
    /// <param name="refusal">Why it was not delivered; <see langword="null"/> when it was.</param>
    public void Decide(ulong sequence, RefusalReason? refusal)
    {
        if (!_undecided.Remove(sequence) || refusal is not { } reason)
        {
            return;
        }

        // Later messages may have been refused before it.
        Refusal[] all = [.. _refused.Append(new Refusal(sequence, reason)).OrderBy(static one => one.Sequence)];
        _refused.Clear();
        Array.ForEach(all, _refused.Enqueue);
    }

    /// <summary>Finds the refusals to send with an acknowledgment.</summary>
    /// <param name="after">The last number acknowledged before.</param>
    /// <param name="refusals">Receives the refusals, oldest first.</param>
    /// <param name="upTo">The number that may be acknowledged with them: the last one with a known outcome, or less if not all refusals fit.</param>
    /// <returns>The number of refusals.</returns>
    public int Refusals(ulong after, Span<Refusal> refusals, out ulong upTo)
    {
        var count = 0;
        upTo = Decided;
        foreach (var refusal in _refused)
        {
            if (refusal.Sequence <= after)
            {
                continue;
            }

            if (refusal.Sequence > upTo)
            {
                break;
            }

            // Acknowledged only up to the last refusal that fits. Otherwise the messages after it would count as delivered.
            if (count == refusals.Length)
            {
                upTo = refusals[count - 1].Sequence;
                break;
            }

            refusals[count++] = refusal;
        }

        return count;
    }

    /// <summary>Removes the refusals before <paramref name="first"/>, which the sender has settled.</summary>
    private void Forget(ulong first)
    {
        while (_refused.TryPeek(out var refusal) && refusal.Sequence < first)
        {
            _refused.Dequeue();
        }
    }
}
