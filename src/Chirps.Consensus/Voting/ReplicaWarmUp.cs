using System.Runtime.CompilerServices;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Engine.Time;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Consensus.Voting;

/// <summary>Runs a group of voters once in memory, so that its code is compiled before the majority depends on this process.</summary>
/// <remarks>Otherwise a new voter or leader compiles it while renewals wait. On a saturated machine, that takes a large part of the lease time.</remarks>
internal sealed class ReplicaWarmUp
{
    private const string LeaseName = "lease";

    private static readonly TimeSpan _leaseTime = TimeSpan.FromMinutes(1);
    private static int _started;

    private readonly Voter[] _voters = [new("a#1", founds: true), new("b#1", founds: false), new("c#1", founds: false)];
    private MeshInstant _now = MeshInstant.Zero;

    /// <summary>Starts the warm-up on a separate thread, once for each process that compiles code.</summary>
    public static void Start(ILogger log)
    {
        if (RuntimeFeature.IsDynamicCodeCompiled && Interlocked.Exchange(ref _started, 1) == 0)
        {
            new WorkThread("chirps-warm-up", log).Post(static () => new ReplicaWarmUp().Run());
        }
    }

    /// <summary>Lets a founder add two voters, grant leases, and hand the group over to them.</summary>
    /// <returns>The last leader and its state.</returns>
    internal (RaftCore Core, ConsensusState State) Run()
    {
        var founder = _voters[0].Core;
        founder.Campaign(_now);
        Exchange();
        founder.SetLearners(_now, [_voters[1].Core.Self, _voters[2].Core.Self]);
        Exchange();
        foreach (var learner in founder.Learners)
        {
            founder.TryChange(founder.Configuration.With(learner), out _);
            Exchange();
        }

        var (first, second) = (SessionId.Create(_leaseTime, Guid.NewGuid()), SessionId.Create(_leaseTime, Guid.NewGuid()));
        Propose(_voters[0], new RaiseCommand(1000), new OpenCommand(first, Guid.Empty, "a"), new OpenCommand(second, Guid.Empty, "b"));
        Propose(_voters[0], new AcquireCommand(LeaseName, first, 1), new AcquireCommand(LeaseName, second, 1), new PutCommand(Guid.NewGuid(), "key", 0, new byte[1]));
        founder.TryChange(founder.Configuration.Without(founder.Self), out _);
        Exchange();

        var successor = _voters.Single(static voter => voter.Core.IsReady);
        Propose(successor, new ReleaseCommand(LeaseName, first, 1), new EndCommand(first));
        Renew(successor, second);
        return (successor.Core, successor.State);
    }

    private void Propose(Voter leader, params StateCommand[] commands)
    {
        foreach (var command in commands)
        {
            if (leader.Hook.Admission.Check(command, leader.Core, leader.State, leader.Core.Commit) is null && leader.Core.TryPropose(command.Encode(), out var index))
            {
                leader.Hook.Admission.Proposed(command, leader.State, index);
            }
        }

        Exchange();
    }

    private void Renew(Voter leader, Guid session)
    {
        leader.Hook.Expiry.TryRenew(_now, session);
        leader.Core.TryRead(1);
        Exchange();
        leader.Core.TryTakeRead(out _);
        var request = VoterRequest.Decode(new RenewRequest(session).Encode())!;
        request.DecodeReply(new NotLeaderReply(leader.Core.Self.Node).Encode());
        request.DecodeReply(new RenewReply(IsOpen: true, [.. leader.State.RevokedOf(session).Select(static lease => lease.Fence)]).Encode());
    }

    /// <summary>Lets all voters work for long enough to elect a leader and commit its entries.</summary>
    private void Exchange()
    {
        for (var round = 0; round < 10; round++)
        {
            _now += LocalReplica.Settings.Heartbeat / 4;
            Array.ForEach(_voters, Settle);
        }
    }

    private void Settle(Voter voter)
    {
        var (core, state) = (voter.Core, voter.State);
        core.Advance(_now);
        voter.Hook.Advance(_now, core, state);
        core.Flush(_now);
        while (core.TryTakeMessage(out var outbound))
        {
            Deliver(core.Self, outbound);
        }

        if (core.TakePersist() is { } request)
        {
            core.Persisted(_now, request);
            foreach (var outbound in request.MessagesAfterPersist)
            {
                Deliver(core.Self, outbound);
            }
        }

        foreach (var entry in core.TakeCommitted().Where(static entry => entry.Kind == EntryKind.Command))
        {
            state.Apply(entry.Data);
            voter.Hook.Applied(state);
        }

        _ = new ReplicaReport(_now, core, default, state.Revision);
    }

    private void Deliver(VoterId from, Outbound outbound)
    {
        var writer = new FieldWriter();
        RaftCodec.Write(writer, outbound.Message);
        if (RaftCodec.TryRead(writer.Detach(), out var message))
        {
            _voters.Single(voter => voter.Core.Self == outbound.To).Core.Receive(_now, from, message);
        }
    }

    private sealed class Voter
    {
        public Voter(string name, bool founds)
        {
            var self = VoterId.Parse(name);
            var log = new RaftLog(new SnapshotPoint(0, 0, founds ? new Configuration([self]) : Configuration.None), []);
            Core = new RaftCore(self, LocalReplica.Settings, default, log, new SeededRandom(1), MeshInstant.Zero);
        }

        public RaftCore Core { get; }

        public ConsensusState State { get; } = new();

        public ConsensusHook Hook { get; } = new(new SessionExpiry(_leaseTime), new Admission(Usage.Max(valueBytes: 1024)), new ConsensusLog(NullLogger.Instance));
    }
}
