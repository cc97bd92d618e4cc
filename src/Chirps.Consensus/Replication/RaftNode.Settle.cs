using Chirps.Consensus.Raft;
using Chirps.Engine.Time;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Replication;

/// <content>Processes the results of an input: messages, writes, applied entries and answers.</content>
public sealed partial class RaftNode<TState>
{
    private static readonly TimeSpan _publishEvery = TimeSpan.FromMilliseconds(20);

    private MeshInstant _publishAt;

    private void Receive(MeshInstant now, Replica<TState> replica)
    {
        replica.Unmark();
        while (replica.Transport.TryReceive(out var delivery))
        {
            // Copy the content: the log keeps the entries, and a view would keep the whole received buffer alive, with the messages of all groups.
            if (_address.TryOpen(delivery.From, delivery.Message, out var from, out var content) && RaftCodec.TryRead(content.ToArray(), out var message) && message.Kind != MessageKind.Snapshot)
            {
                if (message.Kind == MessageKind.Heartbeat)
                {
                    HeartbeatArrived?.Invoke(replica.Group);
                }

                replica.Core.Receive(now, from, message);
            }
        }

        Touch(replica);
    }

    private void Settle(MeshInstant now, Replica<TState> replica)
    {
        var core = replica.Core;
        core.Flush(now);
        while (core.TryTakeMessage(out var outbound))
        {
            Send(replica, outbound);
        }

        if (core.TakePersist() is { } request)
        {
            _log.Post(replica.Group, request);
        }

        Apply(replica);
        AnswerReads(replica);
        if (replica.Resigning.Count > 0 && !core.IsResigning && !core.Leader.IsDefault)
        {
            replica.Resigning.ForEach(answer => Decline(replica, answer));
            replica.Resigning.Clear();
        }

        // A large state is stored only after as many bytes of commands as it has itself. So snapshots never write more than the log does.
        if (replica.AppliedBytes >= Math.Max(_options.SnapshotBytes, replica.State.Bytes) || (_log.Segments > _options.SegmentsMax && _log.Blocker == replica.Group))
        {
            BeginSnapshot(replica);
        }
    }

    private void Send(Replica<TState> replica, Outbound outbound)
    {
        if (outbound.Message.Kind == MessageKind.Snapshot)
        {
            BeginTransfer(replica, outbound);
            return;
        }

        _writer.Clear();
        _address.Write(_writer, outbound.To);
        RaftCodec.Write(_writer, outbound.Message);
        if (replica.Transport.Send(outbound.To.Node, _writer.Written.Span) == RaftSend.TooLarge && replica.TooLargeAt != outbound.Message.Index)
        {
            replica.TooLargeAt = outbound.Message.Index;
            LogTooLarge(replica.Group, outbound.To, _writer.Length);
        }
    }

    private static void Apply(Replica<TState> replica)
    {
        if (replica.Core.TryTakeRestore(out var point) && replica.Received is { } received && received.Index == point.Index)
        {
            (replica.State, replica.Applied, replica.AppliedBytes, replica.Received) = (received.State, point.Index, 0, null);
            replica.Restored++;
            Abandon(replica, upTo: point.Index);
            replica.Duty?.Applied(replica.State);
        }

        var entries = replica.Core.TakeCommitted();
        foreach (var entry in entries)
        {
            var result = entry.Kind == EntryKind.Command ? replica.State.Apply(entry.Data) : default;
            replica.Applied = entry.Index;
            replica.AppliedBytes += entry.Data.Length;
            if (replica.Proposals.Remove(entry.Index, out var proposal))
            {
                proposal.Answer.TrySetResult(proposal.Term == entry.Term ? new Answer(AnswerKind.Applied, result) : new Answer(AnswerKind.Unknown));
            }
        }

        if (entries.Count > 0)
        {
            replica.Duty?.Applied(replica.State);
        }
    }

    private static void AnswerReads(Replica<TState> replica)
    {
        while (replica.Core.TryTakeRead(out var outcome))
        {
            if (!replica.Reads.Remove(outcome.Id, out var read))
            {
                continue;
            }

            if (outcome.IsConfirmed)
            {
                replica.Confirmed.Add((outcome.Index, read.Read, read.Answer));
            }
            else
            {
                Decline(replica, read.Answer);
            }
        }

        if (replica.Confirmed.Count == 0)
        {
            return;
        }

        foreach (var (_, read, answer) in replica.Confirmed.Where(one => one.Index <= replica.Applied))
        {
            read(replica.State);
            answer.TrySetResult(new Answer(AnswerKind.Value));
        }

        replica.Confirmed.RemoveAll(read => read.Index <= replica.Applied);
    }

    /// <summary>Completes pending requests whose result this replica can no longer learn.</summary>
    private static void Abandon(Replica<TState> replica, ulong upTo = ulong.MaxValue)
    {
        foreach (var index in replica.Proposals.Keys.Where(index => index <= upTo).ToArray())
        {
            replica.Proposals.Remove(index, out var proposal);
            proposal.Answer.TrySetResult(new Answer(AnswerKind.Unknown));
        }

        if (upTo < ulong.MaxValue)
        {
            return;
        }

        foreach (var answer in replica.Reads.Values.Select(static read => read.Answer).Concat(replica.Resigning))
        {
            Decline(replica, answer);
        }
    }

    /// <summary>Publishes the status. Also completes the proposals of a leader that stepped down: the next leader may or may not commit them.</summary>
    private void Publish(MeshInstant now)
    {
        if (now < _publishAt)
        {
            return;
        }

        _publishAt = now + _publishEvery;
        foreach (var replica in _replicas.Values.Where(replica => replica.Proposals.Count > 0 && replica.Core.Role != RaftRole.Leader))
        {
            Abandon(replica, ulong.MaxValue - 1);
        }

        Volatile.Write(ref _status, [.. _replicas.Values.Select(replica => new GroupStatus(
            replica.Group,
            replica.Core.Role,
            replica.Core.Term,
            replica.Core.Leader.ToString(),
            replica.Core.Commit,
            replica.Applied,
            replica.Core.Last,
            replica.Core.Snapshot.Index,
            replica.State.Count,
            replica.Core.Configuration.ToString(),
            replica.Restored))]);
    }
}
