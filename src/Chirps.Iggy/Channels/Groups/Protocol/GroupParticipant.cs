namespace Chirps.Channels.Groups.Protocol;

/// <summary>
/// Decides what one process writes to the group log, and which partitions its members may work on. Does no I/O. Times are monotonic milliseconds. Not thread-safe.
/// </summary>
/// <remarks>
/// An owner works for three quarters of the timeout after it <em>sent</em> a settled entry. Others end its session a whole timeout after they <em>read</em> that entry, and only if no
/// later one came first. So the owner stops before another one starts, without a common clock. Each entry is derived from the difference between the state and the wishes of the members, so a
/// lost entry needs no special handling.
/// An entry is settled when the store has confirmed its append, and it was read back. Reading alone is not enough: a database shows entries that its next primary does not have.
/// For the same reason, a snapshot is of the state at a settled entry. New readers believe it, and would disagree with the others if it came from lost entries.
/// </remarks>
/// <param name="timeout">After how long without an entry others may end the session.</param>
/// <param name="newSession">Returns an id that was never used.</param>
internal sealed class GroupParticipant(long timeout, Func<string> newSession)
{
    /// <summary>A snapshot is written after this many entries, which limits what a new member reads.</summary>
    public const ulong SnapshotEntries = 1024;

    /// <summary>The same limit in bytes, without those of snapshots.</summary>
    private const long SnapshotBytes = 4 * 1024 * 1024;

    /// <summary>An entry takes no further progress once it has this many bytes of it, so that it still renews the session in time.</summary>
    private const int ProgressBytesMax = 512 * 1024;

    private const int UnconfirmedMax = 8;

    private readonly List<LocalMember> _members = [];
    private readonly Queue<SentEntry> _unconfirmed = new();
    private readonly Queue<(long Sequence, GroupChange Change)> _unsettledClaims = new();
    private readonly Dictionary<string, long> _heardAt = new(StringComparer.Ordinal);
    private string _session = newSession();
    private long _sequence;
    private long? _idleUnknownSince;
    private long _settledSequence;
    private long _failoverSequence; // of the last entry that was sent before the last failover
    private bool _isLoaded;
    private bool _isOpen;
    private long _renewAt = long.MinValue;
    private long _confirmedAt;
    private long _listeningSince;
    private long _longestTimeout; // of the sessions in the last state that was known, whose owners a reset must outwait
    private long _assignedVersion = -1;
    private ulong? _snapshotAt; // where this session last wrote a snapshot
    private long _bytesSinceSnapshot;
    private GroupSnapshot? _dueSnapshot;

    /// <summary>The state; <see langword="null"/> while it is unknown.</summary>
    public GroupState? State { get; private set; }

    /// <summary>Work may start only before this time.</summary>
    public long FreshUntil { get; private set; } = long.MinValue;

    /// <summary>Increases whenever the members, their grants or their assignments change.</summary>
    public long Version { get; private set; }

    /// <summary>The timeout of the current session.</summary>
    public long Timeout { get; private set; } = timeout;

    /// <summary>The timeout of the next session. Others keep that of a session's first entry, so if it differs, all partitions are released and a new session begins.</summary>
    public long NextTimeout { get; set; } = timeout;

    /// <summary>Returns whether a session is that of a process which this one has replaced. A longer timeout of such a session does not apply.</summary>
    public Func<string, bool> IsOfFormerProcess { get; init; } = static _ => false;

    /// <summary>Returns whether the process of a session is running, but can neither renew it nor end its handlers. It then has the longest timeout.</summary>
    public Func<string, bool> IsBlocked { get; init; } = static _ => false;

    /// <summary>The id of the current session.</summary>
    public string Session => _session;

    public IReadOnlyList<LocalMember> Members => _members;

    /// <summary>When <see cref="TakeEntry"/> must be called at the latest.</summary>
    public long NextDeadline { get; private set; } = long.MaxValue;

    private long RenewInterval => Timeout / 4;

    public void Add(LocalMember member)
    {
        _members.Add(member);
        _assignedVersion = -1;
    }

