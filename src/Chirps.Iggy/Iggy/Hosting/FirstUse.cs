using System.Text;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.State;
using Chirps.Iggy.Hosting.Core;
using Chirps.Node;

namespace Chirps.Iggy.Hosting;

/// <summary>Detects when another member starts to use durable messages. This node must then use them too, because its subscribers may receive some.</summary>
internal sealed class FirstUse(INodeContext node, TimeProvider time)
{
    /// <summary>The time in which the key-values of a new member arrive.</summary>
    private static readonly TimeSpan _stateTimeout = HostElection.Timeout;

    private readonly ChangeSignal _changed = new();
    private readonly Dictionary<MemberId, long> _silentSince = [];

    // The snapshots of the last check.
    private IReadOnlyList<Member> _members = [];
    private IReadOnlyList<NodeStateView> _states = [];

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
        return isAwaited || node.LiveStates().Any(state => AnnouncesUse(state, node.Self));
    }

    private static bool AnnouncesUse(NodeStateView state, MemberId self)
        => AnnouncedServer.Read(state) is not null || (state.Owner != self && state.Find(ServerUser.Key) is { } published && Encoding.UTF8.GetString(published.Value.Span) != ServerUser.None);

    /// <summary>Returns at least the items of a snapshot that the previous one did not have. An unchanged item is the same object, and usually keeps its place.</summary>
    private static IEnumerable<T> NewIn<T>(IReadOnlyList<T> items, IReadOnlyList<T> before)
        where T : class
        => items.Where((item, index) => index >= before.Count || !ReferenceEquals(item, before[index]));

    /// <summary>Checks only the members that have changed or are silent, because each join causes a check on every node.</summary>
    private bool IsUsed()
    {
        var (view, states) = (node.Membership, node.ClusterState);
        HashSet<MemberId> due = [.. NewIn(view.Members, _members).Select(static member => member.Id), .. NewIn(states, _states).Select(static state => state.Owner), .. _silentSince.Keys];
        foreach (var id in due)
        {
            var isPresent = view.TryGet(id, out var member) && member.IsPresent;
            var state = states.Of(id) is { } found && view.IsLive(found) ? found : null;
            if (state is not null && AnnouncesUse(state, node.Self))
            {
                return true;
            }

            if (isPresent && id != node.Self && IsSilent(member, state))
            {
                _silentSince.TryAdd(id, time.GetTimestamp());
            }
            else
            {
                _silentSince.Remove(id);
            }
        }

        (_members, _states) = (view.Members, states);
        return _silentSince.Any(one => time.GetElapsedTime(one.Value) >= _stateTimeout && view.TryGet(one.Key, out var member) && !IsUnreached(member));
    }

    /// <summary>Versions before 0.3 publish neither their version nor the server that they use. A member that announces its interest is newer, and its key-values are only late.</summary>
    private bool IsSilent(Member member, NodeStateView? state)
        => state?.Find(ServerUser.Key) is null && MemberVersion.Of(state) == MemberVersion.Old && node.FeaturesOf(member)?.HasFlag(PeerFeatures.Interest) != true;

    /// <summary>Whether only other members have reached this one, so that its key-values could not arrive. Over plain UDP, they need no connection.</summary>
    private bool IsUnreached(Member member) => node.Options.Swim.Carrier != MembershipCarrier.Udp && node.FeaturesOf(member) is null;
}
