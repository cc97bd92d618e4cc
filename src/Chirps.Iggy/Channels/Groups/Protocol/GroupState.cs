namespace Chirps.Channels.Groups.Protocol;

/// <summary>The sessions, members and owners that result from the group log. It depends only on the order of the entries, so all readers of the log reach the same state. Not thread-safe.</summary>
internal sealed class GroupState
{
    /// <summary>The maximum number of partitions of a channel that a group reads.</summary>
    public const int PartitionsMax = 10_000;

    /// <summary>The maximum number of free partitions whose progress is kept. Without it, a group continues at its stored offset.</summary>
    public const int FreeClaimsMax = 4096;

    /// <summary>The bytes of progress in a snapshot. The largest ones are left out, so a new reader has only the stored offset of these partitions until their next save.</summary>
    public const int SnapshotProgressMax = 4 * 1024 * 1024;

    /// <summary>The session that stands for the owners that a reset has forgotten. No claim is granted until it has expired.</summary>
    private const string UnknownOwners = "";

    private readonly SortedDictionary<string, SessionRecord> _sessions = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Channel, string Group), List<MemberRecord>> _members = [];
    private readonly Dictionary<(string Channel, string Group, int Partition), ClaimRecord> _claims = [];

    /// <summary>Creates the state of an empty log.</summary>
    public GroupState()
    {
    }

    private GroupState(GroupSnapshot snapshot)
    {
        Next = snapshot.Next;
        Array.ForEach(snapshot.Sessions, session => _sessions[session.Id] = session);
        Array.ForEach(snapshot.Members, Add);
        Array.ForEach(snapshot.Claims, Put);
    }

    /// <summary>The offset after the last applied entry.</summary>
    public ulong Next { get; private set; }

    /// <summary>The offset of the newest snapshot or reset.</summary>
    public ulong? Start { get; private set; }

    /// <summary>Increases whenever the members of a group change.</summary>
    public long MembersVersion { get; private set; }

    /// <summary>The open sessions, ordered by id.</summary>
    public IReadOnlyDictionary<string, SessionRecord> Sessions => _sessions;

    /// <summary>Whether free partitions can be claimed.</summary>
    public bool GrantsClaims => !_sessions.ContainsKey(UnknownOwners);

    /// <summary>Returns the state from which a new reader continues at <see cref="Next"/>; <see langword="null"/> if the entry is neither a snapshot nor a reset.</summary>
    public static GroupState? StartingAt(ulong offset, GroupEntry? entry) => entry switch
    {
        { Reset: true } => new GroupState { Next = offset },
        { Snapshot: { } snapshot } when snapshot.Next <= offset => new GroupState(snapshot),
        _ => null,
    };

    /// <summary>Returns the members of a group, in the order in which they joined.</summary>
    public IReadOnlyList<MemberRecord> MembersOf(string channel, string group) => _members.GetValueOrDefault((channel, group)) ?? [];

    public ClaimRecord? ClaimOf(string channel, string group, int partition) => _claims.GetValueOrDefault((channel, group, partition));

    /// <summary>Applies the next message of the log.</summary>
    /// <param name="offset">Its offset.</param>
    /// <param name="entry">Its content; <see langword="null"/> if it is not an entry.</param>
    /// <returns>Whether the entry has renewed its session.</returns>
    public bool Apply(ulong offset, GroupEntry? entry)
    {
        Next = offset + 1;
        if (entry is { Reset: true })
        {
            Reset(offset, entry.Timeout);
            return false;
        }

        if (entry is null || !TryRenew(entry))
        {
            return false;
        }

        if (entry.Snapshot is not null)
        {
            Start = offset;
        }

        foreach (var change in entry.Changes ?? [])
        {
            Apply(offset, entry.Session, change);
        }

        return true;
    }

    public GroupSnapshot ToSnapshot() => new(
        Next,
        [.. _sessions.Values],
        [.. _members.OrderBy(static group => group.Key.Channel, StringComparer.Ordinal).ThenBy(static group => group.Key.Group, StringComparer.Ordinal).SelectMany(static group => group.Value)],
        [.. OldestFirst(WithinSnapshot(_claims.Values))]);

    private static IEnumerable<ClaimRecord> WithinSnapshot(IEnumerable<ClaimRecord> claims)
    {
        var bytes = 0L;
        foreach (var claim in claims.OrderBy(static claim => claim.Progress?.Length))
        {
            bytes += claim.Progress?.Length ?? 0;
            yield return bytes > SnapshotProgressMax ? claim with { Progress = null } : claim;
        }
    }

    private static IEnumerable<ClaimRecord> OldestFirst(IEnumerable<ClaimRecord> claims) => claims
        .OrderBy(static claim => claim.Epoch).ThenBy(static claim => claim.Channel, StringComparer.Ordinal)
        .ThenBy(static claim => claim.Group, StringComparer.Ordinal).ThenBy(static claim => claim.Partition);

    private void Reset(ulong offset, long timeout)
    {
        _sessions.Clear();
        _members.Clear();
        _claims.Clear();
        _sessions[UnknownOwners] = new SessionRecord(UnknownOwners, (long)offset, timeout);
        Start = offset;
        MembersVersion++;
    }

    private bool TryRenew(GroupEntry entry)
    {
        var known = _sessions.GetValueOrDefault(entry.Session);
        if (known is null ? entry.Timeout <= 0 : entry.Sequence <= known.Sequence)
        {
            return false;
        }

        _sessions[entry.Session] = new SessionRecord(entry.Session, entry.Sequence, known?.Timeout ?? entry.Timeout);
        return true;
    }

    private void Apply(ulong offset, string session, GroupChange change)
    {
        if (change is { Kind: GroupChange.Expire, Session: { } silent })
        {
            Expire(silent, change.Sequence);
            return;
        }

        if (change is not { Channel: { } channel, Group: { } group, Member: { } member })
        {
            return;
        }

        var claim = ClaimOf(channel, group, change.Partition);
        var isOwner = claim?.Session == session && claim.Epoch == change.Epoch;
        switch (change.Kind)
        {
            case GroupChange.Join when change.Partitions is >= 0 and <= PartitionsMax:
                Add(new MemberRecord(channel, group, member, session, change.Partitions, change.Declined));
                break;
            case GroupChange.Leave:
                Remove((channel, group), one => one.Id == member && one.Session == session);
                break;
            case GroupChange.Claim when claim?.Session is null && GrantsClaims:
                Put(new ClaimRecord(channel, group, change.Partition, offset, session, member, claim?.Progress, claim?.Unclean ?? false));
                break;
            case GroupChange.Save when isOwner:
                Put(claim! with { Progress = change.Progress });
                break;
            case GroupChange.Release when isOwner && change.Progress is null:
                _claims.Remove((channel, group, change.Partition));
                break;
            case GroupChange.Release when isOwner:
                Put(claim! with { Session = null, Member = null, Progress = change.Progress, Unclean = false });
                LimitFreeClaims();
                break;
        }
    }

    /// <summary>Ends a session, unless it was renewed after the entry that the requester saw last.</summary>
    private void Expire(string session, long sequence)
    {
        if (_sessions.GetValueOrDefault(session)?.Sequence != sequence)
        {
            return;
        }

        _sessions.Remove(session);
        foreach (var group in _members.Keys.ToArray())
        {
            Remove(group, member => member.Session == session);
        }

        foreach (var claim in _claims.Values.Where(claim => claim.Session == session).ToArray())
        {
            Put(claim with { Session = null, Member = null, Unclean = true });
        }

        LimitFreeClaims();
    }

    private void Add(MemberRecord member)
    {
        if (!_members.TryGetValue((member.Channel, member.Group), out var members))
        {
            _members[(member.Channel, member.Group)] = members = [];
        }

        members.RemoveAll(one => one.Id == member.Id);
        members.Add(member);
        MembersVersion++;
    }

    private void Remove((string Channel, string Group) group, Predicate<MemberRecord> match)
    {
        if (_members.TryGetValue(group, out var members))
        {
            MembersVersion += members.RemoveAll(match);
        }

        if (members is [])
        {
            _members.Remove(group);
        }
    }

    private void Put(ClaimRecord claim) => _claims[(claim.Channel, claim.Group, claim.Partition)] = claim;

    private void LimitFreeClaims()
    {
        if (_claims.Count <= FreeClaimsMax)
        {
            return;
        }

        foreach (var claim in OldestFirst(_claims.Values.Where(static claim => claim.Session is null)).SkipLast(FreeClaimsMax).ToArray())
        {
            _claims.Remove((claim.Channel, claim.Group, claim.Partition));
        }
    }
}
