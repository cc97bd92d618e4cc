using Chirps.Consensus.Replication;

namespace Chirps.Consensus.State;

/// <summary>
/// The state that the voters agree on: sessions of processes, the queue of each lease, and versioned values. It never reads a clock: the leader decides that a session has expired, and ends it with
/// a command.
/// </summary>
internal sealed partial class ConsensusState : IReplicatedState<ConsensusState>
{
    private const int WritesKnown = 8;

    private readonly Dictionary<Guid, Holder> _holders = [];
    private readonly Dictionary<string, Line> _lines = [];
    private readonly Dictionary<string, Item> _values = [];
    private HashSet<string> _touched = [];
    private long _floor;
    private long _commands;

    /// <summary>Increases with each command, and is higher than every fence and version of earlier groups in this mesh.</summary>
    public long Revision => _floor + _commands;

    /// <summary>Whether fences are above those of earlier groups. Until then, none may be granted.</summary>
    public bool IsRaised => _floor > 0;

    public int Count => _lines.Count + _values.Count;

    public long Bytes { get; private set; }

    /// <summary>The keys of all values.</summary>
    public IEnumerable<string> Keys => _values.Keys;

    /// <summary>The open sessions.</summary>
    public IReadOnlyCollection<Guid> Sessions => _holders.Keys;

    /// <summary>Whether a snapshot has replaced the state, so that every item may have changed.</summary>
    public bool IsRestored { get; set; }

    public bool Has(Guid session) => _holders.ContainsKey(session);

    /// <summary>Returns the fences of the revoked leases that a session still has to release.</summary>
    public IReadOnlyList<long> RevokedOf(Guid session) => _holders.TryGetValue(session, out var holder)
        ? [.. holder.Names.Select(name => _lines[name]).Where(line => line.IsRevoked && line.Places[0].Session == session).Select(line => line.Fence)]
        : [];

    /// <summary>Returns the holder of a lease and its fence, which is 0 if the lease is free.</summary>
    public (string Node, long Fence) HolderOf(string name) => _lines.TryGetValue(name, out var line) ? (_holders[line.Places[0].Session].Node, line.Fence) : ("", 0);

    /// <summary>All leases, each with its holder and the nodes that wait for it, in order.</summary>
    public IEnumerable<(string Name, long Fence, IReadOnlyList<string> Nodes)> Leases
        => _lines.OrderBy(static pair => pair.Key, StringComparer.Ordinal).Select(pair => (pair.Key, pair.Value.Fence, (IReadOnlyList<string>)[.. pair.Value.Places.Select(place => _holders[place.Session].Node)]));

    /// <summary>Returns the status of an attempt to acquire a lease.</summary>
    public CommandResult Look(string name, Guid session, long ticket)
    {
        var index = _lines.TryGetValue(name, out var line) ? line.Places.IndexOf((session, ticket)) : -1;
        return index switch
        {
            < 0 => Result(StateCode.Ended),
            0 => Result(StateCode.Granted, line!.Fence),
            _ => Result(StateCode.Waiting, index),
        };
    }

    /// <summary>Returns a value. Its version is 0 if it does not exist.</summary>
    public (ReadOnlyMemory<byte> Value, long Version) Get(string key) => _values.TryGetValue(key, out var item) ? (item.Value, item.Version) : default;

    /// <summary>Returns the names of the leases and values that have changed since the last call.</summary>
    public IReadOnlyCollection<string> TakeTouched()
    {
        var touched = _touched;
        _touched = touched.Count == 0 ? touched : [];
        return touched;
    }

