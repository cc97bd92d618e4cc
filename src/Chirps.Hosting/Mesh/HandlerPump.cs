using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <summary>Passes the items of a queue to a handler. Thread-safe.</summary>
internal sealed class HandlerPump<T>
{
    /// <summary>More handlers than this never run at the same time. At the end, the loop takes each slot once.</summary>
    private const int ConcurrencyMax = 1 << 16;

    /// <summary>A drain polls, so that items need not signal their end while the host runs.</summary>
    private const int DrainPollMilliseconds = 2;

    private const string LoopName = "Calling a handler";

    /// <summary>The pump whose handler is the calling code, or has started it.</summary>
    private static readonly AsyncLocal<HandlerPump<T>?> _calling = new();

    private readonly MessageQueue<T> _queue;
    private readonly ILogger _log;
    private readonly Func<T, ValueTask> _handle;
    private readonly TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private readonly bool _isSerial;

    /// <summary>The items that are being handled concurrently, by number.</summary>
    private readonly Dictionary<long, T> _running = [];

    /// <summary>Items with a lower number are finished, or in <see cref="_running"/>.</summary>
    private long _next;

    /// <summary>The item that was taken from the queue. After a failure, the loop continues with it.</summary>
    private T? _item;
    private bool _hasItem;

    /// <param name="queue">The queue.</param>
    /// <param name="concurrency">The maximum number of items handled at the same time.</param>
    /// <param name="handle">Handles an item, and the failures of its handler.</param>
    /// <param name="log">Receives other failures.</param>
    /// <param name="marksHandlers">Whether <see cref="ForCaller"/> is used. The mark enlarges the execution context, which a responder copies for each request.</param>
    /// <param name="cancellationToken">Stops handling, when the next item arrives or the queue is completed at the latest. Remaining items stay in the queue.</param>
    public HandlerPump(MessageQueue<T> queue, int concurrency, Func<T, ValueTask> handle, ILogger log, bool marksHandlers, CancellationToken cancellationToken)
    {
        (_queue, _handle, _log, _isSerial) = (queue, handle, log, concurrency == 1);
        using var detached = AmbientTransaction.Suppress();
        Ended = Task.Run(() => RunAsync(Math.Min(concurrency, ConcurrencyMax), marksHandlers, cancellationToken), CancellationToken.None);
    }

    /// <summary>Completes when the queue is completed and empty, or the token is canceled, and all started handlers have returned.</summary>
    public Task Ended { get; }

    /// <summary>Returns whether an item is handled again if memory ran out.</summary>
    public Func<T, bool> IsRepeatable { get; init; } = static _ => false;

    /// <summary>The number of items that wait or are being handled.</summary>
    public long Unfinished
    {
        get
        {
            lock (_gate)
            {
                return _queue.Written - Volatile.Read(ref _next) + _running.Count;
            }
        }
    }

    /// <summary>Returns the items that are being handled. One may have just been finished.</summary>
    public T[] Running()
    {
        lock (_gate)
        {
            return _isSerial && _opened.Task.IsCompleted && _item is { } item ? [item] : [.. _running.Values];
        }
    }

    /// <summary>Begins to call the handler. Until then, items wait.</summary>
    public void Open() => _opened.TrySetResult();

    /// <summary>Waits until the items that were written so far are handled.</summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        var written = _queue.Written;
        while (!Ended.IsCompleted && !HasFinished(written))
        {
            await Task.Delay(DrainPollMilliseconds, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns a wait for a task that ends with the handlers, which one of them can await too.</summary>
    public Task ForCaller(Task ended)
    {
        var begun = Math.Min(Volatile.Read(ref _next) + 1, _queue.Written);
        return _calling.Value == this ? OwnHandler.WaitUnlessAwaitedAsync(ended, () => !HasFinished(begun)) : ended;
    }

    private bool HasFinished(long count)
    {
        lock (_gate)
        {
            return Volatile.Read(ref _next) >= count && _running.Keys.All(number => number >= count);
        }
    }

    private async Task RunAsync(int concurrency, bool marksHandlers, CancellationToken cancellationToken)
    {
        _calling.Value = marksHandlers ? this : null;
        using var free = new SemaphoreSlim(concurrency);
        await LoopGuard.RunAsync(LoopName, stopping => PumpAsync(concurrency, free, stopping), _log, TimeProvider.System, cancellationToken).ConfigureAwait(false);

        // When all slots are free again, no handler is running.
        for (var ended = 0; ended < concurrency; ended++)
        {
            await free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    private async Task PumpAsync(int concurrency, SemaphoreSlim free, CancellationToken cancellationToken)
    {
        var reader = _queue.Reader;
        while (!cancellationToken.IsCancellationRequested && (_hasItem || await _queue.WaitAsync().ConfigureAwait(false)))
        {
            while (!cancellationToken.IsCancellationRequested && (_hasItem || reader.TryRead(out _item)))
            {
                var item = _item!;
                _hasItem = true;
                await _opened.Task.ConfigureAwait(false);
                if (concurrency > 1)
                {
                    await free.WaitAsync(CancellationToken.None).ConfigureAwait(false);
                    var handling = HandleConcurrentlyAsync(item, _next, free, cancellationToken);
                    if (handling.IsFaulted)
                    {
                        await handling.ConfigureAwait(false); // it could not start
                    }

                    Advance();
                    continue;
                }

                try
                {
                    await _handle(item).ConfigureAwait(false); // here, to preserve the order
                    Advance();
                }
                catch (Exception exception) when (!Repeats(item, exception))
                {
                    Advance();
                    throw;
                }
            }
        }
    }

    private void Advance()
    {
        (_item, _hasItem) = (default, false);
        Volatile.Write(ref _next, _next + 1);
    }

    private bool Repeats(T item, Exception exception) => exception is OutOfMemoryException && IsRepeatable(item);

    private async Task HandleConcurrentlyAsync(T item, long number, SemaphoreSlim free, CancellationToken cancellationToken)
    {
        try
        {
            lock (_gate)
            {
                _running[number] = item;
            }

            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            for (var isDue = true; isDue;)
            {
                try
                {
                    await _handle(item).ConfigureAwait(false);
                    return;
                }
                catch (Exception exception)
                {
                    await LoopGuard.PauseAsync(LoopName, exception, _log, TimeProvider.System, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    isDue = Repeats(item, exception) && !cancellationToken.IsCancellationRequested;
                }
            }
        }
        finally
        {
            lock (_gate)
            {
                _running.Remove(number);
            }

            free.Release();
        }
    }
}
