using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Chirps.Quic.Native;

namespace Chirps.Quic;

/// <summary>The bytes of one stream from the first unacknowledged one on, in native blocks.</summary>
/// <remarks>Any thread may append; <see cref="Gather"/>, <see cref="MarkSent"/> and <see cref="Acknowledge"/> are for the
/// thread that runs the connection. Offsets count from the start of the stream. Writers exclude each other while they copy. The lock
/// they share with the running thread covers only the list of blocks, so that a large write never delays packets.</remarks>
internal sealed unsafe class SendBuffer
{
    private const long NoWaiter = -1;
    private const int SmallWriteBytes = 1024;

    private readonly BlockPool _pool;
    private readonly Lock _writeLock = new(); // taken before the other, or only tried
    private readonly Lock _lock = new();
    private nint[] _blocks = new nint[4]; // a ring; its length is a power of two
    private int _head;
    private int _count;

    // Offsets in the stream, each at most the next one:
    //   _base          start of the first block
    //   _acknowledged  the peer has everything before it
    //   _sent          everything before it was put into packets
    //   _end           everything before it is written, and may be sent
    private long _base;
    private long _acknowledged;
    private long _sent;
    private long _end;

    // The rest of the last block, after _end. Guarded by the write lock alone, so that most writes do not need the other one.
    private byte* _room;
    private int _roomBytes;

    // When so few bytes are buffered, a refused writer is told to try again. At most
    // half of the limit, so that it is not woken for every acknowledgement.
    private long _writableAt = NoWaiter;

    private bool _completed;
    private bool _closed;

    public SendBuffer(BlockPool pool) => _pool = pool;

    /// <summary>Whether more can be appended.</summary>
    public bool IsOpen => !Volatile.Read(ref _completed) && !Volatile.Read(ref _closed);

    /// <summary>Bytes not yet acknowledged.</summary>
    public long Buffered => Volatile.Read(ref _end) - Volatile.Read(ref _acknowledged);

    /// <summary>Bytes put into packets, counted from the start of the stream.</summary>
    public long Sent => _sent;

    /// <summary>Whether bytes or the end of the stream wait to be sent.</summary>
    public bool HasWork => !Volatile.Read(ref _closed) && (Volatile.Read(ref _end) > _sent || (Volatile.Read(ref _completed) && !EndSent));

    /// <summary>Whether only the end of the stream is left to send, which needs no credit.</summary>
    public bool HasOnlyEnd => Volatile.Read(ref _completed) && !EndSent && Volatile.Read(ref _end) == _sent;

    /// <summary>Whether the end of the stream is in a packet.</summary>
    public bool EndSent { get; private set; }

    /// <summary>Appends both parts, or nothing.</summary>
    /// <remarks>A refusal for lack of room is remembered: <see cref="Acknowledge"/> reports when the same bytes would fit.</remarks>
    public bool TryAppend(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, int limit)
    {
        lock (_writeLock)
        {
            var length = (long)head.Length + body.Length;
            var end = _end;
            if (_completed || _closed || (Buffered + length > limit && !HasRoomOrWaits(length, limit)))
            {
                return false;
            }

            // If no block can be allocated, the next write finds its place again from the end.
            var room = new Span<byte>(_room, _roomBytes);
            _roomBytes = 0;
            Copy(head, end, ref room);
            Copy(body, end + head.Length, ref room);
            _room = (byte*)Unsafe.AsPointer(ref MemoryMarshal.GetReference(room));
            _roomBytes = room.Length;
            Volatile.Write(ref _end, end + length);
            return true;
        }
    }

    /// <summary>Allows no more writes. The end of the stream follows the buffered bytes.</summary>
    public void Complete()
    {
        lock (_writeLock)
        {
            Volatile.Write(ref _completed, true);
        }
    }

    /// <summary>Points at up to <paramref name="max"/> bytes that are not sent yet.</summary>
    /// <param name="vectors">Receives the pieces.</param>
    /// <param name="vectorMax">The size of <paramref name="vectors"/>.</param>
    /// <param name="max">Maximum number of bytes.</param>
    /// <param name="total">The number of bytes in the pieces.</param>
    /// <param name="end">Whether they reach the end of the stream.</param>
    /// <returns>The number of pieces.</returns>
    public int Gather(NgVec* vectors, int vectorMax, long max, out long total, out bool end)
    {
        lock (_lock)
        {
            var completed = Volatile.Read(ref _completed); // read first: once it is set, _end no longer changes
            var position = _sent;
            var left = Math.Min(max, Volatile.Read(ref _end) - position);
            var count = 0;
            while (left > 0 && count < vectorMax)
            {
                var offset = position - _base;
                var within = (int)(offset % BlockPool.BlockSize);
                var take = Math.Min(left, BlockPool.BlockSize - within);
                vectors[count].Base = Block((int)(offset / BlockPool.BlockSize)) + within;
                vectors[count].Length = (nuint)take;
                count++;
                position += take;
                left -= take;
            }

            total = position - _sent;
            end = completed && position == _end;
            return count;
        }
    }

