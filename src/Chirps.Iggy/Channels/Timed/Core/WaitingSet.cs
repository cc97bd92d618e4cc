using System.Runtime.InteropServices;

namespace Chirps.Channels.Timed.Core;

/// <summary>The messages that wait in the channel of one day. It changes only by the records of that channel, so each node that reads them gets the same set.</summary>
/// <remarks>Times are milliseconds since 1970 on the store's clock. A message takes about 70 bytes, and its content stays in the store.</remarks>
internal sealed class WaitingSet
{
    /// <summary>Messages are grouped into slots of this length, and only the first slots are sorted.</summary>
    private const long SlotMilliseconds = 10_000;

    private readonly SortedDictionary<long, Dictionary<Guid, Place>> _slots = [];

    /// <summary>The record of a transaction can reach the channel after a cancellation that was committed later.</summary>
    private readonly HashSet<Guid> _canceledFirst = [];

    private long? _firstDue; // null if it must be searched

    public int Count { get; private set; }

    /// <summary>The earliest due time; <see langword="null"/> if nothing waits.</summary>
    public long? FirstDue => _firstDue ??= FirstDueAmong(static _ => true);

    /// <summary>Applies the record of a message.</summary>
    public void Add(WaitingMessage message)
    {
        if (_canceledFirst.Contains(message.Id))
        {
            return;
        }

        var number = SlotOf(message.Id);
        if (!_slots.TryGetValue(number, out var slot))
        {
            slot = _slots[number] = [];
        }

        if (slot.TryAdd(message.Id, new Place(message.Offset, message.Bytes)))
        {
            Count++;
        }

        if (DelayedId.DueOf(message.Id) < _firstDue)
        {
            _firstDue = DelayedId.DueOf(message.Id);
        }
    }

    /// <summary>Applies a cancellation.</summary>
    public void Cancel(Guid id)
    {
        if (!Remove(id))
        {
            _canceledFirst.Add(id);
        }
    }

    /// <summary>Applies the record that a message was forwarded.</summary>
    /// <returns>Whether it was waiting.</returns>
    public bool Remove(Guid id)
    {
        var number = SlotOf(id);
        if (!_slots.TryGetValue(number, out var slot) || !slot.Remove(id))
        {
            return false;
        }

        Count--;
        if (DelayedId.DueOf(id) == _firstDue)
        {
            _firstDue = null;
        }

        if (slot.Count == 0)
        {
            _slots.Remove(number);
        }
        else if (slot.Count < slot.Capacity / 8)
        {
            // Most timeouts are canceled long before they are due.
            slot.TrimExcess();
        }

        return true;
    }

    public bool Contains(Guid id) => _slots.TryGetValue(SlotOf(id), out var slot) && slot.ContainsKey(id);

    /// <summary>Returns the earliest due time among some messages; <see langword="null"/> if there is none.</summary>
    public long? FirstDueAmong(Func<Guid, bool> isWanted)
        => _slots.Values.Select(slot => slot.Keys.Where(isWanted).Min(static id => (long?)DelayedId.DueOf(id))).FirstOrDefault(static due => due is not null);

    /// <summary>Returns the messages that are due at a time, by their times and then in the order of their records. The set must not change during the enumeration.</summary>
    public IEnumerable<WaitingMessage> DueAt(long now) => _slots
        .TakeWhile(slot => slot.Key <= now / SlotMilliseconds)
        .SelectMany(slot => slot.Value
            .Where(one => DelayedId.DueOf(one.Key) <= now)
            .Select(static one => new WaitingMessage(one.Key, one.Value.Offset, one.Value.Bytes))
            .OrderBy(static one => (DelayedId.DueOf(one.Id), one.Offset)));

    private static long SlotOf(Guid id) => DelayedId.DueOf(id) / SlotMilliseconds;

    [StructLayout(LayoutKind.Sequential, Pack = 4)]
    private readonly record struct Place(ulong Offset, int Bytes);
}
