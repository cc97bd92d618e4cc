using Chirps.Consensus.Replication;

namespace Chirps.Consensus.State;

/// <summary>
/// The state that the voters agree on: sessions of processes, the queue of each lease, and versioned values. It never reads a clock: the leader decides that a session has expired, and ends it with
/// a command.
/// </summary>
internal sealed partial class ConsensusState : IReplicatedState<ConsensusState>
{
    /// <summary>About what a snapshot needs for an item besides its name and value.</summary>
    private const int ItemBytes = 40;

    private HashSet<StatePart> _changed = [];
    private long _floor;
    private long _commands;

    /// <summary>Increases with each command, and is higher than every fence and version of earlier groups in this mesh.</summary>
    public long Revision => _floor + _commands;

    /// <summary>Whether fences are above those of earlier groups. Until then, none may be granted.</summary>
    public bool IsRaised => _floor > 0;

    public int Count => _queues.Count + _values.Count;

    public long Bytes => _valueBytes + _nameCharacters + (ItemBytes * (_attempts + _values.Count));

    public Usage Usage => new(_sessions.Count, _attempts, _nameCharacters, _values.Count, _valueBytes);

    /// <summary>Whether a snapshot has replaced the state, so that every item may have changed.</summary>
    public bool IsRestored { get; set; }

    /// <summary>Returns the parts that have changed since the last call.</summary>
    public IReadOnlyCollection<StatePart> TakeChanged()
    {
        var changed = _changed;
        _changed = changed.Count == 0 ? changed : [];
        return changed;
    }

    /// <summary>Returns what a command would add to the state at most.</summary>
    public Usage GrowthOf(StateCommand command) => command switch
    {
        OpenCommand open when !Has(open.Session) && !Has(open.Previous) => new Usage(Sessions: 1),
        AcquireCommand acquire => new Usage(Leases: 1, LeaseNames: _queues.ContainsKey(acquire.Name) ? 0 : acquire.Name.Length),
        PutCommand { Value.IsEmpty: false } put => GrowthOfWrite(put),
        _ => default,
    };

    /// <returns>The result of a command of which a copy is known to be applied; otherwise <see langword="null"/>.</returns>
    public CommandResult? ResultOfRepeated(StateCommand command)
    {
        if (command is AcquireCommand acquire)
        {
            var status = StatusOf(acquire.Name, acquire.Session, acquire.Attempt);
            return (StateCode)status.Code == StateCode.Ended ? null : status;
        }

        return command is PutCommand put ? _recentWrites.Find(put.Id) : null;
    }

    public CommandResult Apply(ReadOnlyMemory<byte> command)
    {
        _commands++;
        switch (StateCommand.Decode(command))
        {
            case RaiseCommand raise:
                _floor = Math.Max(_floor, raise.Revision - _commands);
                return Result(StateCode.Done);
            case OpenCommand open:
                End(open.Previous);
                _sessions.TryAdd(open.Session, new OpenSession(open.Node));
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
            case PutCommand put:
                return Put(put);
            default:
                return Result(StateCode.Malformed);
        }
    }

    private static CommandResult Result(StateCode code, long number = 0) => new((int)code, number);
}