    public CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        _commands++;
        return StateCommand.Decode(command) is { } decoded ? Apply(decoded) : Result(StateCode.Malformed);
    }

    private static CommandResult Result(StateCode code, long number = 0) => new((int)code, number);

    private CommandResult Apply(StateCommand command)
    {
        switch (command)
        {
            case RaiseCommand raise:
                _floor = Math.Max(_floor, raise.Revision - _commands);
                return Result(StateCode.Done);
            case OpenCommand open:
                Open(open);
                return Result(StateCode.Done);
            case EndCommand end:
                End(end.Session);
                return Result(StateCode.Done);
            case AcquireCommand acquire:
                return Acquire(acquire);
            case ReleaseCommand release:
                Release(release);
                return Result(StateCode.Done);
            case RevokeCommand revoke:
                return Revoke(revoke);
            default:
                return Put((PutCommand)command);
        }
    }

    private void Open(OpenCommand command)
    {
        End(command.Previous);
        _holders.TryAdd(command.Session, new Holder(command.Node));
    }

    private void End(Guid session)
    {
        if (!_holders.TryGetValue(session, out var holder))
        {
            return;
        }

        foreach (var name in holder.Names.ToArray())
        {
            Leave(name, place => place.Session == session);
        }

        _holders.Remove(session);
    }

    private CommandResult Acquire(AcquireCommand command)
    {
        // A late copy of an abandoned attempt must not succeed: its process would not know that it holds the lease.
        if (!_holders.TryGetValue(command.Session, out var holder) || holder.Over.Contains(command.Attempt))
        {
            return Result(StateCode.Ended);
        }

        if (!_lines.TryGetValue(command.Name, out var line))
        {
            _lines[command.Name] = line = new Line { Fence = Revision };
            _touched.Add(command.Name);
        }

        if (!line.Places.Contains((command.Session, command.Attempt)))
        {
            line.Places.Add((command.Session, command.Attempt));
            holder.Names.Add(command.Name);
        }

        return Look(command.Name, command.Session, command.Attempt);
    }

    private void Release(ReleaseCommand command)
    {
        if (_holders.TryGetValue(command.Session, out var holder))
        {
            holder.Over.Add(command.Attempt);
            Leave(command.Name, place => place == (command.Session, command.Attempt));
        }
    }

    private void Leave(string name, Predicate<(Guid Session, long Ticket)> who)
    {
        if (!_lines.TryGetValue(name, out var line))
        {
            return;
        }

        var first = line.Places[0];
        var sessions = line.Places.FindAll(who).ConvertAll(static place => place.Session);
        line.Places.RemoveAll(who);
        foreach (var session in sessions.Where(session => !line.Places.Exists(place => place.Session == session)))
        {
            _holders[session].Names.Remove(name);
        }

        if (line.Places.Count == 0)
        {
            _lines.Remove(name);
            _touched.Add(name);
        }
        else if (line.Places[0] != first)
        {
            (line.Fence, line.IsRevoked) = (Revision, false);
            _touched.Add(name);
        }
    }

    private CommandResult Revoke(RevokeCommand command)
    {
        if (!_lines.TryGetValue(command.Name, out var line) || line.Fence != command.Fence)
        {
            return Result(StateCode.Ended);
        }

        line.IsRevoked = true;
        return Result(StateCode.Done, line.Fence);
    }

    private CommandResult Put(PutCommand command)
    {
        var present = _values.GetValueOrDefault(command.Key) ?? Item.None;
        if (present.Writes.FirstOrDefault(write => write.Id == command.Id) is { Version: > 0 } done)
        {
            return Result(StateCode.Done, done.Version);
        }

        if (command.ExpectedVersion != present.Version)
        {
            return Result(StateCode.OtherVersion, present.Version);
        }

        Set(command.Key, new Item(Revision, [(command.Id, Revision), .. present.Writes.Take(WritesKnown - 1)], command.Value.ToArray()));
        _touched.Add(command.Key);
        return Result(StateCode.Done, command.Value.IsEmpty ? 0 : Revision);
    }

    private void Set(string key, Item item)
    {
        Bytes += item.Value.Length - (_values.TryGetValue(key, out var old) ? old.Value.Length : 0);
        if (item.Value.IsEmpty)
        {
            _values.Remove(key);
        }
        else
        {
            _values[key] = item;
        }
    }

    /// <summary>An open session.</summary>
    /// <param name="Node">The node of the process.</param>
    private sealed record Holder(string Node)
    {
        /// <summary>The leases that the session holds or waits for.</summary>
        public HashSet<string> Names { get; init; } = [];

        /// <summary>The finished attempts of the session.</summary>
        public NumberSet Over { get; init; } = new();
    }

    /// <summary>The queue of a lease. The first one holds it.</summary>
    private sealed class Line
    {
        public long Fence { get; set; }

        public bool IsRevoked { get; set; }

        public List<(Guid Session, long Ticket)> Places { get; init; } = [];
    }

    /// <summary>A value with its last writes. They identify a repeated write even if others have written since.</summary>
    private sealed record Item(long Version, (Guid Id, long Version)[] Writes, ReadOnlyMemory<byte> Value)
    {
        public static Item None { get; } = new(0, [], default);
    }
}
