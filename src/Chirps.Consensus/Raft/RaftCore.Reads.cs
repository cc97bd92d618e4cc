using Chirps.Engine.Time;

namespace Chirps.Consensus.Raft;

/// <content>
/// Linearizable reads without log entries (Ongaro's dissertation, section 6.4). A read returns what was committed when it was requested, after a majority has
/// confirmed that this replica is still the leader. Does not depend on clocks.
/// </content>
internal sealed partial class RaftCore
{
    private readonly List<(ulong Id, ulong Index)> _readsWaiting = [];
    private readonly List<(ulong Id, ulong Index)> _readsInRound = [];
    private readonly Queue<ReadOutcome> _readsDone = [];
    private ulong _round;

    /// <summary>Requests a read. Its outcome is returned by <see cref="TryTakeRead"/>.</summary>
    /// <param name="id">Chosen by the caller, and returned with the outcome.</param>
    /// <returns>Whether the read was accepted. If not, this replica is not the leader, has not committed an entry of its term yet, or has too many pending reads.</returns>
    public bool TryRead(ulong id)
    {
        if (Role != RaftRole.Leader || Commit < _firstOfTerm || _readsWaiting.Count + _readsInRound.Count >= _settings.Reads)
        {
            return false;
        }

        _readsWaiting.Add((id, Commit));
        return true;
    }

    /// <summary>Returns the next completed read.</summary>
    public bool TryTakeRead(out ReadOutcome outcome) => _readsDone.TryDequeue(out outcome);

    /// <summary>Starts one confirmation round for all waiting reads, unless a round is in progress.</summary>
    private void StartReadRound(MeshInstant now)
    {
        if (_readsWaiting.Count == 0 || _readsInRound.Count > 0)
        {
            return;
        }

        _readsInRound.AddRange(_readsWaiting);
        _readsWaiting.Clear();
        _round++;
        SendHeartbeats(now);
        ConfirmReads();
    }

    private void ConfirmReads()
    {
        if (_readsInRound.Count == 0 || Configuration.Voters.Count(IsConfirming) < Configuration.Quorum)
        {
            return;
        }

        foreach (var (id, index) in _readsInRound)
        {
            _readsDone.Enqueue(new ReadOutcome(id, index, IsConfirmed: true));
        }

        _readsInRound.Clear();
    }

    private bool IsConfirming(VoterId voter) => voter == Self || (_progress.TryGetValue(voter, out var progress) && progress.Round >= _round);

    private void FailReads()
    {
        foreach (var (id, index) in _readsInRound.Concat(_readsWaiting))
        {
            _readsDone.Enqueue(new ReadOutcome(id, index, IsConfirmed: false));
        }

        _readsInRound.Clear();
        _readsWaiting.Clear();
    }
}