    /// <summary>Starts with a state that was read from the log.</summary>
    /// <param name="now">The time.</param>
    /// <param name="state">The state; <see langword="null"/> if the log no longer contains it, so that it must be reset.</param>
    public void Load(long now, GroupState? state)
    {
        Unload();
        (State, _isLoaded) = (state, true);
        foreach (var session in state?.Sessions.Keys ?? [])
        {
            _heardAt[session] = now;
        }
    }

    /// <summary>Forgets the state and loses all partitions, because the log has a gap or was replaced.</summary>
    public void Unload()
    {
        _longestTimeout = State?.Sessions.Values.Select(static session => session.Timeout).DefaultIfEmpty().Max() ?? _longestTimeout;
        AbandonSession();
        (State, _isLoaded, _assignedVersion) = (null, false, -1);
        _heardAt.Clear();
    }

    /// <summary>Ends the session if it has no member, or only leaving ones that cannot write their leave. The others remove these with the session.</summary>
    public bool TryEnd(long now)
    {
        if (!_members.TrueForAll(member => member.IsLeaving && now >= FreshUntil && member.Grants.Values.All(static grant => grant.IsReleased)))
        {
            return false;
        }

        // A late confirmation must not renew the ended session, or a stopping member would wait forever.
        Unload();
        return true;
    }

    /// <summary>Applies the next message of the log.</summary>
    /// <param name="now">The time.</param>
    /// <param name="offset">Its offset.</param>
    /// <param name="entry">Its content; <see langword="null"/> if it is not an entry.</param>
    /// <param name="bytes">Its size.</param>
    public void Apply(long now, ulong offset, GroupEntry? entry, int bytes)
    {
        if (entry is { Reset: true })
        {
            Load(now, new GroupState());
        }

        if (State is not { } state)
        {
            return;
        }

        _bytesSinceSnapshot = entry?.Snapshot is null ? _bytesSinceSnapshot + bytes : 0;
        if (state.Apply(offset, entry))
        {
            _heardAt[entry!.Session] = now;
            if (entry.Session == _session)
            {
                ReadBack(now, entry, state);
            }
        }

        if (_isOpen && !state.Sessions.ContainsKey(_session))
        {
            AbandonSession();
        }
    }

    /// <summary>Records that the store has confirmed the append of an entry.</summary>
    public void Acknowledge(GroupEntry entry)
    {
        if (entry.Session == _session && Unconfirmed(entry) is { } sent)
        {
            sent.IsAcknowledged = true;
            Settle(sent);
        }
    }

    /// <summary>Makes the next entry due at once, because the last one may have been lost with a connection. It has no snapshot, because the server may be another one.</summary>
    public void RenewNow() => (_renewAt, _dueSnapshot) = (long.MinValue, null);

    /// <summary>
    /// Reports that another server has taken over. Handlers may have committed their work on the former one only. So each partition is released with the progress that the new server has,
    /// which was written after the work that it covers.
    /// </summary>
    public void FailOver()
    {
        _failoverSequence = _sequence;
        foreach (var grant in _members.SelectMany(static member => member.Grants.Values))
        {
            (grant.IsDoubted, grant.IsRevoked) = (true, true);
        }

        Version++;
    }

