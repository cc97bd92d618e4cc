using Chirps.Channels.Backend;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Reading;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Steering;

/// <summary>
/// Owns all partitions of a group for an operator's command. It claims them like any member, so it waits for running handlers, and ends the sessions of crashed or frozen owners. Thread-safe.
/// </summary>
internal sealed class GroupHold : IAsyncDisposable
{
    /// <summary>Longer than a member that missed the notice of a pause needs to find it.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(15);

    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<PartitionClaim> _claims = [];
    private readonly ReadServices _services;
    private readonly GroupMember _member;
    private readonly int _partitions;

    public GroupHold(ChannelBackend backend, string channel, string group, int partitions)
    {
        (_services, _partitions) = (backend.Reading, partitions);
        _member = GroupMember.StartHolding(_services, new LocalMember(channel, group, GroupMemberId.OfHold(backend.Membership.Self)) { Partitions = partitions }, HoldAsync);
    }

    /// <summary>The claims, once <see cref="WaitAsync"/> has succeeded.</summary>
    public IReadOnlyList<PartitionClaim> Claims => _claims;

    /// <summary>Returns a lock that lets the commands for one channel run one after the other, on all nodes.</summary>
    public static GroupHold TurnOf(ChannelBackend backend, string channel) => new(backend, channel, DurableChannels.Steering, partitions: 1);

    /// <returns>Whether it has got all partitions in time.</returns>
    public async Task<bool> WaitAsync(CancellationToken cancellationToken)
    {
        await Waits.ForAnyAsync([_held.Task], _timeout + _services.ClaimTimeout, TimeProvider.System, cancellationToken).ConfigureAwait(false);
        cancellationToken.ThrowIfCancellationRequested();
        return _held.Task.IsCompleted;
    }

    public ValueTask DisposeAsync()
    {
        // Leaves first, or it would claim the released partitions again.
        var leaving = _member.DisposeAsync();
        _ended.TrySetResult();
        return leaving;
    }

    private async Task HoldAsync(PartitionClaim claim)
    {
        lock (_claims)
        {
            if (!_held.Task.IsCompleted && claim.Partition < _partitions)
            {
                _claims.Add(claim);
            }

            if (_claims.Count == _partitions)
            {
                _held.TrySetResult();
            }
        }

        await claim.Revoked.ConfigureAwait(false);
        lock (_claims)
        {
            if (!_held.Task.IsCompleted)
            {
                _claims.Remove(claim);
                return;
            }
        }

        await _ended.Task.ConfigureAwait(false);
    }
}
