using Chirps.Consensus;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Storage;
using Chirps.Engine.Time;
using Chirps.Simulation;
using RaftKv.Kv;

namespace Chirps.Tests.Raft;

/// <summary>A simulated process with a replica of each group: a minimal shell around the Raft cores.</summary>
internal sealed class SimulatedNode(RaftWorld world, int number, VoterId id)
{
    private readonly SortedDictionary<ulong, SimulatedReplica> _replicas = [];
    private readonly Dictionary<(ulong Group, ulong Index), byte[]> _snapshots = [];
    private readonly HashSet<(ulong Group, VoterId To)> _transfers = [];
    private readonly SimulatedDisk _disk = new();
    private readonly SeededRandom _random = world.Random.Split((ulong)number);
    private ulong _reads;
    private int _starts;
    private MeshInstant _timerAt;

    public int Number => number;

    public VoterId Id => id;

    public bool IsUp { get; private set; }

    /// <summary>The end of a pause, during which the process does not run.</summary>
    public MeshInstant PausedUntil { get; set; }

    /// <summary>Messages that it sent up to this time, and that have not arrived, are lost.</summary>
    public MeshInstant? LostUpTo { get; private set; }

    public IReadOnlyDictionary<ulong, SimulatedReplica> Replicas => _replicas;

    /// <summary>Starts with the data on disk; the first time with these voters.</summary>
    public void Start(IEnumerable<ulong> groups, Configuration voters)
    {
        IsUp = true;
        _starts++;
        var images = _disk.Recover();
        foreach (var group in groups)
        {
            var image = images.GetValueOrDefault(group) ?? new GroupImage();
            var log = image.ToLog(voters);
            world.Checks.Recovers(group, id, image.Hard, log);
            var core = new RaftCore(id, world.Faults.Settings, image.Hard, log, _random.Split(group + ((ulong)_starts << 8)), world.Now);
            var state = log.Snapshot.Index == 0 ? new KvState() : KvState.Read(_snapshots[(group, log.Snapshot.Index)])!;
            _replicas[group] = new SimulatedReplica(core, state);
            foreach (var entry in log.Slice(log.Snapshot.Index + 1, log.Last, int.MaxValue))
            {
                world.Checks.Stores(group, core, entry);
            }
        }

        Settle();
    }

    /// <summary>Simulates a power failure.</summary>
    public void Crash()
    {
        IsUp = false;
        _starts++;
        _replicas.Clear();
        _transfers.Clear();
        _disk.Crash(_random);
        if (_random.Next(2) == 0)
        {
            LostUpTo = world.Now;
        }
    }

    public void Receive(ulong group, VoterId from, byte[] bytes)
    {
        if (!RaftCodec.TryRead(bytes, out var message))
        {
            throw new InvariantException("a message of ours was not understood");
        }

        _replicas[group].Core.Receive(world.Now, from, message);
        Settle();
    }

    /// <summary>Receives a complete snapshot with the message that offers it.</summary>
    public void Receive(ulong group, VoterId from, byte[] bytes, ulong index, byte[] snapshot)
    {
        _snapshots[(group, index)] = snapshot;
        Receive(group, from, bytes);
    }

    public void Propose(ulong group, byte[] command, Action<string> answer)
    {
        var replica = _replicas[group];
        if (replica.Core.TryPropose(command, out var index))
        {
            replica.Proposals[index] = (replica.Core.Term, answer);
        }
        else
        {
            answer($"ask {replica.Core.Leader}");
        }

        Settle();
    }

    public void Read(ulong group, string key, Action<string> answer)
    {
        var replica = _replicas[group];
        if (replica.Core.TryRead(++_reads))
        {
            replica.Reads[_reads] = (key, world.Checks.Decided(group), answer);
        }
        else
        {
            answer($"ask {replica.Core.Leader}");
        }

        Settle();
    }

    public void Change(ulong group, Configuration next, IReadOnlyList<VoterId> learners)
    {
        var core = _replicas[group].Core;
        core.TryChange(next, out _);
        core.SetLearners(world.Now, learners);
        Settle();
    }

    public void Resign(ulong group)
    {
        _replicas[group].Core.TryResign(world.Now);
        Settle();
    }

    /// <summary>Advances the cores whose deadline has passed, and executes their requests.</summary>
    public void Settle()
    {
        foreach (var (group, replica) in _replicas)
        {
            replica.Core.Advance(world.Now);
            replica.Core.Flush(world.Now);
            Check(group, replica);
            Store(group, replica.Core);
            Send(group, replica.Core);
            Apply(group, replica);
        }

        Sync();
        var next = _replicas.Values.Min(replica => replica.Core.NextDeadline);
        if (_timerAt <= world.Now || next < _timerAt)
        {
            var starts = _starts;
            _timerAt = next;
            world.At(next, this, () => { _timerAt = world.Now; Settle(); }, () => starts == _starts);
        }
    }

