using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Requests;

/// <summary>The requests that wait for their answers, by number. Thread-safe. Once it has grown to the number of concurrent requests, it allocates nothing, and locks only to move its timer.</summary>
/// <remarks>
/// Several events can end a request, in any order: its answer, the failure of its message, the end of the peer's process, its deadline, and its cancellation. The first one takes the
/// request from the table, and the others find nothing. So requests can be pooled, if only the thread that took one uses it.
/// </remarks>
internal sealed class RequestTable<T> : IDisposable
    where T : class, INumberedRequest
{
    /// <summary>The largest capacity.</summary>
    public const int CapacityMax = 1 << SlotBits;

    // The state of a used slot is [Delivered][Used][counter: 38 bits][index of the slot: 24 bits]. Without its first bit, that is the number of the request.
    private const ulong Delivered = 1ul << 63;
    private const ulong Used = 1ul << 62;
    private const int SlotBits = 24;
    private const int PageSlots = 256;

    private readonly int _capacity;
    private readonly Action<T> _expired;
    private readonly Action<T> _stopped;
    private readonly DeadlineTimer _timer;
    private readonly ConcurrentQueue<int> _free = new();
    private readonly Lock _growing = new();
    private volatile Slot[][] _pages = []; // slots never move, because they are changed without a lock
    private volatile int _created;
    private int _count;
    private bool _isDisposed;

    // Starts at a random number: a late answer to this node's previous process must not match a new request.
    private long _last = Random.Shared.NextInt64();

    /// <param name="capacity">How many requests may wait.</param>
    /// <param name="expired">Takes a request whose deadline has passed. Called by the timer.</param>
    /// <param name="stopped">Takes a request that still waits when the table is disposed of.</param>
    /// <param name="log">Receives the failures of the timer.</param>
    /// <param name="clock">Runs the timer; <see langword="null"/> for the thread pool.</param>
    public RequestTable(int capacity, Action<T> expired, Action<T> stopped, ILogger log, TimeProvider? clock = null)
    {
        (_capacity, _expired, _stopped) = (Math.Min(capacity, CapacityMax), expired, stopped);
        _timer = new DeadlineTimer(Expire, log, clock);
    }

    /// <summary>How long a request stays after its deadline unless <see cref="MarkDelivered"/> was called. A send with the same deadline can then report whether it sent anything.</summary>
    public long SendResultMilliseconds { get; init; }

    /// <summary>The number of waiting requests.</summary>
    public int Count => Volatile.Read(ref _count);

    public bool IsDisposed => Volatile.Read(ref _isDisposed);

    /// <summary>Adds a request before it is sent. From then on, any thread may take it.</summary>
    /// <param name="request">The request.</param>
    /// <param name="peer">The node that is asked.</param>
    /// <param name="deadline">A time of <see cref="Environment.TickCount64"/>.</param>
    /// <param name="generation">The peer's generation, for <see cref="TakeLost"/>.</param>
    /// <returns>The number of the request; 0 if the table is full or disposed of, and the caller keeps the request.</returns>
    public ulong Add(T request, MemberId peer, long deadline, ulong generation = 0)
    {
        if (!_free.TryDequeue(out var index) && !TryGrow(out index))
        {
            return 0;
        }

        var number = (((ulong)Interlocked.Increment(ref _last) << SlotBits) & ~Delivered) | Used | (uint)index;
        ref var slot = ref SlotAt(index);
        (slot.Request, slot.Peer, slot.Generation, slot.Deadline, request.Number) = (request, peer, generation, deadline, number);
        Interlocked.Increment(ref _count);

        // A full fence: either the timer and Dispose find the request, or this thread sees that they have begun their search.
        Interlocked.Exchange(ref slot.State, number);
        _timer.Add(deadline);
        return IsDisposed && Take(number) is not null ? 0 : number;
    }

    /// <summary>Records that the peer has received a request, unless the request has ended.</summary>
    public void MarkDelivered(ulong number)
    {
        ref var slot = ref SlotAt(IndexOf(number));
        if (Interlocked.CompareExchange(ref slot.State, number | Delivered, number) == number)
        {
            _timer.Add(slot.Deadline);
        }
    }

    /// <summary>Returns a request without taking it, if it was sent to this peer. Numbers can be guessed, so no other node may answer.</summary>
    public T? Find(ulong number, MemberId peer)
    {
        var slot = Read(IndexOf(number));
        return slot.Number == number && slot.Peer == peer ? slot.Request : null;
    }

    /// <summary>Takes a request, if it was sent to this peer.</summary>
    public T? Take(ulong number, MemberId peer) => Find(number, peer) is null ? null : Take(number);

    /// <summary>Takes a request by a result of <see cref="Add"/>; <see langword="null"/> if it has ended.</summary>
    public T? Take(ulong number)
    {
        if (number == 0)
        {
            return null;
        }

        // In this order, because the request may be marked as delivered in between.
        ref var slot = ref SlotAt(IndexOf(number));
        if (!slot.TryClear(number) && !slot.TryClear(number | Delivered))
        {
            return null;
        }

        var request = slot.Request;
        slot.Request = null;
        Interlocked.Decrement(ref _count);
        _free.Enqueue(IndexOf(number));
        return request;
    }

    /// <summary>Takes the requests to processes that are dead, have left, or were replaced.</summary>
    /// <param name="node">Has the members. They are read after each request, so that they are at least as new as its generation.</param>
    /// <param name="lost">Takes each of them.</param>
    public void TakeLost(IMeshNode node, Action<T> lost)
        => TakeWhere(slot => !node.Membership.TryGet(slot.Peer, out var member) || !member.IsPresent || member.Generation.Value != slot.Generation, lost);

    /// <summary>Ends all requests, and refuses later ones.</summary>
    public void Dispose()
    {
        Interlocked.Exchange(ref _isDisposed, true);
        _timer.Dispose();
        TakeWhere(static _ => true, _stopped);
    }

    private static int IndexOf(ulong number) => (int)(number % CapacityMax);

    private ref Slot SlotAt(int index) => ref _pages[index / PageSlots][index % PageSlots];

    /// <summary>Copies a slot. The copy is empty if the slot is not used, or was reused while it was read.</summary>
    private Slot Read(int index)
    {
        if (index >= _created)
        {
            return default;
        }

        ref var slot = ref SlotAt(index);
        var number = slot.Number;
        var copy = slot;
        Volatile.ReadBarrier();
        return number != 0 && slot.Number == number ? copy : default;
    }

    private void TakeWhere(Func<Slot, bool> condition, Action<T> take)
    {
        for (var index = 0; index < _created; index++)
        {
            var slot = Read(index);
            if (slot.Number != 0 && condition(slot) && Take(slot.Number) is { } request)
            {
                take(request);
            }
        }
    }

    private long Expire(long now)
    {
        var earliest = DeadlineTimer.Never;
        TakeWhere(IsLate, _expired);
        return earliest;

        bool IsLate(Slot slot)
        {
            var end = (slot.State & Delivered) != 0 ? slot.Deadline : slot.Deadline + SendResultMilliseconds;
            if (end > now)
            {
                earliest = Math.Min(earliest, end);
            }

            return end <= now;
        }
    }

    private bool TryGrow(out int index)
    {
        lock (_growing)
        {
            index = _created;
            if (index >= _capacity)
            {
                return false;
            }

            if (index % PageSlots == 0)
            {
                _pages = [.. _pages, new Slot[PageSlots]];
            }

            _created = index + 1;
            return true;
        }
    }

    private struct Slot
    {
        public ulong State;
        public T? Request;
        public MemberId Peer;
        public ulong Generation;
        public long Deadline;

        public readonly ulong Number => Volatile.Read(in State) & ~Delivered;

        public bool TryClear(ulong state) => Volatile.Read(ref State) == state && Interlocked.CompareExchange(ref State, 0, state) == state;
    }
}
