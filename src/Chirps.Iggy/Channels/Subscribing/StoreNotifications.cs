using System.Collections.Concurrent;
using Chirps.Iggy.Backend;
using Chirps.Node;

namespace Chirps.Channels.Subscribing;

/// <summary>
/// Best-effort notifications between nodes that new messages are stored. Iggy does not notify readers, and constant polling would cost an idle node more than everything else it does.
/// A lost notification only delays the next read. Thread-safe.
/// </summary>
internal sealed class StoreNotifications : IAsyncDisposable
{
    /// <summary>The minimum time between two notifications about one channel.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(10);

    private readonly INodeContext _node;
    private readonly TimeProvider _time;
    private readonly MeshSubscription _subscription;
    private readonly ChangeSignal _signal = new();
    private readonly ConcurrentDictionary<string, Notice> _notices = new(StringComparer.Ordinal);
    private readonly Task _listening;

    /// <param name="node">Sends and receives the notifications.</param>
    /// <param name="time">The clock.</param>
    public StoreNotifications(INodeContext node, TimeProvider time)
    {
        (_node, _time) = (node, time);
        _subscription = node.Subscribe(Topics.Stored);
        _listening = Task.Run(() => LoopGuard.RunAsync("Receiving notifications", _ => ListenAsync(), node.Log, TimeProvider.System, CancellationToken.None));
    }

    /// <summary>Completes when another node has stored a message for this one.</summary>
    public Task Next => _signal.Next;

    /// <summary>Notifies other nodes that a message was stored in a channel.</summary>
    public void Notify(string channel)
    {
        if (channel != DurableChannels.Broadcast && !DurableChannels.IsInbox(channel))
        {
            return;
        }

        if (!_notices.ContainsKey(channel))
        {
            _notices.RemoveForgotten(_node.Membership, known => DurableChannels.NodeOf(known) ?? _node.Self);
        }

        var notice = _notices.GetOrAdd(channel, static _ => new Notice());
        lock (notice)
        {
            if (notice.IsPending)
            {
                return;
            }

            notice.IsPending = true;
        }

        _ = NotifyAsync(channel, notice);
    }

    public async ValueTask DisposeAsync()
    {
        _subscription.Dispose();
        await _listening.ConfigureAwait(false);
    }

    private async Task NotifyAsync(string channel, Notice notice)
    {
        if (notice.SentAt is { } before && _pause - _time.GetElapsedTime(before) is { Ticks: > 0 } wait)
        {
            await Task.Delay(wait, _time).ConfigureAwait(false);
        }

        // Reset before sending: messages stored from now on need another notification, because readers may already have polled.
        lock (notice)
        {
            (notice.IsPending, notice.SentAt) = (false, _time.GetTimestamp());
        }

        if (channel == DurableChannels.Broadcast)
        {
            _signal.Raise();
            await _node.BroadcastAsync(default, Profile.Ephemeral, Topics.Stored).ConfigureAwait(false);
        }
        else if (DurableChannels.NodeOf(channel) == _node.Self)
        {
            _signal.Raise();
        }
        else if (DurableChannels.NodeOf(channel) is { } target)
        {
            await _node.SendAsync(target, default, Profile.Ephemeral, Topics.Stored).ConfigureAwait(false);
        }
    }

    private async Task ListenAsync()
    {
        while (await _subscription.Messages.WaitToReadAsync().ConfigureAwait(false))
        {
            while (_subscription.Messages.TryRead(out var message))
            {
                message.Dispose();
            }

            _signal.Raise();
        }
    }

    /// <summary>The notifications about one channel.</summary>
    private sealed class Notice
    {
        public bool IsPending { get; set; }

        public long? SentAt { get; set; }
    }
}
