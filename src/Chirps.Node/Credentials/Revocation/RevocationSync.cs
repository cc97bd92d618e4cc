using System.Collections.Concurrent;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.State;

namespace Chirps.Node.Credentials;

/// <summary>
/// Spreads revocations. Each member publishes the hash of its list as a key-value, and fetches the list of a member whose hash differs. So the revocations survive
/// while one member has them. Nodes that sign also publish each revocation as a key-value, which is faster, and the only way for nodes of 0.3.0.
/// </summary>
internal sealed class RevocationSync
{
    /// <summary>Prefix of the reserved keys under which signing nodes publish revocations.</summary>
    public const string Prefix = "chirps/revoked/";

    private const string HashKey = Prefix + "hash";

    /// <summary>After this many failed fetches, a member no longer keeps this node from being ready and from signing.</summary>
    private const int FailuresMax = 2;

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _idleInterval = TimeSpan.FromSeconds(30);

    /// <summary>How long the hash of a member may take to arrive. A member without one after that has an older version.</summary>
    private static readonly TimeSpan _hashTimeout = TimeSpan.FromSeconds(5);

    private readonly MeshNode _node;
    private readonly RevocationList _list;
    private readonly Action<MemberId, IReadOnlyList<Revocation>> _apply;
    private readonly bool _isDevelopment;
    private readonly ChangeSignal _changed = new();
    private readonly ConcurrentDictionary<MemberId, Progress> _members = new();
    private IReadOnlyDictionary<string, Revocation>? _published;
    private volatile bool _hasCaughtUp;

    // The list changes a moment before the transport refuses its nodes.
    private volatile string _hashInForce;

    /// <param name="node">The node.</param>
    /// <param name="list">Its revocations.</param>
    /// <param name="apply">Verifies and applies the revocations of a member.</param>
    /// <param name="isFirst">Whether the node has neither seeds nor former members.</param>
    /// <param name="isDevelopment">Whether it has a development certificate. Such nodes expect no revocations, so they neither wait for them nor publish an empty list.</param>
    public RevocationSync(MeshNode node, RevocationList list, Action<MemberId, IReadOnlyList<Revocation>> apply, bool isFirst, bool isDevelopment)
    {
        (_node, _list, _apply, _isDevelopment) = (node, list, apply, isDevelopment);
        _hasCaughtUp = isFirst || isDevelopment;
        _hashInForce = list.Hash;
        Transfer = new RevocationTransfer(node, list);
    }

    /// <summary>Processes the messages of <see cref="Topics.Revocations"/>.</summary>
    public RevocationTransfer Transfer { get; }

    /// <summary>Whether a member may have revocations that this node lacks, and the node has not been up to date with it since its start.</summary>
    public bool IsBehind => Hashes().Any(one => !Includes(one.Member, one.Hash) && !IsSettled(one.Member));

    /// <summary>Returns whether the node has learned the revocations of the mesh that it has joined. Once true, it stays true.</summary>
    public bool HasCaughtUp()
    {
        if (!_hasCaughtUp && _node.Joined.IsCompleted)
        {
            var (view, now) = (_node.Membership, _node.WallClock.GetUtcNow());
            var awaitsHash = Hashes().Count == 0 && view.Members.Any(member => member.IsPresent && member.Id != view.Self.Id && now - view.Since(member) < _hashTimeout);
            if (!awaitsHash && !IsBehind)
            {
                _hasCaughtUp = true;
            }
        }

        return _hasCaughtUp;
    }

    /// <summary>Publishes the list soon, because a change of it is now in force.</summary>
    public void ListChanged()
    {
        _hashInForce = _list.Hash;
        _changed.Raise();
    }

    /// <summary>Fetches the lists again, because revocations that the node could not verify may now be genuine.</summary>
    public void AuthoritiesChanged()
    {
        foreach (var progress in _members.Values)
        {
            progress.Fetched = null;
        }

        ListChanged();
    }

    /// <summary>Applies the revocations in key-values until the node stops.</summary>
    public async Task WatchAsync(CancellationToken stopping)
    {
        using var feed = _node.WatchState(Prefix);
        ApplyAllKeyValues();
        while (await feed.Changes.WaitToReadAsync(stopping).ConfigureAwait(false))
        {
            // All that are waiting are applied together, because each call writes the file and replaces the credentials.
            List<StateRecord> records = [];
            while (records.Count < RevocationList.Max && feed.Changes.TryRead(out var record))
            {
                records.Add(record);
            }

            if (records.Exists(static record => record.MissedBefore))
            {
                ApplyAllKeyValues();
            }

            foreach (var changes in records.Select(static record => record.Change).Where(static change => change.Kind == StateChangeKind.Set).GroupBy(static change => change.Owner))
            {
                ApplyKeyValues(changes.Key, changes.Select(static change => (change.Key, change.Value)));
            }

            _changed.Raise();
        }
    }

