using Chirps.Engine.Time;

namespace Chirps.Consensus.Raft;

/// <summary>The role of a replica.</summary>
public enum RaftRole : byte
{
    /// <summary>Follows a leader, or waits for one.</summary>
    Follower,

    /// <summary>Asks whether it would win an election (pre-vote).</summary>
    PreCandidate,

    /// <summary>Asks for votes.</summary>
    Candidate,

    /// <summary>Decides the order of commands.</summary>
    Leader,
}

/// <summary>
/// A replica of one group. Implements Raft (Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014) with pre-vote, quorum checks,
/// pipelining, reads without log entries, and changes of one voter at a time (Ongaro's dissertation, 2014).
/// </summary>
/// <remarks>
/// A pure state machine without I/O. Order of use: pass any inputs, call <see cref="Flush"/>, then take the messages, the persist request, the restored snapshot,
/// the committed entries and the reads. Store the requests in order and pass each one to <see cref="Persisted"/>. Call <see cref="Advance"/> at <see cref="NextDeadline"/>.
/// A leader writes to its disk in parallel to its Appends, and counts its own copy when it is stored (dissertation, section 10.2.1). Not thread-safe.
/// </remarks>
internal sealed partial class RaftCore
{
    /// <summary>The factor by which a quiet leader extends its heartbeat interval, and its followers their election timeout.</summary>
    private const int QuietTimes = 5;

    private const ulong QuietHint = 1;

    private const ulong HandoverHint = 1;

    private readonly RaftSettings _settings;
    private readonly RaftLog _log;
    private readonly SeededRandom _random;
    private readonly Queue<Outbound> _messages = [];
    private readonly List<Outbound> _afterPersist = [];
    private ulong _term;
    private VoterId _vote;
    private VoterId _leader;
    private MeshInstant _heardAt;
    private bool _isQuiet;
    private bool _leaderIsQuiet;
    private MeshInstant _electionAt;
    private MeshInstant _heartbeatAt;
    private MeshInstant _quorumAt;
    private ulong _persistFrom;
    private ulong _handedOut;
    private SnapshotPoint? _persistSnapshot;
    private bool _keepsEntries;
    private SnapshotPoint? _restore;
    private bool _hardChanged;
    private int _hardPending;

    /// <summary>Creates a follower from the stored state.</summary>
    /// <param name="self">This replica.</param>
    /// <param name="settings">Timeouts and limits.</param>
    /// <param name="hard">The stored term and vote.</param>
    /// <param name="log">The stored log.</param>
    /// <param name="random">Randomizes the election timeouts.</param>
    /// <param name="now">The current instant.</param>
    public RaftCore(VoterId self, RaftSettings settings, HardState hard, RaftLog log, SeededRandom random, MeshInstant now)
    {
        Self = self;
        _settings = settings;
        _log = log;
        _random = random;
        (_term, _vote) = hard;
        Commit = _handedOut = log.Snapshot.Index;
        _persistFrom = log.Last + 1;
        _heardAt = now; // unknown, but the previous process cannot have heard a leader later than this
        RearmElection(now);
    }

    public VoterId Self { get; }

    public RaftRole Role { get; private set; }

    public ulong Term => _term;

    /// <summary>The leader of this term, if known; otherwise the default value.</summary>
    public VoterId Leader => _leader;

    /// <summary>The index of the last committed entry.</summary>
    public ulong Commit { get; private set; }

    /// <summary>The last index of the log.</summary>
    public ulong Last => _log.Last;

    /// <summary>The latest snapshot.</summary>
    public SnapshotPoint Snapshot => _log.Snapshot;

    /// <summary>The current voters.</summary>
    public Configuration Configuration => _log.Configuration;

    /// <summary>The voters as of the last committed entry. Until a restarted replica has learned what is committed, the current voters.</summary>
    public Configuration CommittedConfiguration => Commit > _log.Snapshot.Index ? _log.ConfigurationAt(Commit) : Configuration;

    /// <summary>Whether this replica leads and knows every committed entry. It does once an entry of the current term is committed (Raft paper, section 8).</summary>
    public bool IsReady => Role == RaftRole.Leader && Commit >= _firstOfTerm;

    /// <summary>Whether this replica <see cref="IsReady"/>, and no change of the voters is in progress.</summary>
    public bool IsSettled => IsReady && _log.ConfigurationIndex <= Commit;

