using Chirps.Engine.Time;

namespace Chirps.Consensus.Raft;

/// <content>The work of a leader: proposals, Appends, heartbeats and commits.</content>
internal sealed partial class RaftCore
{
    // Looked up by key, or iterated in the order of the voters and learners, so the order of the dictionary has no effect.
    private readonly Dictionary<VoterId, Progress> _progress = [];
    private ulong _firstOfTerm;
    private long _uncommittedBytes;
    private MeshInstant? _resignsUntil;
    private VoterId _successor;

    /// <summary>Appends a command to the log. The command is committed when an entry with this index and the same term is applied.</summary>
    /// <param name="command">The command. Must not be modified afterwards.</param>
    /// <param name="index">The index of the entry.</param>
    /// <returns>Whether the command was appended. If not, this replica is not the leader or has too many uncommitted bytes.</returns>
    public bool TryPropose(ReadOnlyMemory<byte> command, out ulong index)
    {
        index = 0;
        if (Role != RaftRole.Leader || IsResigning || _uncommittedBytes + command.Length > _settings.UncommittedBytes)
        {
            return false;
        }

        index = AppendOwn(EntryKind.Command, command);
        return true;
    }

    /// <summary>Adds or removes one voter.</summary>
    /// <returns>
    /// Whether the change was appended. It is rejected if this replica is not the leader, another change is not committed yet, no entry of this term is
    /// committed yet (the flaw in the first publication; Ongaro, raft-dev, July 2015), or more than one voter differs.
    /// </returns>
    public bool TryChange(Configuration next, out ulong index)
    {
        index = 0;
        if (Role != RaftRole.Leader || Commit < _firstOfTerm || _log.ConfigurationIndex > Commit || next.Voters.Count == 0 || !next.IsOneStepFrom(Configuration))
        {
            return false;
        }

        index = AppendOwn(EntryKind.Configuration, next.Encode());
        _learners.RemoveAll(learner => next.Contains(learner.Id));
        ForgetFormerFollowers();
        foreach (var peer in Peers().Where(peer => !_progress.ContainsKey(peer)))
        {
            _progress[peer] = new Progress(_log.Last) { IsActive = true };
        }

        ConfirmReads(); // the remaining voters may already have confirmed, and a single voter receives no more replies
        return true;
    }

    /// <summary>Whether this leader is handing over to a follower, and accepts no commands.</summary>
    public bool IsResigning => _resignsUntil is not null;

    /// <summary>
    /// Hands leadership over to the first follower that has the complete log (Ongaro's dissertation, section 3.10). Accepts no commands meanwhile; continues to lead if no
    /// follower takes over within the election timeout.
    /// </summary>
    /// <returns><see langword="false"/> if this replica is not the leader or the only voter.</returns>
    public bool TryResign(MeshInstant now)
    {
        if (Role != RaftRole.Leader || !Peers().Any())
        {
            return false;
        }

        (_resignsUntil, _successor) = (now + _settings.Election, default);
        return true;
    }

    /// <summary>Records that the transfer of a snapshot to a follower is making progress.</summary>
    public void SnapshotProgressed(MeshInstant now, VoterId to)
    {
        if (_progress.TryGetValue(to, out var progress) && progress.Mode == ProgressMode.Snapshot)
        {
            progress.SnapshotRetryAt = now + _settings.SnapshotRetry;
        }
    }

    /// <summary>Records that a snapshot could not be sent, for example because a later one replaced it. The leader probes again for what the follower needs.</summary>
    public void SnapshotFailed(VoterId to)
    {
        if (_progress.TryGetValue(to, out var progress) && progress.Mode == ProgressMode.Snapshot)
        {
            progress.Probe(progress.Match + 1);
        }
    }

    /// <summary>Returns the highest index that a voter, including this leader, has certainly stored.</summary>
    public ulong MatchOf(VoterId voter)
    {
        if (voter == Self)
        {
            return _log.Stable;
        }

        return _progress.TryGetValue(voter, out var progress) ? progress.Match : 0;
    }

    private ulong AppendOwn(EntryKind kind, ReadOnlyMemory<byte> data)
    {
        var entry = new LogEntry(_term, _log.Last + 1, kind, data);
        _log.Append(entry);
        _uncommittedBytes += data.Length;
        return entry.Index;
    }

    private void HandOver()
    {
        if (IsResigning && _successor.IsDefault && Peers().FirstOrDefault(peer => MatchOf(peer) == _log.Last) is { IsDefault: false } successor)
        {
            _successor = successor;
            _messages.Enqueue(new Outbound(successor, new RaftMessage(MessageKind.TakeOver, _term)));
        }
    }

    private ulong QuietFlag => _isQuiet ? QuietHint : 0;

