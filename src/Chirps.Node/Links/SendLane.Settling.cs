using System.Diagnostics;
using System.Runtime.InteropServices;
using Chirps.Engine.Messaging;

namespace Chirps.Node.Links;

/// <content>How sends are settled: acknowledged, refused, given up, or lost with the peer's process.</content>
internal sealed partial class SendLane
{
    /// <summary>Covers a listener and the task that was allocated with it.</summary>
    private const int ListenerBytes = 128;

    /// <summary>The sends that the current acknowledgement settles as delivered. Transport's thread.</summary>
    private readonly List<PendingSend> _acknowledged = [];

    /// <summary>Those that it settles as refused. Transport's thread.</summary>
    private readonly List<(PendingSend Send, RefusalReason Reason)> _refused = [];

    /// <summary>Settles the sends whose deadline has passed.</summary>
    public void Expire(long now)
    {
        if (Pending == 0)
        {
            return;
        }

        lock (_writing)
        {
            var reason = _session is null ? FailureReason.NotConnected : FailureReason.QueueFull;
            GiveUp(now, FailureReason.DeadlinePassed, reason);
        }
    }

    /// <summary>Settles all sends, because the peer is gone for good.</summary>
    public void GiveUpAll(FailureReason reason)
    {
        lock (_writing)
        {
            GiveUp(long.MaxValue, reason, reason);
        }
    }

    /// <summary>Rejects the sends that have not been written.</summary>
    public void RejectWaiting(FailureReason reason)
    {
        lock (_writing)
        {
            RejectWaiting(long.MaxValue, reason);
        }
    }

    /// <summary>Settles all sends and rejects later ones, because this node stops.</summary>
    public void Stop()
    {
        lock (_writing)
        {
            _stopped = true;
            GiveUp(long.MaxValue, FailureReason.Stopping, FailureReason.Stopping);
        }
    }

    /// <summary>Settles a send that its caller has canceled, unless it is settled already.</summary>
    public void Cancel(PendingSend canceled)
    {
        bool isRemoved;
        lock (_writing)
        {
            lock (_gate)
            {
                // If it was settled in the meantime, its number belongs to another object, or to none.
                isRemoved = _waiting.Remove(canceled) || (ReferenceEquals(_window[canceled.Sequence], canceled) && _window.TryTakeOne(canceled.Sequence, out _));
            }
        }

        if (isRemoved)
        {
            FinishCanceled(canceled);
        }
    }

    /// <summary>Processes an acknowledgement. Transport's thread.</summary>
    /// <returns>Whether it is valid.</returns>
    public bool Settle(OutStream stream, in Frame frame)
    {
        if (!TakeAcknowledged(stream, frame))
        {
            return false;
        }

        // After the lock is released: inline continuations may send again, or wait for a thread that needs the lock.
        foreach (var (send, reason) in _refused)
        {
            Finish(send, Failure.Result(reason, send.Id), isLaneLocked: false);
        }

        FinishDelivered(CollectionsMarshal.AsSpan(_acknowledged));
        _refused.Clear();
        _acknowledged.Clear();
        return true;
    }

    /// <summary>Settles sends as delivered. They are counted together, because senders on other threads update the same counters for each message.</summary>
    private void FinishDelivered(ReadOnlySpan<PendingSend> sends)
    {
        var (now, bytes) = (Stopwatch.GetTimestamp(), 0L);
        using (var durations = _metrics.ControlDelivered(sends.Length))
        {
            foreach (var send in sends)
            {
                bytes += SendMemory.Of(send.Bytes);
                durations.Record(Stopwatch.GetElapsedTime(send.Started, now));
                Prefetch.Start(send.Listener, ListenerBytes);
            }
        }

        _memory.Return(bytes);
        foreach (var send in sends)
        {
            send.Complete(new SendResult(Outcome.Delivered, send.Id), isLaneLocked: false);
        }
    }

    /// <summary>Settles a send that the caller has just removed from the place that held it.</summary>
    private void Finish(PendingSend send, in SendResult result, bool isLaneLocked = true)
    {
        Release(send, result.Outcome, result.Reason);
        send.Complete(result, isLaneLocked);
    }

    /// <summary>The outcome is unknown even if the send was never written: the caller gets an exception, which cannot say more.</summary>
    private void FinishCanceled(PendingSend send)
    {
        Release(send, Outcome.Unknown, FailureReason.None);
        send.Cancel();
    }