    /// <summary>Updates the members, and returns the entry to append now, if any. Call it after every change of a member or a grant, and after messages were applied.</summary>
    public GroupEntry? TakeEntry(long now)
    {
        NextDeadline = long.MaxValue;
        Reconcile(now);
        if (!_isLoaded)
        {
            return null;
        }

        NextDeadline = _renewAt;
        if (_unconfirmed.Count > 0 && now < _renewAt)
        {
            return null;
        }

        if (State is not { } state)
        {
            return Send(now, []) with { Reset = true, Timeout = Math.Max(Timeout, _longestTimeout) };
        }

        var room = ProgressBytesMax;
        List<GroupChange> changes = [.. Expirations(now, state), .. _members.SelectMany(member => ChangesOf(member, state)).Where(change => Fits(change.Progress))];
        var unsaved = _members.SelectMany(static member => member.Grants.Values)
            .Where(static grant => grant is { IsLost: false, IsDoubted: false, IsReleased: false } && grant.Version > grant.SavedVersion).ToArray();
        NextDeadline = unsaved.Select(static grant => grant.SaveAt).Append(NextDeadline).Min();
        var snapshot = _dueSnapshot;
        if (changes.Count == 0 && snapshot is null && now < NextDeadline)
        {
            return null;
        }

        unsaved = [.. unsaved.OrderBy(static grant => grant.SaveAt).Where(grant => Fits(grant.Progress))];
        changes.AddRange(unsaved.Select(static grant => ChangeOf(GroupChange.Save, grant)));
        if (snapshot is not null)
        {
            (_snapshotAt, _bytesSinceSnapshot, _dueSnapshot) = (snapshot.Next, 0, null);
        }

        return Send(now, unsaved) with
        {
            Timeout = _isOpen ? 0 : Timeout,
            Start = state.Start,
            Snapshot = snapshot,
            Changes = changes.Count > 0 ? [.. changes] : null,
        };

        bool Fits(string? progress)
        {
            var fits = room > 0 || progress is null;
            room -= fits ? progress?.Length ?? 0 : 0;
            return fits;
        }
    }

    private static GroupChange ChangeOf(string kind, LocalMember member) => new(kind) { Channel = member.Channel, Group = member.Group, Member = member.Id };

    private static GroupChange ChangeOf(string kind, Grant grant)
        => new(kind) { Channel = grant.Claim.Channel, Group = grant.Claim.Group, Member = grant.Claim.Member, Partition = grant.Claim.Partition, Epoch = grant.Claim.Epoch, Progress = grant.Progress };

    private bool IsAssigned(LocalMember member, int partition) => Timeout == NextTimeout && member.WantsPartitions && member.Assignment.ElementAtOrDefault(partition) == member.Id;

    private GroupEntry Send(long now, Grant[] unsaved)
    {
        if (_unconfirmed.Count == UnconfirmedMax)
        {
            _unconfirmed.Dequeue();
        }

        _unconfirmed.Enqueue(new SentEntry(++_sequence, now, [.. unsaved.Select(static grant => (grant, grant.Version))]));

        // If the entry is lost, the next renewal saves them.
        Array.ForEach(unsaved, static grant => grant.SaveAt = long.MaxValue);
        NextDeadline = _renewAt = now + RenewInterval;
        return new GroupEntry(_session, _sequence);
    }

    private SentEntry? Unconfirmed(GroupEntry entry) => _unconfirmed.FirstOrDefault(sent => sent.Sequence == entry.Sequence);

    private void ReadBack(long now, GroupEntry entry, GroupState state)
    {
        // While this process could not use the log, others probably could not either. Their silence in that time does not count.
        if (!IsListening(now))
        {
            _listeningSince = now;
        }

        (_isOpen, _confirmedAt) = (true, now);
        foreach (var change in entry.Changes?.Where(static change => change.Kind == GroupChange.Claim) ?? [])
        {
            _unsettledClaims.Enqueue((entry.Sequence, change));
        }

        if (Unconfirmed(entry) is { } sent)
        {
            (sent.IsReadBack, sent.Snapshot) = (true, NeedsSnapshot(state) ? state.ToSnapshot() : null);
            Settle(sent);
        }
    }

    /// <summary>A settled entry also settles the claims before it, because a store loses only the end of a log.</summary>
    private void Settle(SentEntry sent)
    {
        if (!sent.IsAcknowledged || !sent.IsReadBack)
        {
            return;
        }

        while (_unconfirmed.TryPeek(out var oldest) && oldest.Sequence <= sent.Sequence)
        {
            _unconfirmed.Dequeue();
        }

        (FreshUntil, _settledSequence, _dueSnapshot) = (sent.At + Timeout - RenewInterval, sent.Sequence, sent.Snapshot);
        foreach (var (grant, version) in sent.Saved)
        {
            grant.SavedVersion = version;
        }

        while (_unsettledClaims.TryPeek(out var unsettled) && unsettled.Sequence <= sent.Sequence)
        {
            var change = _unsettledClaims.Dequeue().Change;
            var claim = State?.ClaimOf(change.Channel!, change.Group!, change.Partition);
            if (claim?.Session == _session && _members.Find(member => member.Id == claim.Member) is { } owner)
            {
                owner.Grants.TryAdd(claim.Partition, new Grant(claim));
                Version++;
            }
        }
    }