    /// <summary>Publishes this node's list, and fetches those that differ, until the node stops.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        using var members = _node.WatchMembership();
        _ = _changed.FollowAsync(members.Changes, stopping);
        while (!stopping.IsCancellationRequested)
        {
            var changed = _changed.Next;
            var isSaved = _list.RetrySave();
            await PublishAsync(stopping).ConfigureAwait(false);
            if (ChooseSource() is var (member, hash))
            {
                await FetchAsync(member, hash, stopping).ConfigureAwait(false);
            }

            var isDone = HasCaughtUp() && isSaved && _members.All(static one => one.Value.DueAt is null);
            await changed.WaitAsync(isDone ? _idleInterval : _interval, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private void ApplyAllKeyValues()
    {
        foreach (var state in _node.ClusterState)
        {
            ApplyKeyValues(state.Owner, state.Entries.Where(static entry => entry.Key.StartsWith(Prefix, StringComparison.Ordinal)).Select(static entry => (entry.Key, entry.Value)));
        }
    }

    private void ApplyKeyValues(MemberId owner, IEnumerable<(string Key, ReadOnlyMemory<byte> Value)> entries)
    {
        Revocation[] revocations =
        [
            .. entries.Where(static entry => entry.Key != HashKey)
                .Take(RevocationList.Max)
                .Select(static entry => new Revocation(entry.Key[Prefix.Length..], Encoding.UTF8.GetString(entry.Value.Span))),
        ];
        if (revocations.Length > 0)
        {
            _apply(owner, revocations);
        }
    }

    private async Task PublishAsync(CancellationToken stopping)
    {
        var (entries, former) = (_list.Entries, _published);
        if (entries == former || (former is null && entries.Count == 0 && _isDevelopment))
        {
            return;
        }

        var isSigner = _node.Options.Tls.CaKeyPath.Length > 0;
        var hash = RevocationList.HashOf(entries.Values);
        Revocation[] added = isSigner ? [.. entries.Values.Except(former?.Values ?? [])] : [];
        string[] removed = isSigner && former is not null ? [.. former.Keys.Except(entries.Keys)] : [];
        await _node.Loop.RunAsync(
            (engine, now) =>
            {
                // The hash comes first: key-values arrive in order, and a new node waits for it.
                var result = engine.Set(now, HashKey, Encoding.UTF8.GetBytes(hash));
                Array.ForEach(removed, what => engine.Delete(now, Prefix + what));
                Array.ForEach(added, entry => engine.Set(now, Prefix + entry.What, Encoding.UTF8.GetBytes(entry.Statement)));
                return result;
            },
            stopping).ConfigureAwait(false);
        _published = entries;
    }

    /// <summary>Chooses a member whose list may have more; <see langword="null"/> if there is none to ask now.</summary>
    private (MemberId Member, string Hash)? ChooseSource()
    {
        var hashes = Hashes();
        foreach (var gone in _members.Keys.Except(hashes.Select(static one => one.Member)))
        {
            _members.TryRemove(gone, out _);
        }

        var now = Environment.TickCount64;
        List<(MemberId Member, string Hash)> due = [];
        foreach (var (member, hash) in hashes)
        {
            var progress = _members.GetOrAdd(member, static _ => new Progress());
            if (Includes(member, hash))
            {
                (progress.IsSettled, progress.DueAt) = (true, null);
                continue;
            }

            // After the first time, a difference is usually a new revocation that is on its way as a key-value.
            progress.DueAt ??= progress.IsSettled ? now + (long)_interval.TotalMilliseconds : now;
            if (progress.DueAt <= now)
            {
                due.Add((member, hash));
            }
        }

        return due.Count > 0 ? due[Random.Shared.Next(due.Count)] : null;
    }

    private async Task FetchAsync(MemberId member, string hash, CancellationToken stopping)
    {
        var progress = _members[member];
        var (revocations, isComplete) = await Transfer.FetchAsync(member, stopping).ConfigureAwait(false);
        _apply(member, revocations);
        progress.DueAt = Environment.TickCount64 + (long)_interval.TotalMilliseconds;
        if (!isComplete)
        {
            progress.Failures++;
            progress.IsSettled |= progress.Failures >= FailuresMax;
            return;
        }

        // Other members with the same list need not be asked. It is hashed here, because a member can claim any hash.
        var fetched = RevocationList.HashOf(revocations);
        foreach (var (other, _) in Hashes().Where(one => one.Hash == fetched))
        {
            _members.GetOrAdd(other, static _ => new Progress()).Fetched = fetched;
        }

        (progress.Fetched, progress.IsSettled) = (hash, true);
        _changed.Raise();
    }

    /// <summary>Returns the hashes of the other present members.</summary>
    private List<(MemberId Member, string Hash)> Hashes()
    {
        var view = _node.Membership;
        List<(MemberId, string)> hashes = [];
        foreach (var state in _node.ClusterState)
        {
            if (state.Find(HashKey) is { } entry && state.Owner != view.Self.Id && view.TryGet(state.Owner, out var member) && member.IsPresent)
            {
                hashes.Add((state.Owner, Encoding.UTF8.GetString(entry.Value.Span)));
            }
        }

        return hashes;
    }

    /// <summary>Returns whether this node has all revocations of a member that it can verify.</summary>
    private bool Includes(MemberId member, string hash) => hash == _hashInForce || hash == RevocationList.EmptyHash || hash == _members.GetValueOrDefault(member)?.Fetched;

    private bool IsSettled(MemberId member) => _members.GetValueOrDefault(member) is { IsSettled: true };

    /// <summary>How far this node is with the list of one member.</summary>
    private sealed class Progress
    {
        /// <summary>The hash of the last list that was fetched.</summary>
        public string? Fetched { get; set; }

        /// <summary>Whether this node has had the member's whole list once, or has stopped waiting for it.</summary>
        public bool IsSettled { get; set; }

        /// <summary>When to fetch the list, in milliseconds of <see cref="Environment.TickCount64"/>.</summary>
        public long? DueAt { get; set; }

        public int Failures { get; set; }
    }
}
