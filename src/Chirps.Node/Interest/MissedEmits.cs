using System.Buffers.Binary;
using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.Time;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Interest;

/// <summary>Tells members that emitted messages of this node have skipped them or were not delivered, and passes such reports to this node's subscribers. Thread-safe.</summary>
/// <remarks>
/// A receipt cannot list an unknown member, and does not list dead ones, or one crashed subscriber would fail every receipt for hours. The member cannot tell by itself either.
/// The sender cannot tell a new member from one that was only cut off, so it reports the age of its last such message, and the member compares that with its own join.
/// </remarks>
internal sealed partial class MissedEmits(MeshNode node, ILogger logger)
{
    /// <summary>An overloaded subscriber loses messages all the time, and each report makes it reload its data.</summary>
    private static readonly TimeSpan _reportPause = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();

    /// <summary>The processes that have not been told yet, each with the time of the last message that it missed.</summary>
    private readonly ConcurrentDictionary<(MemberId Id, Generation Generation), MeshInstant> _untold = new();

    // The newest view that was used for a message, or compared with the one before it.
    private volatile MembershipView? _view;

    private long _lastEmitNanoseconds;
    private MeshInstant _nextReport;

    /// <summary>Whether a present member has yet to be told.</summary>
    public bool HasUntold => _untold.Any(untold => node.Membership.TryGet(untold.Key.Id, out var member) && member.IsPresent);

    /// <summary>Records that a message is emitted to the members of a view.</summary>
    public void Emitting(MembershipView view)
    {
        Advance(view);

        // This writes the time and then reads the view; Advance does the reverse. So if the view changes meanwhile, one of them finds the skipped members.
        Interlocked.Exchange(ref _lastEmitNanoseconds, MeshLoop.Now().Nanoseconds);
        if (_view != view)
        {
            lock (_gate)
            {
                FindSkipped(view, _view!);
            }
        }
    }

    /// <summary>Records that a member has not confirmed its copy of a Control message. May be called with the lock of a lane held.</summary>
    public void NotDelivered(MemberId id)
    {
        if (node.Membership.TryGet(id, out var member))
        {
            _untold[(id, member.Generation)] = MeshLoop.Now();
        }
    }

    /// <summary>Sends the reports that are due. Called periodically.</summary>
    public void Tick()
    {
        if (_view is null)
        {
            return; // nothing was ever emitted
        }

        Advance(node.Membership);
        var isDue = MeshLoop.Now() >= _nextReport;
        foreach (var untold in _untold)
        {
            var (id, generation) = untold.Key;
            if (!node.Membership.TryGet(id, out var member) || member.Generation != generation)
            {
                _untold.TryRemove(untold);
            }
            else if (member.IsPresent && isDue)
            {
                Tell(member, untold.Value);
            }
        }
    }

    /// <summary>Takes the report of another member. Transport's thread.</summary>
    public RefusalReason? Receive(InboundMessage report)
    {
        var isAboutThisProcess = BinaryPrimitives.TryReadUInt32BigEndian(report.Payload.Span, out var age) && MeshLoop.Now() - TimeSpan.FromMilliseconds(age) >= node.Loop.JoinedAt;
        report.Dispose();
        if (isAboutThisProcess && node.Interest.Count > 0)
        {
            Notify(report.From, LogMissed);
        }

        return null;
    }

    /// <summary>Counts a gap, and on the thread pool logs it and passes it to <see cref="SubscriberTable.NotifyMissed"/>.</summary>
    public void Notify(MemberId sender, Action<string> log, ulong? announcedAfter = null)
    {
        node.Counters.EmitsMissed();
        GuardedWork.Queue(subscribers =>
        {
            log(sender.ToString());
            subscribers.NotifyMissed(sender, announcedAfter);
        }, node.Subscribers, logger);
    }

    private void Advance(MembershipView view)
    {
        if (view == _view)
        {
            return;
        }

        lock (_gate)
        {
            var before = _view ?? view;
            if (view.Version >= before.Version)
            {
                _view = view;
                FindSkipped(before, view);
            }
        }
    }

    /// <summary>Finds the members that have become present between two views, and that a message has skipped before.</summary>
    private void FindSkipped(MembershipView before, MembershipView after)
    {
        var lastEmit = new MeshInstant(Interlocked.Read(ref _lastEmitNanoseconds));
        foreach (var member in after.Members.Where(member => member.IsPresent && member.Id != after.Self.Id))
        {
            var isKnown = before.TryGet(member.Id, out var known) && known.Generation == member.Generation;
            if (!isKnown || (!known.IsPresent && lastEmit >= known.Since))
            {
                _untold[(member.Id, member.Generation)] = lastEmit;
            }
        }
    }

    private void Tell(Member member, MeshInstant emittedAt)
    {
        var isSelf = member.Id == node.Membership.Self.Id;
        var known = isSelf ? PeerFeatures.Interest : node.Connections.Link(member.Id).FeaturesOf(member.Generation.Value);
        if (known is not { } features)
        {
            node.Connections.Link(member.Id).Dial();
            return;
        }

        // An older node would deliver the report to its subscribers of all topics.
        if (_untold.TryRemove(new((member.Id, member.Generation), emittedAt)) && features.HasFlag(PeerFeatures.Interest))
        {
            _nextReport = MeshLoop.Now() + _reportPause;
            _ = ReportAsync(member.Id, member.Generation, emittedAt);
        }
    }

    private async Task ReportAsync(MemberId id, Generation generation, MeshInstant emittedAt)
    {
        var age = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(age, (uint)Math.Min((MeshLoop.Now() - emittedAt).TotalMilliseconds, uint.MaxValue));
        var result = await node.SendAsync(id, age, Profile.Control, Topics.Missed).ConfigureAwait(false);
        if (result.Outcome != Outcome.Delivered && result.Reason != FailureReason.NoSubscriber)
        {
            _untold.TryAdd((id, generation), emittedAt);
        }
    }

    [LoggerMessage(2113, LogLevel.Information, "{Sender} emitted messages that it could not deliver to this node, so subscribers here may have missed some")]
    private partial void LogMissed(string sender);
}