    public void MarkSent(long bytes, bool end)
    {
        _sent += bytes;
        EndSent |= end;
    }

    /// <summary>Marks all bytes as unsent, because none has arrived. Only valid when nothing was acknowledged.</summary>
    public void Rewind()
    {
        // The bytes are still buffered: nothing was acknowledged, so nothing was freed.
        _sent = Volatile.Read(ref _acknowledged);
        EndSent = false;
    }

    /// <summary>Stops sending: the buffered bytes count as sent, and no more are accepted.</summary>
    public void Abandon()
    {
        lock (_writeLock)
        {
            _sent = _end;
            Volatile.Write(ref _completed, true);
            EndSent = true;
        }
    }

    /// <summary>Frees acknowledged blocks.</summary>
    /// <returns>True, once, when a refused write would fit now.</returns>
    public bool Acknowledge(long upTo)
    {
        lock (_lock)
        {
            if (_closed || upTo <= _acknowledged)
            {
                return false;
            }

            Volatile.Write(ref _acknowledged, upTo);
            while (_count > 0 && _base + BlockPool.BlockSize <= upTo)
            {
                ReturnFirst();
            }

            ReturnIdleBlock();
            var writable = _writableAt != NoWaiter && _end - upTo <= _writableAt && !_completed;
            if (writable)
            {
                _writableAt = NoWaiter;
            }

            return writable;
        }
    }

    /// <summary>Frees everything. Only when ngtcp2 no longer sends data of the stream: it keeps pointers for retransmission.</summary>
    public void Close()
    {
        lock (_writeLock)
        {
            lock (_lock)
            {
                Volatile.Write(ref _closed, true);
                ReturnAll();
            }
        }
    }

    private byte* Block(int index) => (byte*)_blocks[(_head + index) & (_blocks.Length - 1)];

    private void ReturnAll()
    {
        while (_count > 0)
        {
            ReturnFirst();
        }
    }

    private void ReturnFirst()
    {
        _pool.Return((byte*)_blocks[_head]);
        _head = (_head + 1) & (_blocks.Length - 1);
        _count--;
        _base += BlockPool.BlockSize;
    }

    /// <summary>Frees the last block if all of it is acknowledged, so that an idle stream holds none. The caller holds the lock.</summary>
    private void ReturnIdleBlock()
    {
        // It does not wait for a writer, which is about to add bytes.
        if (_count == 0 || Buffered > 0 || !_writeLock.TryEnter())
        {
            return;
        }

        if (Buffered == 0)
        {
            ReturnAll();
            (_base, _roomBytes) = (_end, 0);
        }

        _writeLock.Exit();
    }

    /// <summary>Checks the limit again under the lock of acknowledgements, and remembers a refusal.</summary>
    private bool HasRoomOrWaits(long length, int limit)
    {
        lock (_lock)
        {
            if (Buffered + length <= limit)
            {
                return true;
            }

            if (length <= limit)
            {
                var writableAt = Math.Min(limit / 2, limit - length);
                _writableAt = _writableAt == NoWaiter ? writableAt : Math.Min(_writableAt, writableAt);
            }

            return false;
        }
    }

    /// <summary>Copies data behind the written bytes, which no other thread reads or frees meanwhile.</summary>
    private void Copy(ReadOnlySpan<byte> data, long at, ref Span<byte> room)
    {
        while (data.Length > 0)
        {
            if (room.IsEmpty)
            {
                room = RoomAt(at);
                if (data.Length <= SmallWriteBytes && Buffered >= BlockPool.BlockSize)
                {
                    // Small writes will fill this block, which another core has read last. Taking all of it into this core's cache at once is faster than waiting in each write.
                    room.Clear();
                }
            }

            var take = Math.Min(data.Length, room.Length);
            data[..take].CopyTo(room);
            data = data[take..];
            room = room[take..];
            at += take;
        }
    }

    /// <summary>Returns the rest of the block at an offset, and adds the block if it is new.</summary>
    private Span<byte> RoomAt(long at)
    {
        lock (_lock)
        {
            var offset = at - _base;
            var index = (int)(offset / BlockPool.BlockSize);
            var within = (int)(offset % BlockPool.BlockSize);
            if (index == _count)
            {
                AddBlock();
            }

            return new Span<byte>(Block(index) + within, BlockPool.BlockSize - within);
        }
    }

    private void AddBlock()
    {
        if (_count == _blocks.Length)
        {
            var larger = new nint[_count * 2];
            for (var i = 0; i < _count; i++)
            {
                larger[i] = _blocks[(_head + i) & (_blocks.Length - 1)];
            }

            _blocks = larger;
            _head = 0;
        }

        _blocks[(_head + _count) & (_blocks.Length - 1)] = (nint)_pool.Rent();
        _count++;
    }
}