    private void Release(PendingSend send, Outcome outcome, FailureReason reason)
    {
        _metrics.SendFinished(Profile.Control, outcome, reason);
        if (send.IsReserved)
        {
            _memory.Return(SendMemory.Of(send.Bytes));
        }
    }

    private bool TakeAcknowledged(OutStream stream, in Frame frame)
    {
        lock (_gate)
        {
            if (stream.Epoch != _epoch)
            {
                return true; // of an earlier epoch
            }

            if (!_window.WasSent(frame.Sequence))
            {
                return false;
            }

            _peerHasEpoch = true;
            var body = frame.Body;

            // Refusals first: all remaining messages up to the acknowledged number were delivered.
            while (FrameCodec.TryReadRefusal(ref body, out var refusal))
            {
                if (_window.TryTakeOne(refusal.Sequence, out var refused))
                {
                    _refused.Add((refused, refusal.Reason));
                }
            }

            _link.Delivered();
            while (_window.TryTake(frame.Sequence, out var send))
            {
                _delivered++;
                _acknowledged.Add(send);
                Prefetch.Start(send);
            }

            return true;
        }
    }

    /// <summary>Handles the peer's answer that it does not know an epoch, and has accepted nothing of it on this connection. Transport's thread.</summary>
    public void Lost(OutStream stream, ulong epoch)
    {
        lock (_writing)
        {
            if (ReferenceEquals(stream, _stream) && epoch == _epoch && stream.Epoch == epoch)
            {
                // Messages on an earlier connection may have been delivered; those first written to this one were not.
                Begin(_firstOfStream);
            }
        }

        Pump();
    }

    /// <summary>Starts a new epoch, on the current stream too.</summary>
    private void Begin(ulong keptFrom)
    {
        Restart(keptFrom);
        if (_stream is { } current)
        {
            _peerGeneration = current.Session.IsPeerKnown ? current.Session.Generation : 0;
            WriteOpen(current);
        }
    }

    /// <summary>Starts a new epoch: the outcome of the messages before <paramref name="keptFrom"/> is unknown, the others get new numbers.</summary>
    /// <remarks>
    /// Numbers prevent duplicate deliveries, and have a meaning only for the process that counted them. If that process is gone, it may have received what an earlier connection carried:
    /// resending it could deliver it twice, and reporting it as failed could be wrong, so it is reported as unknown.
    /// Messages that were written to the current connection only have reached no other process.
    /// </remarks>
    private void Restart(ulong keptFrom)
    {
        var removed = new List<PendingSend>();
        lock (_gate)
        {
            _window.Restart(keptFrom, removed);
            for (var sequence = _window.First; sequence < _window.Next; sequence++)
            {
                _window[sequence]!.Sequence = sequence;
            }

            _epoch = _link.NextEpoch();
            _peerHasEpoch = false;
        }

        foreach (var send in removed)
        {
            Finish(send, new SendResult(Outcome.Unknown, send.Id, FailureReason.PeerRestarted));
        }

        (_written, _everWritten, _firstOfStream) = (0, 0, 1);
    }

    /// <summary>Settles the sends whose deadline is at or before <paramref name="until"/>.</summary>
    private void GiveUp(long until, FailureReason sent, FailureReason waiting)
    {
        var found = new List<PendingSend>();
        lock (_gate)
        {
            // Their numbers stay in use, because the peer accepts no gap. WriteUnwritten sends a Skip for each one that is not on the stream yet.
            _window.Abandon(send => send.Deadline <= until, found);
        }

        foreach (var send in found)
        {
            Finish(send, new SendResult(Outcome.Unknown, send.Id, sent));
        }

        RejectWaiting(until, waiting);
    }

    private void RejectWaiting(long until, FailureReason reason)
    {
        // Stops where no later send can be due. Senders wait for this lock, and the queue of a frozen peer is long.
        for (var send = _waiting.First; send is not null && send.Deadline - _waiting.DeadlineDisorder <= until;)
        {
            var next = send.Next;
            if (send.Deadline <= until)
            {
                _waiting.Remove(send);
                Finish(send, SendResult.Rejected(reason, send.Id));
            }

            send = next;
        }
    }
}