    private bool IsListening(long now) => _isOpen && now - _confirmedAt <= Timeout / 2;

    private void AbandonSession()
    {
        (_session, _isOpen, _snapshotAt, _dueSnapshot) = (newSession(), false, null, null);
        _sequence = _settledSequence = _failoverSequence = 0;
        Timeout = NextTimeout;
        (FreshUntil, _renewAt) = (long.MinValue, long.MinValue);
        _unconfirmed.Clear();
        _unsettledClaims.Clear();
        foreach (var grant in _members.SelectMany(static member => member.Grants.Values))
        {
            (grant.IsLost, grant.IsRevoked) = (true, true);
        }

        Version++;
    }

    /// <summary>Revokes the partitions that others should own, and forgets released grants and members that have left.</summary>
    private void Reconcile(long now)
    {
        if (State is { } state && state.MembersVersion != _assignedVersion)
        {
            (_assignedVersion, _idleUnknownSince) = (state.MembersVersion, now);
            _members.ForEach(member => member.Assignment = GroupAssignment.Of(state.MembersOf(member.Channel, member.Group)));
            Version++;
        }

        FindIdle();

        foreach (var member in _members)
        {
            Admit(member);
            foreach (var (partition, _) in member.Declined.Where(declined => declined.Value <= now).ToArray())
            {
                member.Declined.Remove(partition);
            }

            foreach (var (partition, grant) in member.Grants.ToArray())
            {
                grant.IsAssigned = IsAssigned(member, partition);
                if (!grant.IsRevoked && !grant.IsAssigned)
                {
                    grant.IsRevoked = true;
                    Version++;
                }

                if (grant.IsReleased && !IsOwned(grant))
                {
                    member.Grants.Remove(partition);
                    Version++;
                }
            }
        }

        if (Timeout != NextTimeout && _members.TrueForAll(static member => member.Grants.Count == 0))
        {
            AbandonSession();
        }

        // An entry that is still on its way could make the member join or claim again.
        Version += _members.RemoveAll(member => member is { IsLeaving: true, Grants.Count: 0 } && _unconfirmed.Count == 0 && JoinedAs(member) is null);
    }

    /// <summary>Asks before the join, and again after it, because another member may have joined just before. The state is current once the session is open, unless a reset has emptied it.</summary>
    private void Admit(LocalMember member)
    {
        if (member is not { MayJoin: { } mayJoin, Partitions: > 0 } || !_isOpen || State is not { GrantsClaims: true } state)
        {
            return;
        }

        var first = state.MembersOf(member.Channel, member.Group) is [var oldest, ..] ? oldest.Id : member.Id;
        var owners = Enumerable.Range(0, member.Partitions).Select(partition => state.ClaimOf(member.Channel, member.Group, partition)?.Member).OfType<string>();
        member.IsKeptOut = first != member.Id && !owners.Append(first).Any(mayJoin);
        if (!member.IsKeptOut && JoinedAs(member) is not null)
        {
            member.MayJoin = null;
        }
    }

    /// <summary>Waits until every session has written since the members have changed. The members of an ended process stay until its session expires.</summary>
    private void FindIdle()
    {
        if (_idleUnknownSince is null || State is not { } state || state.Sessions.Keys.Any(session => _heardAt.GetValueOrDefault(session) <= _idleUnknownSince))
        {
            return;
        }

        foreach (var member in _members)
        {
            var members = state.MembersOf(member.Channel, member.Group);
            var areTooMany = members.Count > member.Assignment.Length && !members.Any(static one => GroupMemberId.IsHold(one.Id));
            member.Idle = areTooMany ? [.. members.Select(static one => one.Id).Except(member.Assignment).Order(StringComparer.Ordinal)] : [];
        }

        _idleUnknownSince = null;
        Version++;
    }

