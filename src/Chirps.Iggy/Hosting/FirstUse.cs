using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node;

namespace Chirps.Iggy.Backend;

/// <summary>Detects when another member starts to use durable messages. This node must then use them too, because its subscribers may receive some.</summary>
internal sealed class FirstUse(INodeContext node, TimeProvider time)
{
    /// <summary>The time in which the key-values of a new member arrive.</summary>
    private static readonly TimeSpan _stateTimeout = HostElection.Timeout;

    private readonly ChangeSignal _changed = new();
    private readonly Dictionary<MemberId, long> _silentSince = [];

    /// <summary>Waits until a member uses or hosts durable messages, or has an old version that expects a server.</summary>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        using var members = node.WatchMembership();
        using var states = node.WatchState("chirps/");
        _ = _changed.FollowAsync(members.Changes, cancellationToken);
        _ = _changed.FollowAsync(states.Changes, cancellationToken);
        while (true)
        {
            var changed = _changed.Next;
            if (IsUsed())
            {
                return;
            }

            await changed.WaitAsync(_silentSince.Count > 0 ? _stateTimeout : Timeout.InfiniteTimeSpan, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Whether a member uses durable messages, or this node cannot know that yet.</summary>
    public static bool IsPossible(INodeContext node, DateTimeOffset now)
    {
        if (!node.Joined.IsCompleted)
        {
            return true;
        }

        var view = node.Membership;
        var isAwaited = MeshHosting.Of(node).Users.Any(user => !user.HasPublished && view.TryGet(user.Member, out var member) && now - view.Since(member) < _stateTimeout);
        return isAwaited || IsAnnounced(node);
    }

    private static bool IsAnnounced(INodeContext node) => MeshHosting.StatesOf(node).Any(state => AnnouncedServer.Read(state) is not null
        || (state.Owner != node.Self && state.Find(ServerUser.Key) is { } published && Encoding.UTF8.GetString(published.Value.Span) != ServerUser.None));

    private bool IsUsed()
    {
        var view = node.Membership;
        var states = MeshHosting.StatesOf(node).ToDictionary(static state => state.Owner);
        if (IsAnnounced(node))
        {
            return true;
        }

        // Versions before 0.3 publish neither their version nor the server that they use. A member that announces its interest is newer, and its key-values are only late.
        var silent = view.Members.Where(member => member.Id != view.Self.Id && member.IsPresent)
            .Where(member => states.GetValueOrDefault(member.Id)?.Find(ServerUser.Key) is null && MemberVersion.Of(states.GetValueOrDefault(member.Id)) == MemberVersion.Old)
            .Where(member => node.FeaturesOf(member)?.HasFlag(PeerFeatures.Interest) != true)
            .Select(static member => member.Id).ToHashSet();
        foreach (var member in _silentSince.Keys.Where(member => !silent.Contains(member)).ToArray())
        {
            _silentSince.Remove(member);
        }

        foreach (var member in silent)
        {
            _silentSince.TryAdd(member, time.GetTimestamp());
        }

        return _silentSince.Any(one => time.GetElapsedTime(one.Value) >= _stateTimeout && view.TryGet(one.Key, out var member) && !IsUnreached(member));
    }

    /// <summary>Whether only other members have reached this one, so that its key-values could not arrive. Over plain UDP, they need no connection.</summary>
    private bool IsUnreached(Member member) => node.Options.Swim.Carrier != MembershipCarrier.Udp && node.FeaturesOf(member) is null;
}
