using Chirps.Consensus.Raft;
using Chirps.Consensus.Voting;
using Chirps.Consensus.Wire;
using Chirps.Engine.Time;

namespace Chirps.Tests.Consensus;

/// <content>The effects, on a real <see cref="RaftCore"/> whose writes take no time.</content>
internal sealed partial class SimulatedMember
{
    private readonly Dictionary<ulong, (MeshInstant AskedAt, Action<Reply> Answer)> _reads = [];
    private ulong _lastRead;
    private MeshInstant _advanceAt;
    private VoterFault _fault;
    private bool _isSuspended;

    public RaftCore? Raft { get; private set; }

    private ReplicaReport? Report() => Raft is null ? null : new ReplicaReport(world.Now, Raft, Disk.Origin, revision: 0);

    /// <summary>Changes the disk, and then the replica. The process can crash in between.</summary>
    private void Apply(Effect effect)
    {
        Store(effect);
        if (world.CrashesAfter(effect))
        {
            Crash();
            world.After(world.Random.NextDuration(TimeSpan.FromSeconds(1)), Start);
            return;
        }

        switch (effect)
        {
            case Effect.Found:
                StartReplica().Campaign(world.Now);
                break;
            case Effect.Join when Raft is null:
                StartReplica();
                break;
            case Effect.Recover:
                StartReplica().TakeOver(world.Now);
                Disk.IsRecovering = false;
                break;
            case Effect.Suspend:
                (Raft, _isSuspended) = (null, true);
                break;
            case Effect.Resume:
                OpenStored();
                break;
            case Effect.Reconfigure reconfigure:
                Raft!.SetLearners(world.Now, reconfigure.Learners);
                if (reconfigure.Change is { } change)
                {
                    Raft.TryChange(change.Joins ? Raft.Configuration.With(change.Voter) : Raft.Configuration.Without(change.Voter), out _);
                    world.Record($"{Name} proposes the voters {Raft.Configuration}");
                }

                break;
        }

        Settle();
    }

    private void Store(Effect effect)
    {
        switch (effect)
        {
            case Effect.Remember remember:
                Disk.Remembered = remember.Group;
                break;
            case Effect.Found found:
                (Disk.Origin, Disk.HasFounded) = (found.Origin, true);
                world.Began(this);
                break;
            case Effect.Join join:
                Disk.Origin = join.Origin;
                break;
            case Effect.Recover recover:
                (Disk.Origin, Disk.IsRecovering, Disk.IsDamaged) = (recover.Origin, true, false);
                world.Began(this);
                break;
            case Effect.Retire:
                world.Retires(Disk);
                world.Record($"{Disk.Id}: {effect}");
                (Disk, Raft) = (Disk.Replace(), null);
                break;
        }
    }

    private void OpenStored()
    {
        (_fault, _isSuspended) = (VoterFault.None, false);
        if (Disk is { Origin.IsNone: false, IsRecovering: false, IsDamaged: false })
        {
            StartReplica();
        }
    }

    private RaftCore StartReplica()
    {
        var initial = Disk.HasFounded ? new Configuration([Disk.Id]) : Configuration.None;
        _advanceAt = default;
        return Raft = new RaftCore(Disk.Id, LocalReplica.Settings, Disk.Log.Hard, Disk.Log.ToLog(initial), new SeededRandom(world.Random.NextUInt64()), world.Now);
    }

    /// <summary>Lets a majority confirm that this node leads, as for the renewal of a lease.</summary>
    private void Read(Action<Reply> answer)
    {
        _lastRead++;
        if (Raft?.TryRead(_lastRead) == true)
        {
            _reads[_lastRead] = (world.Now, answer);
        }
        else
        {
            answer(new NotLeaderReply());
        }

        Settle();
    }

    private void Settle()
    {
        if (Raft is not { } raft)
        {
            return;
        }

        raft.Advance(world.Now);
        while (raft.TakePersist() is { } request)
        {
            Disk.Log.Hard = request.Hard ?? Disk.Log.Hard;
            request.Entries.ToList().ForEach(entry => Disk.Log.Take(entry));
            raft.Persisted(world.Now, request);
            request.MessagesAfterPersist.ToList().ForEach(Send);
        }

        world.Committed(raft);
        raft.Flush(world.Now);
        while (raft.TryTakeMessage(out var outbound))
        {
            Send(outbound);
        }

        while (raft.TryTakeRead(out var outcome) && _reads.Remove(outcome.Id, out var read))
        {
            if (outcome.IsConfirmed)
            {
                world.Served(this, read.AskedAt);
            }

            After(TimeSpan.Zero, () => read.Answer(outcome.IsConfirmed ? new ValueReply(default, 0) : new NotLeaderReply()));
        }

        if (_advanceAt <= world.Now || raft.NextDeadline < _advanceAt)
        {
            _advanceAt = raft.NextDeadline;
            world.At(_advanceAt, Settle);
        }
    }

    /// <summary>Like the header of a real message, the group and the disk must match.</summary>
    private void Send(Outbound outbound)
    {
        var (from, origin, other) = (Disk.Id, Disk.Origin, world.Find(outbound.To.Node));
        Send(other, () =>
        {
            if (other.Disk.Id == outbound.To && other.Disk.Origin == origin)
            {
                other.Raft?.Receive(world.Now, from, outbound.Message);
                other.Settle();
            }
        });
    }
}
