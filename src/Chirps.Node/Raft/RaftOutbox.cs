using System.Buffers;
using Chirps.Engine.Membership;
using Chirps.Node.Links;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Raft;

/// <summary>
/// The queue of messages to one peer on one lane, from all groups. Messages that arrive while earlier writes are in progress are sent in one write.
/// No message is delayed to fill a write.
/// </summary>
internal sealed class RaftOutbox(IMeshNode node, MemberId peer, RaftMessageClass messageClass, RaftOptions options, int messageBytesMax, RaftMetrics metrics, RaftRequests requests, ILogger log) : IGuardedWork
{
    private readonly Lock _gate = new();
    private readonly Queue<Batch> _batches = [];
    private readonly SendSettings _settings = new(options.SendDeadline, Lane: messageClass == RaftMessageClass.Consensus ? MessageLanes.Urgent : MessageLanes.Bulk);
    private Batch? _last; // the newest batch in the queue, while messages can still be added to it
    private int _bytes;
    private int _inFlight; // writes that are not acknowledged yet
    private bool _isScheduled; // whether a work item is queued or running

    /// <summary>The bytes that wait for a write.</summary>
    public int QueuedBytes => Volatile.Read(ref _bytes);

    /// <summary>Adds a message, and writes it as soon as possible.</summary>
    public RaftSend Add(RaftFrameKind kind, ulong group, ulong correlation, ReadOnlySpan<byte> message)
    {
        var length = RaftFrame.HeaderBytes + message.Length;
        // A write starts with one byte for the version.
        if (length + 1 > messageBytesMax)
        {
            return RaftSend.TooLarge;
        }

        bool isIdle;
        lock (_gate)
        {
            if (_bytes + length > options.PeerQueueBytes)
            {
                metrics.Drop(RaftDrop.PeerFull);
                return RaftSend.QueueFull;
            }

            if (_last is null || _last.Length + length > Math.Min(options.BatchBytes, messageBytesMax))
            {
                _last = new Batch(length + 1);
                _batches.Enqueue(_last);
            }

            _last.Add(kind, group, correlation, message);
            _bytes += length;
            if (_isScheduled || _inFlight >= options.WritesUnderWay)
            {
                return RaftSend.Taken;
            }

            (_isScheduled, isIdle) = (true, _inFlight == 0);
        }

        // A single message is sent by its own thread, which is faster. Under load, the thread pool sends what has gathered until it runs.
        if (isIdle)
        {
            Write();
        }
        else
        {
            GuardedWork.Queue(this);
        }

        return RaftSend.Taken;
    }

    ILogger IGuardedWork.Log => log;

    void IGuardedWork.Run() => Write();

    private void Write()
    {
        while (true)
        {
            Batch batch;
            lock (_gate)
            {
                if (_inFlight >= options.WritesUnderWay || !_batches.TryDequeue(out batch!))
                {
                    _isScheduled = false;
                    return;
                }

                // The batch is written now, so no message may be added to it.
                _last = ReferenceEquals(_last, batch) ? null : _last;
                _bytes -= batch.Length - 1;
                _inFlight++;
            }

            // Not awaited: the lane preserves the order, so the next write can start immediately.
            _ = WriteAsync(batch);
        }
    }

    private async Task WriteAsync(Batch batch)
    {
        var topic = messageClass == RaftMessageClass.Consensus ? RaftTransport.Topic : RaftTransport.BulkTopic;
        var result = await node.SendAsync(peer, batch.Written, Profile.Control, topic, _settings).ConfigureAwait(false);
        if (result.Outcome == Outcome.Delivered)
        {
            metrics.Written(messageClass, batch.Count);
        }
        else
        {
            metrics.Drop(RaftDrop.NotDelivered, batch.Count);
            // Only Rejected means that nothing was sent. Requests that may have arrived are answered or time out.
            if (result.Outcome == Outcome.Rejected)
            {
                requests.NotSent(batch.Written[1..]);
            }
        }

        batch.Return();
        lock (_gate)
        {
            _inFlight--;
            if (_isScheduled || _batches.Count == 0)
            {
                return;
            }

            _isScheduled = true;
        }

        GuardedWork.Queue(this);
    }

    /// <summary>The bytes of one write.</summary>
    private sealed class Batch
    {
        private byte[] _buffer;

        public Batch(int capacity)
        {
            _buffer = ArrayPool<byte>.Shared.Rent(capacity);
            _buffer[0] = RaftFrame.Version;
        }

        public int Length { get; private set; } = 1;

        public int Count { get; private set; }

        public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, Length);

        public void Add(RaftFrameKind kind, ulong group, ulong correlation, ReadOnlySpan<byte> message)
        {
            var length = RaftFrame.HeaderBytes + message.Length;
            if (_buffer.Length - Length < length)
            {
                Grow(Length + length);
            }

            RaftFrame.WriteHeader(_buffer.AsSpan(Length), kind, group, correlation, message.Length);
            message.CopyTo(_buffer.AsSpan(Length + RaftFrame.HeaderBytes));
            Length += length;
            Count++;
        }

        public void Return() => ArrayPool<byte>.Shared.Return(_buffer);

        private void Grow(int needed)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(needed, _buffer.Length * 2));
            _buffer.AsSpan(0, Length).CopyTo(larger);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }
    }
}
