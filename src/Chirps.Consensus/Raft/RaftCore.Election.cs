using Chirps.Engine.Time;

namespace Chirps.Consensus.Raft;

/// <content>Elections.</content>
internal sealed partial class RaftCore
{
    /// <summary>By how many election timeouts a slow disk can delay the next election, so that one long stall is not followed by a longer wait.</summary>
    private const int DiskWaitMax = 10;

    /// <summary>For how many election timeouts a leader waits for a majority. An election after a shorter pause of a voter would make the outage twice as long.</summary>
    private const int SilentTimeoutsMax = 3;

    private readonly HashSet<VoterId> _preVotes = [];

    /// <summary>The votes for this replica in this term; empty unless it can still be elected. They outlast its timeout, because a slow disk delays every vote by as much.</summary>
    private readonly HashSet<VoterId> _votes = [];

    private MeshInstant _votedAt;
    private int _silentTimeouts;

    /// <summary>Starts an election now. Safe to call on a mere suspicion that the leader has failed: the pre-vote fails while a majority still hears it.</summary>
    public void Campaign(MeshInstant now)
    {
        if (Role != RaftRole.Leader)
        {
            // Also on a replica that does not vote, which would otherwise name a former leader for ever.
            (_leader, _leaderIsQuiet) = (default, false);
        }

        RearmElection(now);
        if (Role == RaftRole.Leader || !MayCampaign)
        {
            return;
        }

        Role = RaftRole.PreCandidate;
        _preVotes.Clear();
        _preVotes.Add(Self);
        if (HasQuorum(_preVotes))
        {
            BecomeCandidate(now);
            return;
        }

        foreach (var peer in Peers())
        {
            Answer(peer, new RaftMessage(MessageKind.PreVote, _term + 1) { Index = _log.Last, LogTerm = _log.LastTerm });
        }
    }

    /// <summary>
    /// Whether this replica votes, or was removed by an entry that may not be committed. If no other voter has that entry, no other voter can be elected
    /// (Ongaro's dissertation, section 4.2.2).
    /// </summary>
    private bool MayCampaign => Configuration.Contains(Self)
        || (_log.ConfigurationIndex > Commit && _log.ConfigurationAt(_log.ConfigurationIndex - 1).Contains(Self));

    private IEnumerable<VoterId> Peers() => Configuration.Voters.Where(voter => voter != Self);

    private bool HasQuorum(IReadOnlySet<VoterId> members) => Configuration.Voters.Count(members.Contains) >= Configuration.Quorum;

    private bool HasLeader(MeshInstant now) => Role == RaftRole.Leader || (!_leader.IsDefault && now < _heardAt + ElectionTime);

    /// <summary>Makes this replica the only voter, regardless of what the others have decided.</summary>
    public void TakeOver(MeshInstant now)
    {
        _log.Append(new LogEntry(_term + 1, _log.Last + 1, EntryKind.Configuration, new Configuration([Self]).Encode()));
        BecomeCandidate(now);
    }

    private TimeSpan ElectionTime => _leaderIsQuiet ? _settings.Election * QuietTimes : _settings.Election;

    private void RearmElection(MeshInstant now) => _electionAt = now + ElectionTime + _random.NextDuration(ElectionTime);

    /// <summary>Starts an election, unless the present one still waits for this replica's disk.</summary>
    private void TimeOut(MeshInstant now)
    {
        if (IsStoringVote)
        {
            RearmElection(now);
        }
        else
        {
            Campaign(now);
        }
    }

    private void ReceivePreVote(MeshInstant now, VoterId from, RaftMessage message)
    {
        // The reply would arrive together with the vote that is being stored, and start another election just as this one is won.
        var granted = message.Term > _term && !IsStoringVote && !HasLeader(now) && _log.IsUpToDate(message.LogTerm, message.Index);
        Answer(from, granted
            ? new RaftMessage(MessageKind.PreVoteReply, message.Term)
            : new RaftMessage(MessageKind.PreVoteReply, _term) { Refused = true });
    }

    private void ReceivePreVoteReply(MeshInstant now, VoterId from, RaftMessage message)
    {
        if (Role == RaftRole.PreCandidate && message.Term == _term + 1 && _preVotes.Add(from) && HasQuorum(_preVotes))
        {
            BecomeCandidate(now);
        }
    }

    /// <param name="now">The current time.</param>
    /// <param name="hint"><see cref="HandoverHint"/> if the leader asked for the election. Otherwise, voters that still hear the leader ignore the candidate.</param>
    private void BecomeCandidate(MeshInstant now, ulong hint = 0)
    {
        Role = RaftRole.Candidate;
        _term++;
        (_vote, _votedAt) = (Self, now);
        EarlierLeaderUntil = _heardAt;
        _hardChanged = true;
        _votes.Clear();
        _votes.Add(Self);
        RearmElection(now);
        foreach (var peer in Peers())
        {
            SendAfterPersist(peer, new RaftMessage(MessageKind.Vote, _term) { Index = _log.Last, LogTerm = _log.LastTerm, Hint = hint });
        }
    }