    private void Check(ulong group, SimulatedReplica replica)
    {
        world.Checks.Leads(group, replica.Core);
        var (moment, committedFrom) = replica.Watch();
        world.Checks.Commits(group, replica.Core, committedFrom);
        world.Aim(this, group, moment);
    }

    private void Store(ulong group, RaftCore core)
    {
        if (core.TakePersist() is not { } request)
        {
            return;
        }

        foreach (var entry in request.Entries)
        {
            world.Checks.Stores(group, core, entry);
        }

        _disk.Store(group, request);
    }

    private void Sync()
    {
        if (_disk.IsSyncing || !_disk.HasWork)
        {
            return;
        }

        var end = _disk.BeginSync();
        var starts = _starts;
        world.At(world.Now + world.SyncTime(this), this, () => Synced(end()), () => starts == _starts);
    }

    private void Synced(IReadOnlyList<(ulong Group, PersistRequest Request)> requests)
    {
        foreach (var (group, request) in requests)
        {
            world.Checks.Stored(group, id, request);
            _replicas[group].Core.Persisted(world.Now, request);
            foreach (var outbound in request.MessagesAfterPersist)
            {
                Send(group, outbound);
            }
        }

        Settle();
    }

    private void Send(ulong group, RaftCore core)
    {
        while (core.TryTakeMessage(out var outbound))
        {
            Send(group, outbound);
        }
    }

    private void Send(ulong group, Outbound outbound)
    {
        world.Checks.Sends(group, id, outbound);
        var writer = new FieldWriter();
        RaftCodec.Write(writer, outbound.Message);
        var bytes = writer.Written.ToArray();
        if (outbound.Message.Kind != MessageKind.Snapshot)
        {
            world.Send(this, outbound.To, group, to => to.Receive(group, id, bytes));
        }
        else if (_transfers.Add((group, outbound.To)))
        {
            var snapshot = _snapshots[(group, outbound.Message.Index)];
            var starts = _starts;
            new SimulatedTransfer(world, this, outbound.To, group, _random)
            {
                IsAlive = () => starts == _starts,
                Complete = to => to.Receive(group, id, bytes, outbound.Message.Index, snapshot),
                Progressed = () => _replicas[group].Core.SnapshotProgressed(world.Now, outbound.To),
                Ended = () => _transfers.Remove((group, outbound.To)),
            }.Begin();
        }
    }

    private void Apply(ulong group, SimulatedReplica replica)
    {
        if (replica.Core.TryTakeRestore(out var point))
        {
            replica.State = KvState.Read(_snapshots[(group, point.Index)])!;
            replica.Applied = point.Index;
        }

        foreach (var entry in replica.Core.TakeCommitted())
        {
            world.Checks.Applies(group, replica.Core, entry);
            var result = entry.Kind == EntryKind.Command ? replica.State.Apply(entry.Data) : default;
            replica.Applied = entry.Index;
            if (replica.Proposals.Remove(entry.Index, out var proposal))
            {
                proposal.Answer(proposal.Term == entry.Term ? ((KvResult)result.Code).ToString() : "lost");
            }
        }

        Answer(group, replica);
        Compact(group, replica);
    }

    private static void Answer(ulong group, SimulatedReplica replica)
    {
        while (replica.Core.TryTakeRead(out var outcome))
        {
            if (replica.Reads.Remove(outcome.Id, out var read))
            {
                if (outcome.IsConfirmed)
                {
                    replica.Confirmed.Add((outcome.Index, read.Key, read.Decided, read.Answer));
                }
                else
                {
                    read.Answer("lost");
                }
            }
        }

        foreach (var (_, key, decided, answer) in replica.Confirmed.Where(read => read.Index <= replica.Applied).ToArray())
        {
            RaftChecks.Reads(group, replica, decided);
            answer($"value {System.Text.Encoding.UTF8.GetString(replica.State.Get(key).Span)}");
        }

        replica.Confirmed.RemoveAll(read => read.Index <= replica.Applied);
    }

    private void Compact(ulong group, SimulatedReplica replica)
    {
        if (replica.Applied < replica.Core.Snapshot.Index + world.Faults.CompactEvery)
        {
            return;
        }

        using var bytes = new MemoryStream();
        replica.State.Write(part => bytes.Write(part.Span));
        _snapshots[(group, replica.Applied)] = bytes.ToArray();
        replica.Core.Compact(replica.Applied, world.Faults.Kept);
        Store(group, replica.Core);
    }
}
