using System.Runtime.CompilerServices;
using Chirps.Node;

namespace Chirps.Hosting;

/// <content>The members that are ready for work.</content>
internal sealed partial class Mesh
{
    public IReadOnlyList<MemberInfo> ReadyMembers(string? role) => _members.Ready(role);

    public async IAsyncEnumerable<IReadOnlyList<MemberInfo>> WatchReadyMembersAsync(string? role, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var (changed, readyKey) = (new ChangeSignal(), _node.Options.State.ReadyKey);
        using var members = _node.WatchMembership();
        using var labels = _node.WatchState(MemberLabels.Key);
        using var readiness = _node.WatchState(readyKey.Length > 0 ? readyKey : MemberLabels.Key);
        var following = Task.WhenAny(
            changed.FollowAsync(members.Changes, cancellationToken), changed.FollowAsync(labels.Changes, cancellationToken), changed.FollowAsync(readiness.Changes, cancellationToken));
        IReadOnlyList<MemberInfo>? known = null;
        while (!following.IsCompleted)
        {
            var (next, current) = (changed.Next, ReadyMembers(role));
            if (known is null || !known.SequenceEqual(current))
            {
                known = current;
                cancellationToken.ThrowIfCancellationRequested();
                yield return current;
            }

            await Waits.ForEitherAsync(next, following, cancellationToken).ConfigureAwait(false);
        }

        cancellationToken.ThrowIfCancellationRequested();
    }
}