    /// <summary>An upper bound: no earlier leader was confirmed by a majority after this instant. Valid while this replica leads.</summary>
    /// <remarks>
    /// The majority that confirmed an earlier leader and the majority that elected this one have at least one voter in common, and each vote reports how long ago the voter last heard a leader.
    /// </remarks>
    public MeshInstant EarlierLeaderUntil { get; private set; }

    /// <summary>Whether this leader is idle. It then sends fewer heartbeats, and followers wait longer before an election. Set by the owner.</summary>
    public bool IsQuiet
    {
        get => _isQuiet;
        set
        {
            // When a quiet leader has work again, it sends a heartbeat immediately.
            if (_isQuiet && !value)
            {
                _heartbeatAt = default;
            }

            _isQuiet = value;
        }
    }

    /// <summary>Returns the term of an entry, if it is still in the log.</summary>
    public ulong? TermAt(ulong index) => _log.Term(index);

    /// <summary>Returns the entries that the snapshot does not contain.</summary>
    public LogEntry[] EntriesAfterSnapshot() => _log.Slice(_log.Snapshot.Index + 1, _log.Last, int.MaxValue);

    /// <summary>When <see cref="Advance"/> is due.</summary>
    public MeshInstant NextDeadline => Role == RaftRole.Leader ? MeshInstant.Min(_heartbeatAt, _quorumAt) : _electionAt;

    /// <summary>Whether the term or the vote has changed, and is not on disk yet.</summary>
    private bool IsStoringVote => _hardChanged || _hardPending > 0;

    /// <summary>Handles the timeouts that are due.</summary>
    public void Advance(MeshInstant now)
    {
        if (Role != RaftRole.Leader)
        {
            if (now >= _electionAt)
            {
                TimeOut(now);
            }

            return;
        }

        if (now >= _resignsUntil)
        {
            _resignsUntil = null;
        }

        // Before the check, so that a leader that was paused gets replies.
        if (now >= _heartbeatAt && IsUnanswered)
        {
            _heartbeatAt = now + _settings.Heartbeat;
        }
        else if (now >= _heartbeatAt)
        {
            SendHeartbeats(now);
            RetrySnapshots(now);
        }

        if (now >= _quorumAt)
        {
            CheckQuorum(now);
        }
    }

    /// <summary>Handles a message from another replica. Late, repeated and reordered messages are safe.</summary>
    public void Receive(MeshInstant now, VoterId from, RaftMessage message)
    {
        if (message.Kind is MessageKind.PreVote)
        {
            ReceivePreVote(now, from, message);
            return;
        }

        if (message.Kind is MessageKind.PreVoteReply && !message.Refused)
        {
            ReceivePreVoteReply(now, from, message);
            return;
        }

        if (message.Term > _term)
        {
            if (message.Kind == MessageKind.Vote && message.Hint != HandoverHint && HasLeader(now))
            {
                return; // a removed or isolated voter must not disrupt a working group (dissertation, section 4.2.3)
            }

            BecomeFollower(now, message.Term, default);
        }

        if (message.Term < _term)
        {
            AnswerOld(from, message);
            return;
        }

        switch (message.Kind)
        {
            case MessageKind.Vote:
                ReceiveVote(now, from, message);
                break;
            case MessageKind.VoteReply:
                ReceiveVoteReply(now, from, message);
                break;
            case MessageKind.Append or MessageKind.Heartbeat or MessageKind.Snapshot when Role == RaftRole.Leader:
                break; // a term has only one leader, so this message is wrong
            case MessageKind.Append:
                _leaderIsQuiet = message.Hint == QuietHint;
                Follow(now, from);
                ReceiveAppend(from, message);
                break;
            case MessageKind.Heartbeat:
                _leaderIsQuiet = message.Hint == QuietHint;
                Follow(now, from);
                ReceiveHeartbeat(from, message);
                break;
            case MessageKind.Snapshot:
                Follow(now, from);
                ReceiveSnapshot(from, message);
                break;
            case MessageKind.TakeOver when Role == RaftRole.Follower && MayCampaign:
                BecomeCandidate(now, HandoverHint);
                break;
            case MessageKind.AppendReply when Role == RaftRole.Leader:
                ReceiveAppendReply(now, from, message);
                RecordLearnerReply(now, from);
                break;
            case MessageKind.HeartbeatReply when Role == RaftRole.Leader:
                ReceiveHeartbeatReply(from, message);
                RecordLearnerReply(now, from);
                break;
            default:
                break;
        }
    }

