using System.ComponentModel;

namespace Chirps.Engine.Messaging;

/// <summary>
/// The unsettled messages of one lane, in the order of their sequence numbers. Bounded by count and
/// bytes; uses little memory while few messages are unsettled. Not thread-safe.
/// </summary>
/// <typeparam name="T">The data stored for each message.</typeparam>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SendWindow<T>
    where T : class
{
    private const int FirstRing = 16;

    private readonly int _countMax;
    private readonly long _bytesMax;

    // A message is stored at its number modulo the length, which is a power of two.
    // A null between First and Next is a message that was refused or abandoned.
    private (T? Item, int Bytes)[] _ring = [];
    private long _bytes;

    /// <summary>Creates an empty window. The first message gets number 1.</summary>
    /// <param name="countMax">The maximum number of messages; a power of two.</param>
    /// <param name="bytesMax">The maximum number of payload bytes. A message of any size fits into an empty window.</param>
    public SendWindow(int countMax, long bytesMax)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(countMax, 1);
        if (!System.Numerics.BitOperations.IsPow2(countMax))
        {
            throw new ArgumentException("The maximum number of messages must be a power of two.", nameof(countMax));
        }

        _countMax = countMax;
        _bytesMax = bytesMax;
    }

    /// <summary>The number of the next message.</summary>
    public ulong Next { get; private set; } = 1;

    /// <summary>The oldest unsettled number; <see cref="Next"/> when all are settled.</summary>
    public ulong First { get; private set; } = 1;

    /// <summary>The number of messages in the window, including abandoned ones.</summary>
    public int Count => (int)(Next - First);

    /// <summary>The payload bytes in the window.</summary>
    public long Bytes => _bytes;

    /// <summary>Whether a message of this size fits.</summary>
    public bool HasRoom(int bytes) => Count == 0 || (Count < _countMax && _bytes + bytes <= _bytesMax);

    /// <summary>Adds a message as number <see cref="Next"/>.</summary>
    /// <exception cref="InvalidOperationException">The window is full; nothing changed.</exception>
    public void Add(T item, int bytes)
    {
        if (!HasRoom(bytes))
        {
            throw new InvalidOperationException("The window is full.");
        }

        if (Count == _ring.Length)
        {
            Grow();
        }

        _ring[Slot(Next)] = (item, bytes);
        _bytes += bytes;
        Next++;
    }

    /// <summary>The message with a number in the window; <see langword="null"/> when it was taken or abandoned.</summary>
    public T? this[ulong sequence] => sequence >= First && sequence < Next ? _ring[Slot(sequence)].Item : null;

    /// <summary>Restarts the numbering: the messages from <paramref name="keptFrom"/> on get the numbers from 1 on, without the abandoned ones.</summary>
    /// <param name="keptFrom">The first number to keep.</param>
    /// <param name="removed">Receives the unsettled messages before it.</param>
    public void Restart(ulong keptFrom, List<T> removed)
    {
        var kept = new List<(T Item, int Bytes)>();
        for (var sequence = First; sequence < Next; sequence++)
        {
            ref var slot = ref _ring[Slot(sequence)];
            if (slot.Item is { } item)
            {
                if (sequence < keptFrom)
                {
                    removed.Add(item);
                }
                else
                {
                    kept.Add((item, slot.Bytes));
                }
            }

            slot = default;
        }

        // The ring is empty now, and will not hold more messages than before. So it need not grow.
        (First, Next, _bytes) = (1, 1, 0);
        foreach (var (item, bytes) in kept)
        {
            _ring[Slot(Next)] = (item, bytes);
            _bytes += bytes;
            Next++;
        }
    }

    /// <summary>Whether a message with this number was sent, so that it can be acknowledged.</summary>
    public bool WasSent(ulong sequence) => sequence < Next;

    /// <summary>Takes one unsettled message out of order, because it was refused.</summary>
    public bool TryTakeOne(ulong sequence, out T item)
    {
        item = null!;
        if (sequence < First || sequence >= Next || _ring[Slot(sequence)].Item is not { } found)
        {
            return false;
        }

        item = found;
        _ring[Slot(sequence)].Item = null;
        return true;
    }

    /// <summary>Takes the oldest message up to <paramref name="upTo"/>, skipping those taken or abandoned before.</summary>
    public bool TryTake(ulong upTo, out T item)
    {
        while (First <= upTo && First < Next)
        {
            ref var slot = ref _ring[Slot(First)];
            var found = slot.Item;
            _bytes -= slot.Bytes;
            slot = default;
            First++;
            if (found is not null)
            {
                item = found;
                return true;
            }
        }

        item = null!;
        return false;
    }

    /// <summary>Abandons the messages that meet a condition. They keep their place until they are acknowledged.</summary>
    /// <param name="condition">Called once for each unsettled message, oldest first.</param>
    /// <param name="abandoned">Receives the abandoned messages.</param>
    public void Abandon(Predicate<T> condition, List<T> abandoned)
    {
        for (var sequence = First; sequence < Next; sequence++)
        {
            ref var slot = ref _ring[Slot(sequence)];
            if (slot.Item is { } item && condition(item))
            {
                // The place and the bytes stay until the number is acknowledged: the data written is still in the buffer of the stream.
                slot.Item = null;
                abandoned.Add(item);
            }
        }
    }

    private void Grow()
    {
        var larger = new (T?, int)[Math.Max(FirstRing, _ring.Length * 2)];
        for (var sequence = First; sequence < Next; sequence++)
        {
            larger[(int)(sequence & (ulong)(larger.Length - 1))] = _ring[Slot(sequence)];
        }

        _ring = larger;
    }

    private int Slot(ulong sequence) => (int)(sequence & (ulong)(_ring.Length - 1));
}
