using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Batching;

/// <summary>The frames of a <see cref="BatchSender"/> for one peer. Thread-safe.</summary>
internal sealed class BatchQueue(BatchSender sender, IMeshNode node, MemberId peer, ILogger log) : IGuardedWork
{
    private readonly Lock _gate = new();
    private readonly Queue<Batch> _batches = [];
    private Batch? _last; // the newest batch in the queue, to which frames can still be added
    private int _bytes;
    private int _inFlight; // decreases without the lock
    private bool _isScheduled; // whether Run is queued or running

    /// <summary>The bytes of the frames that wait.</summary>
    public int Bytes => Volatile.Read(ref _bytes);

    /// <summary>The number of messages that are not acknowledged yet.</summary>
    public int InFlight => Volatile.Read(ref _inFlight);

    ILogger IGuardedWork.Log => log;

    /// <summary>Copies a frame into the queue.</summary>
    /// <param name="header">The first part of the frame.</param>
    /// <param name="body">The rest.</param>
    /// <param name="isAlone">Whether no other frame is expected soon. This thread then sends it, which is faster.</param>
    /// <returns><see langword="false"/>, with nothing changed, if the queue is full.</returns>
    public bool TryAdd(ReadOnlySpan<byte> header, ReadOnlySpan<byte> body, bool isAlone)
    {
        var length = header.Length + body.Length;
        lock (_gate)
        {
            // The limit does not count a frame that is longer than itself, which could otherwise never be sent.
            var counted = length > sender.QueueBytes ? 0L : length;
            if (_bytes + counted > sender.QueueBytes)
            {
                return false;
            }

            if (_last is null || _last.Length + length > sender.BatchBytes)
            {
                _last = new Batch(sender.Prefix, length);
                _batches.Enqueue(_last);
            }

            _last.Add(header, body);
            _bytes += length;
            if (_isScheduled || InFlight >= sender.InFlightMax)
            {
                return true;
            }

            _isScheduled = true;
        }

        if (isAlone)
        {
            Run();
        }
        else
        {
            // It runs after the work that is already queued, which may add frames to the message.
            Schedule();
        }

        return true;
    }

    public void Run()
    {
        using var results = WorkThread.Use(sender.Thread);
        while (TakeNext() is { } batch)
        {
            // Not awaited: the lane preserves the order.
            _ = SendAsync(batch);
        }
    }

    private Batch? TakeNext()
    {
        lock (_gate)
        {
            if (InFlight >= sender.InFlightMax || !_batches.TryDequeue(out var batch))
            {
                _isScheduled = false;
                return null;
            }

            if (batch == _last)
            {
                _last = null;
            }

            _bytes -= batch.Length - sender.Prefix.Length;
            Interlocked.Increment(ref _inFlight);
            return batch;
        }
    }

    private async Task SendAsync(Batch batch)
    {
        var result = await node.SendAsync(peer, batch.Written, Profile.Control, sender.Topic, sender.Settings).ConfigureAwait(WorkThread.IsCurrent);
        if (result.Outcome != Outcome.Delivered && sender.Settings.ContinuesInline)
        {
            // Leave the transport's thread, because the frames may now be sent to other nodes.
            await Task.Yield();
        }

        sender.Settled(peer, batch, result);
        batch.Return();
        var wasAtLimit = Interlocked.Decrement(ref _inFlight) == sender.InFlightMax - 1;
        if (wasAtLimit)
        {
            Resume();
        }
    }

    private void Resume()
    {
        lock (_gate)
        {
            if (_isScheduled || _batches.Count == 0)
            {
                return;
            }

            _isScheduled = true;
        }

        Schedule();
    }

    private void Schedule()
    {
        if (sender.Thread is { } thread)
        {
            thread.Post(this);
        }
        else
        {
            GuardedWork.Queue(this);
        }
    }
}
