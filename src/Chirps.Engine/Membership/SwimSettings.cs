using Chirps.Engine.Detection;
using Chirps.Engine.State;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <summary>The settings of <see cref="SwimEngine"/>. Immutable; call <see cref="Validate"/> before use.</summary>
/// <remarks>
/// How the <see cref="Lan"/> values work together. All members declare a crash after: the first probe of the victim (with n
/// members about one probe of it starts per period, so the wait is exponential with mean one period), the period of that probe,
/// the suspicion, and about half a second of gossip. Only the first term has a long tail, so the period is short and the
/// suspicion gets the rest. At 100 members an update reaches all in 0.3 to 0.5 s (fanout 3 every 100 ms, and piggybacking). A live
/// suspect must receive the suspicion and its refutation must come back, so the shortest suspicion is one second, and grows with
/// log n from 100 members on. A suspicion by one accuser alone lasts three times as long. Three confirmations shorten it to the
/// minimum; a real crash produces them within a period or two, because the helpers then probe the member too.
/// A false suspicion, caused by lost datagrams between a few members, gets no confirmations and so has three seconds to be refuted.
/// </remarks>
public sealed record SwimSettings
{
    /// <summary>Values for one data center: all members declare a crash in well under three seconds.</summary>
    public static SwimSettings Lan { get; } = new();

    /// <summary>Values for members on several continents: round trips of up to half a second, and rare bursts of packet loss.</summary>
    public static SwimSettings Wan { get; } = new()
    {
        Period = TimeSpan.FromSeconds(2),
        RttTimeout = TimeSpan.FromMilliseconds(800),
        RttTimeoutMin = TimeSpan.FromMilliseconds(200),
        SuspicionMin = TimeSpan.FromSeconds(6),
        GossipInterval = TimeSpan.FromMilliseconds(500),
        GossipFanout = 4,
        GossipToDead = TimeSpan.FromSeconds(60),
        AntiEntropyInterval = TimeSpan.FromSeconds(30),
        HealInterval = TimeSpan.FromSeconds(5),
        JoinRetry = TimeSpan.FromSeconds(1),
        JoinRetryMax = TimeSpan.FromSeconds(10),
        LeaveRetry = TimeSpan.FromSeconds(1),
        LeaveTimeout = TimeSpan.FromSeconds(6),
    };

    /// <summary>Values for members on one machine: demos and tests.</summary>
    public static SwimSettings Local { get; } = new()
    {
        RttTimeout = TimeSpan.FromMilliseconds(60),
        RttTimeoutMin = TimeSpan.FromMilliseconds(30),
        IndirectProbes = 1,
        SuspicionMin = TimeSpan.FromMilliseconds(600),
        SuspicionConfirmations = 1,
        GossipInterval = TimeSpan.FromMilliseconds(50),
        AntiEntropyInterval = TimeSpan.FromSeconds(5),
        LeaveTimeout = TimeSpan.FromSeconds(1),
    };

