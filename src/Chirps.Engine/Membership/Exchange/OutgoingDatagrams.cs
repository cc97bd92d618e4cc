using System.Diagnostics;

namespace Chirps.Engine.Membership;

/// <summary>The bounded queue of outgoing datagrams, in pooled buffers: urgent ones first, otherwise in order.</summary>
/// <param name="capacity">The maximum number of datagrams of each urgency.</param>
/// <param name="datagramBytesMax">The size of a buffer.</param>
internal sealed class OutgoingDatagrams(int capacity, int datagramBytesMax)
{
    private readonly Queue<Entry> _urgent = new();
    private readonly Queue<Entry> _ordinary = new();
    private readonly Stack<byte[]> _pool = new();

    // The buffer of the datagram taken last. The caller may read it until its next call, so it returns to the pool only then.
    private byte[]? _handedOut;

    /// <summary>The number of queued datagrams.</summary>
    public int Count => _urgent.Count + _ordinary.Count;

    /// <summary>The number of ordinary datagrams that still fit.</summary>
    public int Room => capacity - _ordinary.Count;

    /// <summary>Rents a buffer, to be given back by <see cref="TryAdd"/> or <see cref="Return"/>.</summary>
    public byte[] Rent()
    {
        Recycle();
        return _pool.TryPop(out var buffer) ? buffer : new byte[datagramBytesMax];
    }

    /// <summary>Returns an unused buffer to the pool.</summary>
    public void Return(byte[] buffer) => _pool.Push(buffer);

    /// <summary>Queues a datagram.</summary>
    /// <returns><see langword="false"/>, with the buffer back in the pool, when the queue is full.</returns>
    public bool TryAdd(byte[] buffer, int length, MemberId target, MemberAddress address, bool urgent)
    {
        var queue = urgent ? _urgent : _ordinary;
        if (queue.Count >= capacity)
        {
            _pool.Push(buffer);
            return false;
        }

        queue.Enqueue(new Entry(buffer, length, target, address));
        return true;
    }

    /// <summary>Takes the next datagram. Its bytes are valid until the next call on this object.</summary>
    public bool TryTake(out OutgoingDatagram datagram)
    {
        Recycle();
        var urgent = _urgent.TryDequeue(out var entry);
        if (!urgent && !_ordinary.TryDequeue(out entry))
        {
            datagram = default;
            return false;
        }

        Debug.Assert(entry.Length <= datagramBytesMax, "A datagram never outgrows its buffer");
        _handedOut = entry.Buffer;
        datagram = new OutgoingDatagram(entry.Target, entry.Address, entry.Buffer.AsMemory(0, entry.Length), urgent);
        return true;
    }

    private void Recycle()
    {
        if (_handedOut is not null)
        {
            _pool.Push(_handedOut);
            _handedOut = null;
        }
    }

    private readonly record struct Entry(byte[] Buffer, int Length, MemberId Target, MemberAddress Address);
}