    private bool IsOwned(Grant grant)
        => !grant.IsLost && State?.ClaimOf(grant.Claim.Channel, grant.Claim.Group, grant.Claim.Partition) is { } claim && claim.Session == _session && claim.Epoch == grant.Claim.Epoch;

    private MemberRecord? JoinedAs(LocalMember member) => State?.MembersOf(member.Channel, member.Group).FirstOrDefault(one => one.Id == member.Id && one.Session == _session);

    private IEnumerable<GroupChange> ChangesOf(LocalMember member, GroupState state)
    {
        var joined = JoinedAs(member);
        var isCurrent = joined?.Partitions == member.Partitions && member.Declined.Keys.SequenceEqual(joined.Declined ?? []);
        if (member.WantsPartitions && !isCurrent)
        {
            yield return ChangeOf(GroupChange.Join, member) with { Partitions = member.Partitions, Declined = member.Declined.Count > 0 ? [.. member.Declined.Keys] : null };
        }
        else if (!member.WantsPartitions && joined is not null)
        {
            yield return ChangeOf(GroupChange.Leave, member);
        }

        foreach (var grant in member.Grants.Values.Where(static grant => grant.IsReleased))
        {
            if (!grant.IsDoubted)
            {
                yield return ChangeOf(GroupChange.Release, grant);
            }
            else if (_settledSequence > _failoverSequence)
            {
                // The state is now known to be that of the new server.
                yield return ChangeOf(GroupChange.Release, grant) with { Progress = state.ClaimOf(member.Channel, member.Group, grant.Claim.Partition)?.Progress };
            }
        }

        for (var partition = 0; isCurrent && state.GrantsClaims && partition < member.Assignment.Length; partition++)
        {
            if (IsAssigned(member, partition) && !member.Grants.ContainsKey(partition) && state.ClaimOf(member.Channel, member.Group, partition)?.Session is null)
            {
                yield return ChangeOf(GroupChange.Claim, member) with { Partition = partition };
            }
        }
    }

    /// <summary>Returns the changes that end silent sessions, and moves <see cref="NextDeadline"/> to the time of the next one.</summary>
    private List<GroupChange> Expirations(long now, GroupState state)
    {
        foreach (var ended in _heardAt.Keys.Where(session => !state.Sessions.ContainsKey(session)).ToArray())
        {
            _heardAt.Remove(ended);
        }

        var changes = new List<GroupChange>();
        foreach (var session in state.Sessions.Values.Where(session => session.Id != _session && IsListening(now)))
        {
            var silence = session.Timeout > Timeout && IsOfFormerProcess(session.Id) ? Timeout : session.Timeout;
            var silentSince = Math.Max(_heardAt.GetValueOrDefault(session.Id), _listeningSince);
            var due = silentSince + silence;
            if (now >= due && now < silentSince + ClaimTimeouts.Max && IsBlocked(session.Id))
            {
                due = now + RenewInterval;
            }

            if (now >= due)
            {
                changes.Add(new GroupChange(GroupChange.Expire) { Session = session.Id, Sequence = session.Sequence });
            }
            else
            {
                NextDeadline = Math.Min(NextDeadline, due);
            }
        }

        return changes;
    }

    /// <summary>Each session writes one when it is open, because retention may soon remove the last one. Later ones are written by the session with the lowest id.</summary>
    private bool NeedsSnapshot(GroupState state)
    {
        if (_snapshotAt is not { } written)
        {
            return true;
        }

        var isLong = state.Next - Math.Max(written, state.Start ?? 0) >= SnapshotEntries || _bytesSinceSnapshot >= SnapshotBytes;
        return isLong && state.Sessions.Keys.First() == _session;
    }

    /// <summary>An entry that is not settled yet, with the versions of the progress that it saves.</summary>
    private sealed record SentEntry(long Sequence, long At, (Grant Grant, long Version)[] Saved)
    {
        public bool IsAcknowledged { get; set; }

        public bool IsReadBack { get; set; }

        /// <summary>The state after this entry, if a snapshot was needed then.</summary>
        public GroupSnapshot? Snapshot { get; set; }
    }
}