    /// <summary>Records that a request is on disk. The caller also sends the messages of the request.</summary>
    public void Persisted(MeshInstant now, PersistRequest request)
    {
        _hardPending -= request.Hard is null ? 0 : 1;
        if (!_vote.IsDefault && request.Hard == new HardState(_term, _vote))
        {
            VoteStored(now);
        }

        if (request.Entries.Count > 0)
        {
            var last = request.Entries[^1];
            _log.Persisted(last.Index, last.Term);
            if (Role == RaftRole.Leader)
            {
                AdvanceCommit(now);
            }
        }
    }

    /// <summary>Records that the state up to an applied index is stored as a snapshot, and removes earlier entries from the log.</summary>
    /// <param name="index">The last index in the snapshot.</param>
    /// <param name="kept">The number of entries to keep before it, for followers that are slightly behind.</param>
    /// <returns>Whether the snapshot is newer than the previous one.</returns>
    public bool Compact(ulong index, int kept)
    {
        if (index <= _log.Snapshot.Index || index > _handedOut)
        {
            return false;
        }

        _log.Compact(index, kept);
        _keepsEntries |= _persistSnapshot is null;
        _persistSnapshot = _log.Snapshot;
        return true;
    }

    /// <summary>Creates the Appends and read confirmations for all inputs since the last call. Call it once after a batch of inputs.</summary>
    public void Flush(MeshInstant now)
    {
        if (Role == RaftRole.Leader && !IsUnanswered)
        {
            SendAppends(now);
            StartReadRound(now);
            HandOver();
        }
    }

    /// <summary>Returns the next message to send.</summary>
    public bool TryTakeMessage(out Outbound message) => _messages.TryDequeue(out message);

    /// <summary>Returns the next data to store; <see langword="null"/> if there is none.</summary>
    public PersistRequest? TakePersist()
    {
        if (!_hardChanged && _persistSnapshot is null && _persistFrom > _log.Last && _afterPersist.Count == 0)
        {
            return null;
        }

        var request = new PersistRequest
        {
            Hard = _hardChanged ? new HardState(_term, _vote) : null,
            Snapshot = _persistSnapshot,
            KeepsEntries = _keepsEntries,
            Entries = _persistFrom > _log.Last ? [] : _log.Slice(_persistFrom, _log.Last, int.MaxValue),
            MessagesAfterPersist = _afterPersist.Count == 0 ? [] : [.. _afterPersist],
        };
        _hardPending += _hardChanged ? 1 : 0;
        (_hardChanged, _persistSnapshot, _keepsEntries, _persistFrom) = (false, null, false, _log.Last + 1);
        _afterPersist.Clear();
        return request;
    }

    /// <summary>Returns a received snapshot that replaces the applied state. Call it before <see cref="TakeCommitted"/>.</summary>
    public bool TryTakeRestore(out SnapshotPoint point)
    {
        point = _restore ?? SnapshotPoint.Empty;
        var has = _restore is not null;
        _restore = null;
        return has;
    }

    /// <summary>Returns the committed entries to apply, in order. Each entry is returned once.</summary>
    public IReadOnlyList<LogEntry> TakeCommitted()
    {
        if (_handedOut >= Commit)
        {
            return [];
        }

        var entries = _log.Slice(_handedOut + 1, Commit, int.MaxValue);
        _handedOut = Commit;
        return entries;
    }

    /// <summary>Sends a message that does not depend on unsaved entries. It waits for the disk only if the term or the vote has changed.</summary>
    private void Answer(VoterId to, RaftMessage message)
    {
        if (IsStoringVote)
        {
            _afterPersist.Add(new Outbound(to, message));
        }
        else
        {
            _messages.Enqueue(new Outbound(to, message));
        }
    }

    /// <summary>Sends a message after everything up to now is on disk.</summary>
    private void SendAfterPersist(VoterId to, RaftMessage message) => _afterPersist.Add(new Outbound(to, message));

    private void AnswerOld(VoterId from, RaftMessage message)
    {
        switch (message.Kind)
        {
            case MessageKind.Vote:
                Answer(from, new RaftMessage(MessageKind.VoteReply, _term) { Refused = true });
                break;
            case MessageKind.Append or MessageKind.Heartbeat or MessageKind.Snapshot:
                // Tells a former leader that was isolated about the new term.
                Answer(from, new RaftMessage(MessageKind.HeartbeatReply, _term));
                break;
            default:
                break;
        }
    }
}
