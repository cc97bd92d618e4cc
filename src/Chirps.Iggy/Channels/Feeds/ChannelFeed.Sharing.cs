using Chirps.Channels.Feeds;
using Chirps.Channels.Groups;
using Chirps.Channels.Stores;

namespace Chirps.Iggy.Channels;

/// <content>In a group, reads only the partitions that this member owns.</content>
public sealed partial class ChannelFeed
{
    /// <summary>The start positions apply to partitions that are granted within this time. Later, other members have read them.</summary>
    private const long ResumeMilliseconds = 10_000;

    /// <summary>How long deliveries in progress may delay the release of their partition.</summary>
    private static readonly TimeSpan _handoverTimeout = TimeSpan.FromMinutes(5);

    /// <summary>The same for a reader that does not report what it has finished, and stores the progress itself.</summary>
    private static readonly TimeSpan _unreportedHandoverTime = TimeSpan.FromSeconds(1);

    /// <summary>The partitions that this member owns and that are not revoked. Guarded by the lock.</summary>
    private readonly Dictionary<int, SharedPartition> _shares = [];

    private readonly ChangeSignal _sharesChanged = new();
    private GroupMember? _member;
    private long _joinedAt;

    /// <summary>The partition of the last item that had to be handled alone. Guarded by the lock.</summary>
    private SharedPartition? _alone;

    /// <summary>The partitions that are read, for tests.</summary>
    internal IReadOnlyList<int> Own
    {
        get
        {
            lock (_gate)
            {
                return [.. _shares.Keys.Order()];
            }
        }
    }

    /// <summary>Joins the group, and starts or stops reading the partitions that were granted or revoked.</summary>
    private void FollowShares()
    {
        if (_start.Group is not { } group)
        {
            return;
        }

        if (_member is null)
        {
            _joinedAt = _services.Now;
            _member = new GroupMember(_services, _channel, group, HasOlderMembersAsync, ShareAsync) { CreatesChannel = false };
            _member.Start();
        }
        else if (_member.Partitions == 0)
        {
            _member.Refresh();
        }

        lock (_gate)
        {
            foreach (var (index, partition) in _partitions.Index().Where(one => one.Item.Share != _shares.GetValueOrDefault(one.Index)))
            {
                partition.Share = _shares.GetValueOrDefault(index);
                _next[index] = partition.Share?.Start ?? 0;
            }
        }
    }

    /// <summary>
    /// Whether the next item can be taken now. One that may have ended a process is recorded first and handled alone, so
    /// that no other message is blamed for the next crash. Call it with the lock held.
    /// </summary>
    private bool MayTake(ChannelItem item, SharedPartition share)
    {
        if (!share.Claim.IsActive || _alone is { HasTaken: true })
        {
            return false;
        }

        _alone = null;
        if (!_isReportedTo || !share.MustRecord(item))
        {
            return true;
        }

        if (_shares.Values.Any(static one => one.HasTaken) || !share.TryRecord(item, Announce))
        {
            return false;
        }

        _alone = share;
        return true;
    }

    /// <summary>Members of version 0.3 join the group at the server. Some servers keep members that are gone, so these count only while the mesh has a node of that version.</summary>
    private async Task<bool> HasOlderMembersAsync(CancellationToken cancellationToken)
        => _services.Backend()?.HasOlderNodes != false
            && (await _services.Source.Required().ListReadersAsync(_channel, cancellationToken).ConfigureAwait(false)).Any(reader => reader.Name == _start.Group && reader.HasMembers);

    private async Task ShareAsync(PartitionClaim claim)
    {
        using var stopping = new CancellationTokenSource();
        var earliest = _services.Now - _joinedAt < ResumeMilliseconds ? _start.Positions?.ElementAtOrDefault(claim.Partition) ?? 0 : 0;
        using var share = new SharedPartition(_services, claim, earliest);
        var loading = share.LoadAsync(stopping.Token);
        if (await Task.WhenAny(loading, claim.Revoked).ConfigureAwait(false) != loading)
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await loading.ConfigureAwait(false);
            return;
        }

        var storing = share.StoreAsync(stopping.Token);
        lock (_gate)
        {
            _shares[claim.Partition] = share;
        }

        _sharesChanged.Raise();

        // Items cannot be taken while the claim is not fresh.
        await claim.FollowUntilRevokedAsync(Announce).ConfigureAwait(false);
        Discard(share);
        await share.DrainAsync(_isReportedTo ? _handoverTimeout : _unreportedHandoverTime, _stopping.Token).ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await storing.ConfigureAwait(false);
    }

    /// <summary>Removes the waiting messages of a revoked partition, and its position from the other ones.</summary>
    private void Discard(SharedPartition share)
    {
        var partition = share.Claim.Partition;
        lock (_gate)
        {
            _shares.Remove(partition);
            for (var left = _items.Count; left > 0; left--)
            {
                var item = _items.Dequeue();
                item.Forget(partition);
                if (item.Partition == partition)
                {
                    _ = Interlocked.Add(ref _waitingBytes, -item.Bytes);
                }
                else
                {
                    _items.Enqueue(item);
                }
            }
        }

        _room.Raise();
        _sharesChanged.Raise();
        Announce();
    }

    /// <summary>Whether an item that was just read belongs to a partition that is still owned. Removes the positions of the others. Call it with the lock held.</summary>
    private bool IsStillOwn(ChannelItem item)
    {
        for (var index = 0; item.Share is not null && index < _partitions.Count; index++)
        {
            if (_partitions[index].Share != _shares.GetValueOrDefault(index))
            {
                item.Forget(index);
            }
        }

        return item.Share == _shares.GetValueOrDefault(item.Partition);
    }
}