    /// <summary>The interval between two probes by this node, each of another member.</summary>
    /// <remarks>A shorter period detects failures sooner and costs a round trip each time. It must leave room after <see cref="RttTimeout"/> for the indirect probe and its nack. A node with poor
    /// local health uses a longer period (Lifeguard).</remarks>
    /// <value>200 ms by default, or twice a configured <see cref="RttTimeout"/> that would not fit.</value>
    public TimeSpan Period { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The longest wait for a direct answer before other members are asked for indirect probes.</summary>
    /// <remarks>Set it above the usual round trip with its jitter, and to at most 60 % of <see cref="Period"/>. A node with poor local health waits longer.</remarks>
    /// <value>80 ms by default.</value>
    public TimeSpan RttTimeout { get; init; } = TimeSpan.FromMilliseconds(80);

    /// <summary>The shortest wait for a direct answer.</summary>
    /// <remarks>The wait adapts to how long each member usually takes to answer (RFC 6298), between this and <see cref="RttTimeout"/>. A shorter wait asks other members sooner, and more often without
    /// need.</remarks>
    /// <value>40 ms by default.</value>
    public TimeSpan RttTimeoutMin { get; init; } = TimeSpan.FromMilliseconds(40);

    /// <summary>How many helpers are asked to probe a member that did not answer (k in the SWIM paper, section 3.1).</summary>
    /// <remarks>With 10 % packet loss and three helpers, a live member seems silent once in about 130 probes. 0 turns indirect probes off.</remarks>
    /// <value>3 by default, at most 8.</value>
    public int IndirectProbes { get; init; } = 3;

    /// <summary>The share of its waiting time after which a member asked for an indirect probe reports that it got no answer.</summary>
    /// <remarks>Lifeguard paper: early enough that the report arrives before the requester's period ends. The waiting time is the rest of the period after <see cref="RttTimeout"/>.</remarks>
    /// <value>0.8 by default.</value>
    public double NackShare { get; init; } = 0.8;

    /// <summary>How many indirect probes for other members may run at once; further requests are refused and counted.</summary>
    /// <value>64 by default.</value>
    public int HelpedProbesMax { get; init; } = 64;

    /// <summary>The number of steps by which a node rates its own slowness, from 0 for healthy. A node probes less often with each step (S in the Lifeguard paper).</summary>
    /// <value>8 by default; 1 turns it off.</value>
    public int LocalHealthMax { get; init; } = 8;

    /// <summary>Lengthens suspicions in large clusters: with n members, one lasts at least this many times <c>max(1, log10 n) * Period</c> (memberlist's formula).</summary>
    /// <remarks>With the defaults, that exceeds <see cref="SuspicionMin"/> from about 100 members on.</remarks>
    /// <value>2.5 by default.</value>
    public double SuspicionMultiplier { get; init; } = 2.5;

    /// <summary>The shortest duration of a suspicion, at any cluster size.</summary>
    /// <remarks>The suspicion must reach the suspect, and its refutation must come back. About three times the time that gossip takes to reach all members leaves a reserve for packet loss.</remarks>
    /// <value>One second by default.</value>
    public TimeSpan SuspicionMin { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How many times longer than the shortest duration a suspicion lasts if no other member confirms it (Lifeguard paper).</summary>
    /// <value>3 by default.</value>
    public double SuspicionMaxMultiplier { get; init; } = 3;

    /// <summary>How many other members must confirm a suspicion to shorten it from the longest duration to the shortest (K in the Lifeguard paper).</summary>
    /// <remarks>If fewer members can confirm, the shortest duration applies
    /// at once. While many members are suspect at the same time, fewer confirmations are enough.</remarks>
    /// <value>3 by default.</value>
    public int SuspicionConfirmations { get; init; } = 3;

    /// <summary>How long a new process that has not answered a probe yet is not declared dead. On a busy machine, it compiles code for seconds after it has joined.</summary>
    internal TimeSpan StartGrace { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The same after a member has had to refute an accusation.</summary>
    internal TimeSpan BusyStartGrace { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>How often a node gossips each update: with n members, this many times <c>ceil(log10(n+1))</c> (SWIM paper, section 4.1).</summary>
    /// <value>4 by default.</value>
    public int RetransmitMultiplier { get; init; } = 4;

    /// <summary>How often queued updates are sent, in addition to those that are piggybacked on probes.</summary>
    /// <value>100 ms by default.</value>
    public TimeSpan GossipInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The number of random members that each gossip round reaches.</summary>
    /// <remarks>One more from 100 members on, two more from 1,000 on.</remarks>
    /// <value>3 by default.</value>
    public int GossipFanout { get; init; } = 3;

    /// <summary>How long a member still receives gossip after it was declared dead.</summary>
    /// <remarks>A member that is still alive learns of its death this way and can refute it.</remarks>
    /// <value>30 seconds by default.</value>
    public TimeSpan GossipToDead { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The smallest limit of the gossip queue; the limit is the larger of this and twice the number of members.</summary>
    /// <value>64 by default.</value>
    public int GossipQueueMin { get; init; } = 64;

    /// <summary>Whether a member table of more than 16 datagrams is sent over a stream.</summary>
    /// <remarks>Protects nodes that join large clusters from the loss of single datagrams. Only if the owner of the engine carries transfers.</remarks>
    /// <value>False by default.</value>
    public bool LargeTablesOnStreams { get; init; }

    /// <summary>How often the member table is compared with that of one random member.</summary>
    /// <remarks>This repairs what gossip lost. It costs one datagram of about 330 bytes if both tables agree, else the facts that differ. Above 32 members the interval is multiplied by
    /// <c>ceil(log2 n - 5) + 1</c> (memberlist's push/pull scale).</remarks>
    /// <value>10 seconds by default.</value>
    public TimeSpan AntiEntropyInterval { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How often this node may contact a dead member, or a seed that is not a member, to detect that a partition has healed.</summary>
    /// <remarks>Each time, a dead member is contacted with probability dead / (live + 1), as in chitchat.</remarks>
    /// <value>One second by default.</value>
    public TimeSpan HealInterval { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long members that died or left stay in the list of members. Their names are then remembered for the same time, to reject outdated reports.</summary>
    /// <remarks>After a partition that lasts longer, the two sides find each other only through a seed.</remarks>
    /// <value>One hour by default.</value>
    public TimeSpan TombstoneTime { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The number of tombstones outside the table; the oldest is dropped first.</summary>
    /// <value>512 by default.</value>
    public int TombstonesMax { get; init; } = 512;

    /// <summary>The maximum number of members in the table, including this node and dead ones.</summary>
    /// <remarks>Further members are refused and counted.</remarks>
    /// <value>1,000 by default.</value>
    public int MembersMax { get; init; } = 1000;

    /// <summary>The size of the largest datagram sent.</summary>
    /// <remarks>1178 bytes fit into the datagram frame of a QUIC connection at the minimum MTU.</remarks>
    /// <value>1178 bytes by default, at least 600.</value>
    public int DatagramBytesMax { get; init; } = 1178;

    /// <summary>The number of datagrams that may wait to be taken, for each urgency; further ones are dropped and counted.</summary>
    /// <value>1,024 by default.</value>
    public int OutboxMax { get; init; } = 1024;

    /// <summary>The number of events that may wait to be taken; the oldest are overwritten, which leaves a gap in the versions.</summary>
    /// <value>4,096 by default.</value>
    public int EventsMax { get; init; } = 4096;

    /// <summary>The number of probe reports that may wait to be taken; the oldest are overwritten.</summary>
    /// <value>256 by default.</value>
    public int ProbeReportsMax { get; init; } = 256;

    /// <summary>How long to wait for a seed's answer before the first retry.</summary>
    /// <remarks>The wait doubles with each retry, and up to half of it is added at random.</remarks>
    /// <value>500 ms by default.</value>
    public TimeSpan JoinRetry { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The longest wait between retries.</summary>
    /// <value>5 seconds by default.</value>
    public TimeSpan JoinRetryMax { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How many members must acknowledge a leave before the process may end without waiting for the others.</summary>
    /// <remarks>Fewer if there are fewer members.</remarks>
    /// <value>3 by default.</value>
    public int LeaveAcks { get; init; } = 3;

    /// <summary>How often the leave is announced again to members that have not acknowledged it.</summary>
    /// <value>200 ms by default.</value>
    public TimeSpan LeaveRetry { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>How long a leaving node waits for acknowledgments.</summary>
    /// <value>2 seconds by default.</value>
    public TimeSpan LeaveTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How failures are detected: by probes (<c>Swim</c>) or by heartbeats (<c>Phi</c>). Must be the same on all nodes.</summary>
    /// <remarks>Probes cost the same at any cluster size. Heartbeats adapt to slow networks without tuning.</remarks>
    /// <value>Probes by default.</value>
    public DetectorKind Detector { get; init; } = DetectorKind.Swim;

    /// <summary>The number of mean intervals without a heartbeat after which the phi detector suspects a member.</summary>
    /// <remarks>A live member reaches 8 by chance once in 3,000 intervals. A lower value detects failures sooner, and raises more false suspicions.</remarks>
    /// <value>8 by default.</value>
    public double PhiThreshold { get; init; } = 8;

    /// <summary>A pause of a member that the phi detector tolerates.</summary>
    /// <remarks>It covers garbage collections and short overload (Akka), and adds to the detection time.</remarks>
    /// <value>500 ms by default.</value>
    public TimeSpan PhiAcceptablePause { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The settings of the shared key-value state.</summary>
    public StateSettings State { get; init; } = new();

    /// <summary>Checks all rules.</summary>
    /// <returns>The broken rules; empty when the settings are valid.</returns>
    public IReadOnlyList<SettingProblem> Validate()
    {
        var problems = new List<SettingProblem>();
        Positive(problems, nameof(Period), Period);
        Positive(problems, nameof(RttTimeout), RttTimeout);
        Positive(problems, nameof(SuspicionMin), SuspicionMin);
        Positive(problems, nameof(GossipInterval), GossipInterval);
        Positive(problems, nameof(GossipToDead), GossipToDead);
        Positive(problems, nameof(AntiEntropyInterval), AntiEntropyInterval);
        Positive(problems, nameof(HealInterval), HealInterval);
        Positive(problems, nameof(TombstoneTime), TombstoneTime);
        Positive(problems, nameof(JoinRetry), JoinRetry);
        Positive(problems, nameof(LeaveRetry), LeaveRetry);
        Positive(problems, nameof(LeaveTimeout), LeaveTimeout);
        Require(problems, RttTimeout <= Period * 0.6, nameof(RttTimeout), "must be at most 60 % of Period, so that an indirect probe and its nack fit");
        Positive(problems, nameof(RttTimeoutMin), RttTimeoutMin);
        Require(problems, RttTimeoutMin <= RttTimeout, nameof(RttTimeoutMin), "must be at most RttTimeout");
        Require(problems, JoinRetryMax >= JoinRetry, nameof(JoinRetryMax), "must be at least JoinRetry");
        Require(problems, NackShare is > 0 and <= 0.9, nameof(NackShare), "must be above 0 and at most 0.9, so that the nack arrives in time");
        Require(problems, SuspicionMultiplier is > 0 and <= 100, nameof(SuspicionMultiplier), "must be above 0 and at most 100");
        Require(problems, SuspicionMaxMultiplier is >= 1 and <= 100, nameof(SuspicionMaxMultiplier), "must be from 1 to 100");
        Within(problems, nameof(IndirectProbes), IndirectProbes, 0, 8);
        Within(problems, nameof(HelpedProbesMax), HelpedProbesMax, 1, 10_000);
        Within(problems, nameof(LocalHealthMax), LocalHealthMax, 1, 64);
        Within(problems, nameof(SuspicionConfirmations), SuspicionConfirmations, 0, 16);
        Within(problems, nameof(RetransmitMultiplier), RetransmitMultiplier, 1, 100);
        Within(problems, nameof(GossipFanout), GossipFanout, 1, 16);
        Within(problems, nameof(GossipQueueMin), GossipQueueMin, 1, 100_000);
        Within(problems, nameof(TombstonesMax), TombstonesMax, 1, 100_000);
        Within(problems, nameof(MembersMax), MembersMax, 1, 10_000);
        Within(problems, nameof(DatagramBytesMax), DatagramBytesMax, 600, SwimCodec.DatagramBytesMax);
        Within(problems, nameof(OutboxMax), OutboxMax, 16, 1_000_000);
        Within(problems, nameof(EventsMax), EventsMax, 1, 1_000_000);
        Within(problems, nameof(ProbeReportsMax), ProbeReportsMax, 1, 1_000_000);
        Within(problems, nameof(LeaveAcks), LeaveAcks, 1, 16);
        Positive(problems, nameof(PhiAcceptablePause), PhiAcceptablePause);
        Require(problems, PhiThreshold is >= 1 and <= 1_000, nameof(PhiThreshold), "must be from 1 to 1000");
        State.Validate(problems);
        return problems;
    }

    private static void Positive(List<SettingProblem> problems, string key, TimeSpan value) =>
        Require(problems, value >= TimeSpan.FromMilliseconds(1) && value <= TimeSpan.FromDays(30), key, "must be from one millisecond to 30 days");

    private static void Within(List<SettingProblem> problems, string key, int value, int min, int max) =>
        Require(problems, value >= min && value <= max, key, $"must be from {min} to {max}");

    private static void Require(List<SettingProblem> problems, bool holds, string key, string message)
    {
        if (!holds)
        {
            problems.Add(new SettingProblem(key, $"{key} {message}."));
        }
    }
}
