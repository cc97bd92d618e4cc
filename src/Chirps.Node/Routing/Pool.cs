using System.Collections.Concurrent;
using System.Runtime.CompilerServices;

namespace Chirps.Node;

/// <summary>Keeps objects of the message paths for reuse, for all nodes of the process. Thread-safe.</summary>
/// <remarks>
/// One thread rents, and another one returns. With a shared queue, the two would contend for each object. So each thread has its own stack, and exchanges
/// only full and empty stacks with the others. The usual cases are inlined: in code that is shared by all types, finding the thread's stack takes longer than all the rest.
/// </remarks>
internal static class Pool<T>
    where T : class
{
    private const int StackLength = 64;

    private static readonly ConcurrentQueue<Stack> _full = new();
    private static readonly ConcurrentQueue<Stack> _empty = new();
    private static int _fullCount;

    [ThreadStatic]
    private static Stack? _own;

    /// <summary>The object that this thread rents next, if it has one already. Only for a <see cref="Prefetch"/>.</summary>
    public static T? Next
    {
        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        get => _own is { Count: > 0 } own ? own.Items[own.Count - 1] : null;
    }

    /// <returns><see langword="null"/> if the pool is empty.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static T? Rent() => _own is { Count: > 0 } own ? own.Pop() : TakeFull()?.Pop();

    /// <param name="item">The object.</param>
    /// <param name="pooledMax">How many objects are kept, besides those in the stacks of the threads. Further ones are left to the garbage collector.</param>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Return(T item, int pooledMax = 65_536)
    {
        var stack = _own is { Count: < StackLength } own ? own : TakeEmpty(pooledMax);
        stack?.Items[stack.Count++] = item;
    }

    private static Stack? TakeFull()
    {
        if (!_full.TryDequeue(out var full))
        {
            return null;
        }

        Interlocked.Decrement(ref _fullCount);
        if (_own is { } own)
        {
            _empty.Enqueue(own);
        }

        Prefetch.Start(full, StackLength * sizeof(long));
        return _own = full;
    }

    private static Stack? TakeEmpty(int pooledMax)
    {
        if (Volatile.Read(ref _fullCount) >= pooledMax / StackLength)
        {
            return null;
        }

        if (_own is { } own)
        {
            Interlocked.Increment(ref _fullCount);
            _full.Enqueue(own);
        }

        return _own = _empty.TryDequeue(out var empty) ? empty : new Stack();
    }

    /// <summary>Not an array, which checks the type of each object that is stored.</summary>
    [InlineArray(StackLength)]
    private struct Items
    {
        private T? _first;
    }

    private sealed class Stack
    {
        public Items Items;
        public int Count;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        public T Pop()
        {
            var item = Items[--Count]!;
            Items[Count] = null;
            if (Count > 1)
            {
                Prefetch.Start(Items[Count - 2]);
            }

            return item;
        }
    }
}
