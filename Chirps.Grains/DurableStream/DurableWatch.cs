using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Checks the server for all queues of a silo, with one request. It has a separate task, so that a server that is lost, or not known yet, delays neither the silo nor messages that were already read.
/// </summary>
internal sealed class DurableWatch(DurableStreamOptions options, ReadServices reading, ILogger log)
{
    /// <summary>Longest pause while nothing happens, in intervals. Orleans is reminded of streams after it.</summary>
    private const int PauseMax = 100;

    /// <summary>The same for a server that does not report changes.</summary>
    private const int PollingPauseMax = 10;

    private readonly Lock _gate = new();
    private readonly List<DurableReceiver> _receivers = [];
    private readonly ChangeSignal _checkRequested = new(); // ends a longer pause
    private Task? _change; // completes with the next change at the server; null while changes are not reported
    private bool _isRunning;

    public SeenChannels Seen { get; } = new(options, reading);

    /// <summary>Starts to check for a queue.</summary>
    public void Add(DurableReceiver receiver)
    {
        lock (_gate)
        {
            _receivers.Add(receiver);
            if (!_isRunning)
            {
                _isRunning = true;
                _ = Task.Run(() => reading.GuardAsync("Watching durable streams", RunAsync, CancellationToken.None));
            }
        }

        CheckSoon();
    }

    /// <summary>Stops checking for a queue. It may be notified once more.</summary>
    public void Remove(DurableReceiver receiver)
    {
        lock (_gate)
        {
            _ = _receivers.Remove(receiver);
        }
    }

    /// <summary>Checks soon, because a reader has started or ended, or something was published. Any thread.</summary>
    public void CheckSoon() => _checkRequested.Raise();

    private async Task RunAsync()
    {
        var pause = 1; // in intervals; grows while nothing happens
        var requested = _checkRequested.Next;
        while (Receivers() is { Length: > 0 } receivers)
        {
            await reading.PauseAsync(options.LookInterval, [], CancellationToken.None);
            if (pause > 1)
            {
                await reading.PauseAsync((pause - 1) * options.LookInterval, [requested, _change ?? requested], CancellationToken.None);
            }

            var isRequested = requested.IsCompleted;
            requested = _checkRequested.Next;
            var isBusy = await CheckAsync(receivers) || isRequested || (_change is null && Array.Exists(receivers, static receiver => receiver.IsRead));
            var longest = _change is null ? PollingPauseMax : PauseMax;
            pause = isBusy ? 1 : Math.Min(pause * 2, longest);
            Array.ForEach(receivers, static receiver => receiver.Remind());
        }
    }

    /// <returns>Whether something happened, or messages are being delivered.</returns>
    private async Task<bool> CheckAsync(DurableReceiver[] receivers)
    {
        _change = null;
        if (reading.Source.Store is not { } store)
        {
            return false;
        }

        try
        {
            _change = store.TryWait(StoreWait.AnyChange);
            Array.ForEach(receivers, static receiver => receiver.NoteProgress());
            var channels = await store.ListAsync(CancellationToken.None);
            await Seen.TakeAsync(store, channels);
            return (await Task.WhenAll(receivers.Select(receiver => receiver.TakeAsync(store, channels)))).Contains(true);
        }
        catch (Exception exception) when (exception is StoreException or ObjectDisposedException)
        {
            DurableReceiver.LogNotLooked(log, exception.Message);
            _change = null;
            return false;
        }
    }

    private DurableReceiver[] Receivers()
    {
        lock (_gate)
        {
            _isRunning = _receivers.Count > 0;
            return [.. _receivers];
        }
    }
}