    private void ReceiveVote(MeshInstant now, VoterId from, RaftMessage message)
    {
        var isFree = _vote == from || (_vote.IsDefault && _leader.IsDefault);
        if (!isFree || !_log.IsUpToDate(message.LogTerm, message.Index))
        {
            Answer(from, new RaftMessage(MessageKind.VoteReply, _term) { Refused = true });
            return;
        }

        _hardChanged |= _vote != from;
        (_vote, _votedAt) = (from, now);
        RearmElection(now);
        SendAfterPersist(from, new RaftMessage(MessageKind.VoteReply, _term) { Hint = (ulong)(now - _heardAt).Ticks });
    }

    private void ReceiveVoteReply(MeshInstant now, VoterId from, RaftMessage message)
    {
        if (_votes.Contains(Self) && !message.Refused && _votes.Add(from))
        {
            // The reply took some time to arrive, so this instant is too late rather than too early, which is safe.
            EarlierLeaderUntil = MeshInstant.Max(EarlierLeaderUntil, now - TimeSpan.FromTicks((long)Math.Min(message.Hint, (ulong)TimeSpan.TicksPerDay)));
            LeadIfElected(now);
        }
    }

    /// <summary>The others learn of the vote only now. If their disks are as slow, they need up to two such syncs for their own: a running one, and the next.</summary>
    private void VoteStored(MeshInstant now)
    {
        var (wait, longest) = ((now - _votedAt) * 2, _settings.Election * DiskWaitMax);
        RearmElection(now + (wait < longest ? wait : longest));
        LeadIfElected(now); // a single voter gets no replies: it is elected when its own vote is stored
    }

    private void LeadIfElected(MeshInstant now)
    {
        if (HasQuorum(_votes))
        {
            BecomeLeader(now);
        }
    }

    private void BecomeLeader(MeshInstant now)
    {
        Role = RaftRole.Leader;
        _votes.Clear();
        (_leader, _isQuiet, _leaderIsQuiet, _resignsUntil) = (Self, false, false, null);
        _progress.Clear();
        foreach (var peer in Peers())
        {
            _progress[peer] = new Progress(_log.Last + 1) { IsActive = true };
        }

        (_heartbeatAt, _quorumAt) = (now + _settings.Heartbeat, now + _settings.Election);
        (_uncommittedBytes, _silentTimeouts) = (0, 0);

        // Entries of earlier terms are committed only through an entry of this term (Raft, section 5.4.2).
        _log.Append(new LogEntry(_term, _log.Last + 1, EntryKind.Empty, default));
        _firstOfTerm = _log.Last;
    }

    private void BecomeFollower(MeshInstant now, ulong term, VoterId leader)
    {
        if (term > _term)
        {
            (_term, _vote, _hardChanged) = (term, default, true);
        }

        if (Role == RaftRole.Leader)
        {
            _progress.Clear();
            _learners.Clear();
            FailReads();
            RearmElection(now);
            _heardAt = now; // until now, this replica was the leader itself
        }

        Role = RaftRole.Follower;
        _votes.Clear();
        _leader = leader;
    }

    /// <summary>Accepts the sender as the leader of this term.</summary>
    private void Follow(MeshInstant now, VoterId leader)
    {
        BecomeFollower(now, _term, leader);
        _heardAt = now;
        RearmElection(now);
    }

    /// <summary>This leader, and the other voters that have replied since its last quorum check.</summary>
    public IReadOnlySet<VoterId> ActiveVoters => Peers().Where(peer => _progress.GetValueOrDefault(peer)?.IsActive == true).Append(Self).ToHashSet();

    /// <summary>Whether no other voter has replied since a failed quorum check. The leader then sends nothing, so that voters that still hear it can elect another one.</summary>
    private bool IsUnanswered => _silentTimeouts > 0 && Configuration.Quorum > 1 && ActiveVoters.Count == 1;

    /// <summary>Steps down if a majority no longer replies, so that clients look for another leader.</summary>
    private void CheckQuorum(MeshInstant now)
    {
        // Checks are counted, not time, because a leader that was paused itself has not read the replies yet.
        var timeouts = _isQuiet ? QuietTimes : 1;
        _silentTimeouts = HasQuorum(ActiveVoters) ? 0 : _silentTimeouts + timeouts;
        if (_silentTimeouts >= SilentTimeoutsMax)
        {
            BecomeFollower(now, _term, default);
            return;
        }

        foreach (var progress in _progress.Values)
        {
            progress.IsActive = false;
        }

        _quorumAt = now + (_settings.Election * timeouts);
    }
}