    private void SendAppends(MeshInstant now)
    {
        foreach (var peer in Followers())
        {
            var progress = _progress[peer];
            while (progress.MaySend(_settings.InFlight) && (progress.Next <= _log.Last || progress.Mode == ProgressMode.Probe))
            {
                SendAppend(now, peer, progress);
            }
        }
    }

    private void SendAppend(MeshInstant now, VoterId to, Progress progress)
    {
        var before = progress.Next - 1;
        if (_log.Term(before) is not { } term)
        {
            SendSnapshot(now, to, progress);
            return;
        }

        var entries = progress.Next > _log.Last ? [] : _log.Slice(progress.Next, _log.Last, _settings.AppendBytes);
        _messages.Enqueue(new Outbound(to, new RaftMessage(MessageKind.Append, _term) { Index = before, LogTerm = term, Commit = Commit, Entries = entries, Hint = QuietFlag }));
        progress.Sent(before + (ulong)entries.Length);
    }

    private void SendSnapshot(MeshInstant now, VoterId to, Progress progress)
    {
        var point = _log.Snapshot;
        progress.SendSnapshot(point.Index, now + _settings.SnapshotRetry);
        _messages.Enqueue(new Outbound(to, new RaftMessage(MessageKind.Snapshot, _term) { Index = point.Index, LogTerm = point.Term, Configuration = point.Configuration }));
    }

    private void RetrySnapshots(MeshInstant now)
    {
        foreach (var peer in Followers())
        {
            var progress = _progress[peer];
            if (progress.Mode == ProgressMode.Snapshot && now >= progress.SnapshotRetryAt)
            {
                progress.Probe(progress.Match + 1);
            }
        }
    }

    private void SendHeartbeats(MeshInstant now)
    {
        _heartbeatAt = now + (_isQuiet && _learners.Count == 0 ? _settings.Heartbeat * QuietTimes : _settings.Heartbeat);
        foreach (var peer in Followers())
        {
            // A follower must not commit entries that it does not have.
            var commit = Math.Min(Commit, _progress[peer].Match);
            Answer(peer, new RaftMessage(MessageKind.Heartbeat, _term) { Commit = commit, Round = _round, Hint = QuietFlag });
        }
    }

    private void ReceiveHeartbeatReply(VoterId from, RaftMessage message)
    {
        if (!_progress.TryGetValue(from, out var progress))
        {
            return;
        }

        progress.IsActive = true;
        progress.Round = Math.Max(progress.Round, message.Round);
        ConfirmReads();
        if (progress.Match >= _log.Last || progress.Mode == ProgressMode.Snapshot)
        {
            return;
        }

        // A reply or the last Append may have been lost. If there is nothing new to send, an empty Append finds out.
        if (!progress.MaySend(_settings.InFlight))
        {
            progress.FreeOneSlot();
        }

        if (progress.Mode == ProgressMode.Pipeline && progress.Next > _log.Last && _log.Term(progress.Next - 1) is { } term)
        {
            _messages.Enqueue(new Outbound(from, new RaftMessage(MessageKind.Append, _term) { Index = progress.Next - 1, LogTerm = term, Commit = Commit, Hint = QuietFlag }));
        }
    }

    private void ReceiveAppendReply(MeshInstant now, VoterId from, RaftMessage message)
    {
        if (!_progress.TryGetValue(from, out var progress))
        {
            return;
        }

        progress.IsActive = true;
        if (!message.Refused)
        {
            if (message.Index <= _log.Last && progress.Acknowledged(message.Index))
            {
                AdvanceCommit(now);
            }

            return;
        }

        if (progress.IsCurrentRejection(message.Index))
        {
            var agree = _log.AgreeAt(Math.Min(message.Hint, message.Index), message.LogTerm).Index;
            progress.Probe(Math.Min(agree + 1, Math.Max(1, message.Index)));
        }
    }

    /// <summary>Commits the entries that a majority has on disk, if the last of them is of this term.</summary>
    private void AdvanceCommit(MeshInstant now)
    {
        var stored = Configuration.Voters.Select(MatchOf).Order().ToArray();
        var majority = stored[^Configuration.Quorum];
        if (majority <= Commit || _log.Term(majority) != _term)
        {
            return;
        }

        for (var index = Commit + 1; index <= majority; index++)
        {
            _uncommittedBytes -= index > _firstOfTerm ? _log.LengthAt(index) : 0;
        }

        Commit = majority;
        if (_log.ConfigurationIndex <= Commit && !Configuration.Contains(Self))
        {
            // It leads until its own removal is committed (dissertation, section 4.2.2). The others need not wait for an election timeout.
            _messages.Enqueue(new Outbound(Peers().MaxBy(MatchOf), new RaftMessage(MessageKind.TakeOver, _term)));
            BecomeFollower(now, _term, default);
        }
    }
}
