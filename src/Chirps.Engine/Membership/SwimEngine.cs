using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Chirps.Engine.Detection;
using Chirps.Engine.State;
using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>SWIM membership with Lifeguard as a state machine: it takes inputs with their instant, and returns datagrams and events.</summary>
/// <remarks>
/// <para>Das, Gupta, Motivala: "SWIM" (DSN 2002). Dadgar, Phillips, Currey: "Lifeguard" (2017). Rules the papers leave open follow memberlist unless stated.</para>
/// <para>Not thread-safe. After every input take all datagrams, then all events and probe reports, then read
/// <see cref="NextDeadline"/> and call <see cref="Advance"/> when it is due. Time must not go back; an earlier instant counts as the latest seen.</para>
/// <para>Only a member itself can announce its leave. If another member reports it, this node probes the member.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class SwimEngine
{
    private readonly SwimSettings _settings;
    private readonly ulong _cluster;
    private readonly SeededRandom _random;
    private readonly MemberTable _members;
    private readonly MemberRecord _self;
    private readonly Tombstones _tombstones;
    private readonly Candidates _candidates;
    private readonly PeerPicker _picker;
    private readonly GossipQueue _gossip;
    private readonly ProbeList _probeList;
    private readonly ProbeRound _round;
    private readonly RelayedProbes _relayedProbes;
    private readonly LocalHealth _health;
    private readonly AckLatency _ackLatency;
    private readonly Seeds _seeds;
    private readonly LeaveProgress _leave = new();
    private readonly DeadlineTable<SwimDeadline> _deadlines = new();
    private readonly OutgoingDatagrams _outbox;
    private readonly BoundedLog<MembershipChange> _events;
    private readonly BoundedLog<ProbeReport> _reports;
    private readonly SwimCounters _counters = new();
    private readonly IFailureDetector _detector;
    private readonly StateStore _state;
    private readonly DeltaPlan _plan;
    private readonly BoundedLog<OutgoingTransfer> _transfers;
    private readonly BoundedLog<IdentityConflict> _conflicts = new(ConflictsMax);

    // The latest instant seen. No input is handled at an earlier one.
    private MeshInstant _now;

    private MeshInstant _lastGossip;
    private MeshInstant _lastStateRound;
    private MeshInstant _detectionSuppressedUntil; // until then silence is not evidence, because this process was slow; see SwimEngine.Runtime.cs
    private MeshInstant _lateRound; // the probe round that was already counted as late
    private MeshInstant _introducedBy; // until when a joining node waits for the members its seed named before it counts as joined
    private MeshInstant _statesAwaitedUntil; // by then the key-values of a suspect that is not a member here have arrived, if it has crashed
    private MemberRecord? _exchangeNext; // the partner of the next table exchange, instead of a random member
    private Incarnation _headerIncarnation; // sent in datagram headers; see BeginIncarnation
    private uint _sequence;
    private uint _heartbeat; // protocol periods this process has run
    private ulong _version; // the number of the last membership change
    private int _heartbeatCursor;
    private int _stateRounds; // the rounds left in which key-values are compared at the pace of gossip, after a change
    private ulong _offeredVersion; // of this node's key-values, when it last offered them to all members
    private bool _exchanged; // whether a seed has answered with its table

    /// <summary>Creates the engine of one process of one member.</summary>
    /// <param name="settings">Valid settings.</param>
    /// <param name="cluster">The name of the cluster. Datagrams of another one are dropped before anything in them counts.</param>
    /// <param name="self">This member's name.</param>
    /// <param name="generation">The generation of the process; must be higher than any earlier one of that name.</param>
    /// <param name="initial">The first incarnation, usually zero.</param>
    /// <param name="address">The address at which other members reach this process.</param>
    /// <param name="random">The random number generator; owned by the engine from now on.</param>
    /// <param name="now">The current instant.</param>
    /// <exception cref="ArgumentException">A setting is invalid, the name is the default value, or the name of the cluster is empty.</exception>
    public SwimEngine(
        SwimSettings settings, string cluster, MemberId self, Generation generation, Incarnation initial, MemberAddress address, SeededRandom random, MeshInstant now)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentException.ThrowIfNullOrEmpty(cluster);
        ArgumentNullException.ThrowIfNull(random);
        if (self.IsDefault)
        {
            throw new ArgumentException("The member needs a name.", nameof(self));
        }

        if (settings.Validate() is { Count: > 0 } problems)
        {
            throw new ArgumentException(string.Join(' ', problems.Select(problem => problem.Message)), nameof(settings));
        }

        _settings = settings;
        _cluster = NameHasher.Of(Encoding.UTF8.GetBytes(cluster));
        _random = random.Split("engine");
        _now = now;
        _members = new MemberTable(settings.MembersMax);
        _self = _members.Add(self, new FactKey(generation, initial, MemberStatus.Alive), address, now);
        _headerIncarnation = initial;
        _tombstones = new Tombstones(settings.TombstonesMax, settings.TombstoneTime);
        _candidates = new Candidates(settings.MembersMax, settings.RttTimeout);
        _picker = new PeerPicker(_members, random.Split("peers"), settings.GossipToDead);
        _gossip = new GossipQueue(settings.GossipQueueMin);
        _probeList = new ProbeList(_self.State.NameHash, settings.Period, random.Split("probe order"));
        _round = new ProbeRound(settings.IndirectProbes);
        _relayedProbes = new RelayedProbes(settings.HelpedProbesMax);
        _health = new LocalHealth(settings.LocalHealthMax);
        _ackLatency = new AckLatency(settings.Period);
        _seeds = new Seeds(settings, random.Split("seeds"));
        _outbox = new OutgoingDatagrams(settings.OutboxMax, settings.DatagramBytesMax);
        _events = new BoundedLog<MembershipChange>(settings.EventsMax);
        _reports = new BoundedLog<ProbeReport>(settings.ProbeReportsMax);
        _detector = settings.Detector == DetectorKind.Phi ? new PhiAccrualDetector(settings) : new SwimDetector(settings);
        _state = new StateStore(settings.State, _self.State);
        _plan = new DeltaPlan(random.Split("delta order"));
        _transfers = new BoundedLog<OutgoingTransfer>(settings.State.TransfersMax);

        // Not from 0: an answer to a ping of the process that used this address before must not match one of this process.
        _sequence = (uint)_random.NextUInt64();

        // Random first instants keep members that start together from probing in step.
        _lastGossip = now - settings.GossipInterval;
        _lastStateRound = _lastGossip;
        _deadlines.Set(SwimDeadline.StateRound, now + _random.NextDuration(settings.State.Interval));
        _deadlines.Set(SwimDeadline.StateCollection, now + (settings.State.KeyGrace / CollectionsPerGrace));
        _deadlines.Set(SwimDeadline.ProbeRound, now + _random.NextDuration(settings.Period));
        _deadlines.Set(SwimDeadline.AntiEntropy, now + _random.NextDuration(settings.AntiEntropyInterval));
        _deadlines.Set(SwimDeadline.Healing, now + _random.NextDuration(settings.HealInterval));
    }

    /// <summary>This member, as it announces itself.</summary>
    public Member Self => _self.ToMember();

    /// <summary>All members of any status, including this one, in the order this node learned of them. A live view: copy it before the next input.</summary>
    public IReadOnlyCollection<Member> Members => _members;

    /// <summary>Lifeguard's local health. Zero is healthy; each step stretches the protocol by one period.</summary>
    public int LocalHealth => _health.Score;

    /// <summary>Whether <see cref="Leave"/> was called.</summary>
    public bool IsLeaving => _leave.HasBegun;

    /// <summary>Whether enough members have acknowledged the leave, or the time for it is over. The process may then end.</summary>
    public bool HasLeft => _leave.HasEnded;

    /// <summary>
    /// Whether the node has joined: a seed has answered, and the members it named have answered or had a second to do so. A node without
    /// seeds counts as joined at once, or after two seconds without an answer if it tries former members.
    /// </summary>
    public bool IsJoined => _seeds.Count == 0 || _now >= _aloneFrom || (_exchanged && (_candidates.Count == 0 || _now >= _introducedBy));

    /// <summary>When <see cref="Advance"/> must be called next; <see langword="null"/> when nothing is pending.</summary>
    public MeshInstant? NextDeadline => _deadlines.Next;

    /// <summary>The counters of the engine. Always the same object.</summary>
    public SwimCounters Counters
    {
        get
        {
            _counters.GossipQueueLength = _gossip.Count;
            _counters.OutboxLength = _outbox.Count;
            _counters.EventsLength = _events.Count;
            return _counters;
        }
    }

    /// <summary>Finds a member of any status.</summary>
    /// <param name="id">The name.</param>
    /// <param name="member">The member.</param>
    /// <returns>Whether it is known.</returns>
    public bool TryGetMember(MemberId id, [NotNullWhen(true)] out Member? member)
    {
        member = _members.Find(id)?.ToMember();
        return member is not null;
    }

    /// <summary>Returns the last accusations against a member, or against this node, oldest first: accuser, evidence and outcome.</summary>
    /// <param name="id">The member.</param>
    /// <returns>The accusations; empty when there were none or the member is unknown.</returns>
    public IReadOnlyList<Accusation> AccusationsOf(MemberId id) => _members.Find(id)?.Accusations?.Entries ?? [];

    /// <summary>Returns the smoothed round-trip time to a member.</summary>
    /// <param name="id">The member.</param>
    /// <returns>The time, or <see langword="null"/> when the member never answered a probe of this node.</returns>
    public TimeSpan? RoundTripTo(MemberId id) => _members.Find(id) is { Probing.Rtt.IsKnown: true } record ? record.Probing.Rtt.Smoothed : null;

    /// <summary>Reports transport evidence that a member cannot be reached. The member is probed at once; the evidence alone is not a verdict.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="peer">The member; an unknown one is ignored.</param>
    public void Unreachable(MeshInstant now, MemberId peer)
    {
        now = BeginInput(now);
        if (_members.Find(peer) is { IsPresent: true } record && record != _self)
        {
            ProbeSoon(now, record);
        }
    }

    /// <summary>Reports transport evidence that suspects are running, which delays their death for a limited time. Call it before each <see cref="Advance"/>.</summary>
    /// <param name="bytesReceived">Returns how many bytes the connection to a process has received so far; 0 if there is none.</param>
    public void ObserveTraffic(Func<MemberId, Generation, long> bytesReceived)
    {
        ArgumentNullException.ThrowIfNull(bytesReceived);
        for (var index = 0; index < _members.Suspects.Count; index++)
        {
            var suspect = _members.Suspects[index];
            suspect.Suspicion!.ObserveTraffic(bytesReceived(suspect.Id, suspect.Key.Generation));
        }
    }

    /// <summary>Runs everything that is due.</summary>
    /// <param name="now">The current instant.</param>
    public void Advance(MeshInstant now)
    {
        now = BeginInput(now);

        // The order matters when several are due: a failed probe may be the last confirmation of a suspicion, which then ends in this call, and all findings are sent with the gossip round.
        if (_deadlines.TakeIfDue(SwimDeadline.RelayedProbe, now))
        {
            SendNacks(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.IndirectProbe, now))
        {
            RequestIndirectProbes(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.ProbeRound, now))
        {
            StartProbeRound(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.Suspicion, now))
        {
            ExpireSuspicions(now);
        }

        AdvanceDissemination(now);
    }

    /// <summary>Takes the next datagram to send. Its bytes are valid until the next call on the engine.</summary>
    /// <param name="datagram">The datagram.</param>
    /// <returns>Whether there was one.</returns>
    public bool TryDequeueDatagram(out OutgoingDatagram datagram) => _outbox.TryTake(out datagram);

    /// <summary>Takes the oldest membership change.</summary>
    /// <param name="change">The change.</param>
    /// <returns>Whether there was one.</returns>
    public bool TryDequeueEvent([NotNullWhen(true)] out MembershipChange? change) => _events.TryTake(out change!);

    /// <summary>Takes the oldest probe report.</summary>
    /// <param name="report">The report.</param>
    /// <returns>Whether there was one.</returns>
    public bool TryDequeueProbe(out ProbeReport report) => _reports.TryTake(out report);

    private void AdvanceDissemination(MeshInstant now)
    {
        if (_deadlines.TakeIfDue(SwimDeadline.GossipRound, now))
        {
            Gossip(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.AntiEntropy, now))
        {
            ExchangeTables(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.StateRound, now))
        {
            CompareStates(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.StateCollection, now))
        {
            CollectState(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.Healing, now))
        {
            Heal(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.Join, now))
        {
            AskSeeds(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.LeaveRetry, now))
        {
            AnnounceLeave(now);
        }

        if (_deadlines.TakeIfDue(SwimDeadline.LeaveEnd, now))
        {
            _leave.End();
        }
    }
}
