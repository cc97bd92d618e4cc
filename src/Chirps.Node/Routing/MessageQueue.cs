using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Threading.Channels;

namespace Chirps.Node;

/// <summary>The queue between the transport's thread and a handler, bounded in items and in bytes. An empty queue accepts an item of any size. Thread-safe.</summary>
/// <remarks>
/// The reader takes all written items at once, and then reads them without touching what writers change. With one lock or counter for both sides, its cache line would
/// move between two cores for each item, which takes longer than a simple handler.
/// </remarks>
internal sealed class MessageQueue<T>
{
    private readonly Lock _gate = new();

    // Holds a value while the queue is not empty, or until the next read if the reader was faster than the signal. It completes with the queue.
    private readonly Channel<bool> _signal = Channel.CreateBounded<bool>(1);

    private readonly BatchReader _reader;
    private Entry[] _written = [];
    private int _writtenCount;
    private bool _isSignaled;
    private bool _isCompleted;

    // Since the start. What was read is known from the last time that it mattered, so it may be too low.
    private Amount _added;
    private Amount _knownRead;

    public MessageQueue(int countMax, long bytesMax)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(countMax, 1);
        (CountMax, BytesMax) = (countMax, bytesMax);
        _reader = new BatchReader(this, _signal.Reader);
    }

    public int CountMax { get; }

    public long BytesMax { get; }

    public ChannelReader<T> Reader => _reader;

    /// <summary>The number of items that were ever written.</summary>
    public long Written => Volatile.Read(ref _added.Count);

    /// <summary>The number and the bytes of the items that wait.</summary>
    public (int Count, long Bytes) Waiting
    {
        get
        {
            lock (_gate)
            {
                _knownRead = _reader.Read;
                return ((int)(_added.Count - _knownRead.Count), _added.Bytes - _knownRead.Bytes);
            }
        }
    }

    /// <summary>Whether a large payload should be compacted, so that the queue holds little more memory than it counts. While its reader keeps up, that is not worth a copy.</summary>
    public bool WantsCompact(int bytes) => bytes > MessageBody.KeptBytesMax && Volatile.Read(ref _added.Bytes) - _reader.Read.Bytes > BytesMax / 8;

    /// <returns><see langword="false"/>, with nothing changed, if the queue is full or completed.</returns>
    public bool TryWrite(T item, int bytes)
    {
        bool wasSignaled;
        lock (_gate)
        {
            if (!HasRoom(bytes))
            {
                _knownRead = _reader.Read;
            }

            if (_isCompleted || !HasRoom(bytes))
            {
                return false;
            }

            if (_writtenCount == _written.Length)
            {
                Array.Resize(ref _written, Math.Max(4, 2 * _writtenCount));
            }

            _written[_writtenCount++] = new Entry(item, bytes);
            _added.Count++;
            _added.Bytes += bytes;
            (wasSignaled, _isSignaled) = (_isSignaled, true);
        }

        // Outside the lock: this wakes the reader, which needs the lock at once.
        if (!wasSignaled)
        {
            _signal.Writer.TryWrite(true);
        }

        return true;
    }

    /// <summary>Waits for an item without allocating. Unlike the wait of <see cref="Reader"/>, it can end without one; wait again after a read has failed.</summary>
    /// <returns><see langword="false"/> if the queue is completed and empty.</returns>
    public ValueTask<bool> WaitAsync() => _signal.Reader.WaitToReadAsync();

    /// <summary>Refuses further items. The waiting ones can still be read.</summary>
    /// <returns><see langword="false"/> if it was completed before.</returns>
    public bool TryComplete()
    {
        lock (_gate)
        {
            // A writer may be about to signal. That is in time, or has no effect after the completion.
            _isCompleted = true;
            if (_isSignaled)
            {
                _signal.Writer.TryWrite(true);
            }

            var isFirst = _signal.Writer.TryComplete();
            if (!_isSignaled)
            {
                _signal.Reader.TryRead(out _);
            }

            return isFirst;
        }
    }

    private bool HasRoom(int bytes)
    {
        var count = _added.Count - _knownRead.Count;
        return count == 0 || (count < CountMax && _added.Bytes - _knownRead.Bytes + bytes <= BytesMax);
    }

    /// <summary>Exchanges the empty batch of the reader for the written items.</summary>
    /// <returns>Their number.</returns>
    private int Swap(ref Entry[] batch)
    {
        lock (_gate)
        {
            var count = _writtenCount;
            if (count > 0)
            {
                (batch, _written, _writtenCount) = (_written, batch, 0);
            }
            else
            {
                _isSignaled = false;
                _signal.Reader.TryRead(out _);
            }

            return count;
        }
    }

    private struct Amount
    {
        public long Count;
        public long Bytes;
    }

    private readonly record struct Entry(T Item, int Bytes);

    private sealed class BatchReader(MessageQueue<T> queue, ChannelReader<bool> signal) : ChannelReader<T>
    {
        /// <summary>How many items ahead the reader prefetches.</summary>
        private const int Ahead = 4;

        /// <summary>Covers a message and a small payload that was allocated with it.</summary>
        private const int PrefetchBytes = 320;

        // Taken before the lock of the queue.
        private readonly Lock _reading = new();

        private Entry[] _batch = [];
        private int _next;
        private int _count;
        private Amount _read;

        public override bool CanCount => true;

        public override bool CanPeek => true;

        public override int Count => queue.Waiting.Count;

        public override Task Completion => signal.Completion;

        /// <summary>What was read since the start. Any thread.</summary>
        public Amount Read => new() { Count = Volatile.Read(ref _read.Count), Bytes = Volatile.Read(ref _read.Bytes) };

        public override bool TryPeek([MaybeNullWhen(false)] out T item)
        {
            lock (_reading)
            {
                var hasItem = HasItem();
                item = hasItem ? _batch[_next].Item : default;
                return hasItem;
            }
        }

        public override bool TryRead([MaybeNullWhen(false)] out T item)
        {
            lock (_reading)
            {
                if (!HasItem())
                {
                    item = default;
                    return false;
                }

                (item, var bytes) = _batch[_next];
                _batch[_next++] = default;
                Volatile.Write(ref _read.Bytes, _read.Bytes + bytes);
                Volatile.Write(ref _read.Count, _read.Count + 1);

                // Also ends the signal with the last item, so that a completed queue need not be read once more.
                if (HasItem() && _next + Ahead < _count && !typeof(T).IsValueType)
                {
                    Prefetch.Start(_batch[_next + Ahead].Item, PrefetchBytes);
                }

                return true;
            }
        }

        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<bool> WaitToReadAsync(CancellationToken cancellationToken = default)
        {
            while (await signal.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
            {
                if (TryPeek(out _))
                {
                    return true;
                }
            }

            return false;
        }

        /// <summary>Allocates nothing, unlike the method of the base class.</summary>
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<T> ReadAsync(CancellationToken cancellationToken = default)
        {
            cancellationToken.ThrowIfCancellationRequested();
            T? item;
            while (!TryRead(out item))
            {
                if (!await signal.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
                {
                    throw new ChannelClosedException();
                }
            }

            return item;
        }

        private bool HasItem()
        {
            if (_next == _count)
            {
                (_next, _count) = (0, queue.Swap(ref _batch));
            }

            return _count > 0;
        }
    }
}
