using System.Diagnostics.CodeAnalysis;
using Chirps.Channels.Reading;
using Chirps.Iggy.Adapter;

namespace Chirps.Iggy.Channels;

/// <summary>
/// Reads a channel in the background, from a given position. The options limit how many messages and bytes are read ahead. Messages are in order for each
/// partition. While the server is lost or not known yet, the feed waits for it. Only one thread at a time may take messages.
/// </summary>
public sealed partial class ChannelFeed : IAsyncDisposable
{
    private readonly string _channel;
    private readonly ChannelStart _start;
    private readonly ChannelFeedOptions _options;
    private readonly Action? _ready;
    private readonly Lock _gate = new();
    private readonly Queue<ChannelItem> _items = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly IDisposable? _use;
    private readonly Task _reading;
    private readonly ReadServices _services;
    private readonly ChangeSignal _arrival = new();
    private readonly ChangeSignal _room = new();
    private readonly bool _isReportedTo;
    private long _waitingBytes;

    /// <summary>Starts to read.</summary>
    /// <param name="server">The server.</param>
    /// <param name="channel">The channel, which need not exist yet.</param>
    /// <param name="start">The start position.</param>
    /// <param name="options">Limits and intervals.</param>
    /// <param name="ready">Called on any thread when the feed is no longer empty. Its exceptions are ignored.</param>
    public ChannelFeed(IChannelServer server, string channel, ChannelStart start, ChannelFeedOptions options, Action? ready = null)
        : this(server, channel, start, options, ready, isReportedTo: false)
    {
    }

    /// <summary>Starts to read. A member of a group that reports to <see cref="ChannelItem.Share"/> what it has finished need not store the progress itself.</summary>
    internal ChannelFeed(IChannelServer server, string channel, ChannelStart start, ChannelFeedOptions options, Action? ready, bool isReportedTo)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.ReadAhead, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.ReadAheadBytes, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.BatchMax, 1);
        _channel = channel;
        _start = start;
        _options = options;
        _ready = ready;
        _isReportedTo = isReportedTo;
        _services = ServerSource.ServicesOf(server);
        // Members of a group can share a name. Other readers with the same name interfere with each other, which causes a warning.
        if (start is { Name: { } name, Group: null })
        {
            _use = server is LinkedChannelServer linked ? linked.Names.Use(channel, name, start.MovesBetween) : server.Use(channel, name);
        }

        _reading = Task.Run(ReadAsync);
    }

    /// <summary>The number of messages and gaps that can be taken.</summary>
    public int Waiting
    {
        get
        {
            lock (_gate)
            {
                return _items.Count;
            }
        }
    }

    /// <summary>The size of their payloads in bytes.</summary>
    public long WaitingBytes => Interlocked.Read(ref _waitingBytes);

    /// <summary>The number of stored messages that are not taken yet, as of the last answer of the server.</summary>
    public long Lag => Waiting + Interlocked.Read(ref _behind);

    /// <summary>The start offset in each partition; <see langword="null"/> until it is known. Do not modify it.</summary>
    public ulong[]? Begin => _begin?.Positions;

    /// <inheritdoc cref="Begin"/>
    internal ChannelPlace? BeginPlace => _begin;

    /// <summary>Takes the next message or gap, if there is one.</summary>
    public bool TryTake([NotNullWhen(true)] out ChannelItem? item)
    {
        lock (_gate)
        {
            if (!_items.TryPeek(out item) || (item.Share is { } share && !MayTake(item, share)))
            {
                item = null;
                return false;
            }

            _items.Dequeue();
            item.Share?.Take();
            _ = Interlocked.Add(ref _waitingBytes, -item.Bytes);

            // Wait until half of the space is free. Otherwise, each message taken would cause a request for a single new one.
            if (_items.Count <= _options.ReadAhead / 2 && _waitingBytes <= _options.ReadAheadBytes / 2)
            {
                _room.Raise();
            }
        }

        return true;
    }

    /// <summary>Waits for the next message or gap and takes it.</summary>
    public async ValueTask<ChannelItem> TakeAsync(CancellationToken cancellationToken = default)
    {
        if (TryTake(out var item))
        {
            return item;
        }

        for (var arrival = _arrival.Next; !TryTake(out item); arrival = _arrival.Next)
        {
            await arrival.WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        return item;
    }

    /// <summary>Stops reading without waiting for a pending request. The messages that were read can still be taken, except in a group.</summary>
    public void Stop()
    {
        _use?.Dispose();
        _stopping.Cancel();
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _use?.Dispose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _reading.ConfigureAwait(false);
    }

    /// <summary>Waits for space and returns it. Returns zero if the partitions of the group have changed first.</summary>
    private async Task<(int Messages, long Bytes)> RoomAsync(CancellationToken cancellationToken)
    {
        for (var sharesChanged = _sharesChanged.Next; !sharesChanged.IsCompleted;)
        {
            var room = _room.Next;
            lock (_gate)
            {
                var (messages, bytes) = (_options.ReadAhead - _items.Count, _options.ReadAheadBytes - _waitingBytes);
                if (messages > 0 && bytes > 0)
                {
                    return (messages, bytes);
                }
            }

            await _services.PauseAsync(Timeout.InfiniteTimeSpan, [room, sharesChanged], cancellationToken).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
        }

        return default;
    }

    private void Add(List<ChannelItem> items)
    {
        bool wasEmpty;
        lock (_gate)
        {
            wasEmpty = _items.Count == 0;
            foreach (var item in items.Where(IsStillOwn))
            {
                _items.Enqueue(item);
                _ = Interlocked.Add(ref _waitingBytes, item.Bytes);
            }

            // Or the lag would count these twice until the other partitions are read.
            Count();
        }

        if (wasEmpty)
        {
            Announce();
        }
    }

    /// <summary>Signals that items can be taken. Call it without the lock, because the callback may take them immediately.</summary>
    private void Announce()
    {
        _arrival.Raise();
        try
        {
            _ready?.Invoke();
        }
        catch (Exception)
        {
            // The messages are in the feed. To the reader, an exception would mean that they must be read again.
        }
    }
}
