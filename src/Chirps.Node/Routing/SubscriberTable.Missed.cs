using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <content>Reporting the messages that a subscription did not get.</content>
internal sealed partial class SubscriberTable
{
    /// <summary>An overloaded subscriber drops messages all the time, and each report makes it reload its data.</summary>
    private const int NotifyPauseMilliseconds = 1000;

    /// <summary>The subscriptions that have dropped a message to all nodes, and are not told yet.</summary>
    private readonly ConcurrentDictionary<(MeshSubscription Subscription, MemberId Sender), bool> _untold = new();

    private long _notifyAt;

    /// <summary>Tells subscriptions that emitted messages of a member may be missing.</summary>
    /// <param name="sender">The member.</param>
    /// <param name="announcedAfter">Selects those that began after this version of the node's interest; <see langword="null"/> for all.</param>
    public void NotifyMissed(MemberId sender, ulong? announcedAfter = null)
    {
        foreach (var subscription in All().Where(one => announcedAfter is null || one.LastAnnouncement?.Version > announcedAfter))
        {
            subscription.Missed?.Invoke(sender);
        }
    }

    /// <summary>Tells subscriptions, on the thread pool, of the senders whose messages they have dropped. Called periodically, by one thread at a time.</summary>
    /// <remarks>The sender cannot report those that another subscription of this node has accepted.</remarks>
    public void NotifyDropped(ILogger logger)
    {
        if (_untold.IsEmpty || Environment.TickCount64 < _notifyAt)
        {
            return;
        }

        _notifyAt = Environment.TickCount64 + NotifyPauseMilliseconds;
        foreach (var untold in _untold.Keys)
        {
            // Removed first, so that a report follows every drop.
            _untold.TryRemove(untold, out _);
            if (!untold.Subscription.IsEnded)
            {
                GuardedWork.Queue(static one => one.Subscription.Missed?.Invoke(one.Sender), untold, logger);
            }
        }
    }

    private void RecordDrop(MeshSubscription subscription, MemberId from, Profile profile, bool isBroadcast)
    {
        metrics.MessageDropped(LossReason.SubscriberFull);
        if (profile != Profile.Control || Topics.IsInternal(subscription.Topic))
        {
            return;
        }

        metrics.Losses.Report(LossCause.SubscriberFull, subscription.Topic);
        if (isBroadcast && subscription.Missed is not null && !_untold.ContainsKey((subscription, from)))
        {
            _untold[(subscription, from)] = true;
        }
    }
}
