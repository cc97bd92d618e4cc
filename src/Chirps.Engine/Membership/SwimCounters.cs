using System.ComponentModel;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <summary>What an engine has done since it was created. Counters only grow; lengths are current values. Only the owner of the engine may read them.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SwimCounters
{
    /// <summary>The number of message kinds, including the unused code 0.</summary>
    private const int Kinds = (int)MessageKind.Heartbeats + 1;

    private readonly long[] _faults = new long[Enum.GetValues<DecodeFault>().Length];
    private readonly long[] _drops = new long[Enum.GetValues<DropReason>().Length];
    private readonly long[] _sent = new long[Kinds];
    private readonly long[] _sentBytes = new long[Kinds];
    private readonly long[] _received = new long[Kinds];
    private readonly long[] _receivedBytes = new long[Kinds];

    internal SwimCounters()
    {
    }

    /// <summary>Pings sent, for this node's own probes and for other members.</summary>
    public long PingsSent { get; internal set; }

    /// <summary>Acks sent, direct and relayed.</summary>
    public long AcksSent { get; internal set; }

    /// <summary>Requests for indirect probes sent.</summary>
    public long PingRequestsSent { get; internal set; }

    /// <summary>Nacks sent.</summary>
    public long NacksSent { get; internal set; }

    /// <summary>Answers sent to pings for another identity.</summary>
    public long WrongIdentitiesSent { get; internal set; }

    /// <summary>Datagrams sent, of any kind.</summary>
    public long DatagramsSent { get; private set; }

    /// <summary>Bytes of those datagrams, without the carrier's overhead.</summary>
    public long BytesSent { get; private set; }

    /// <summary>Valid datagrams received, of any kind.</summary>
    public long DatagramsReceived { get; private set; }

    /// <summary>Probes answered in time.</summary>
    public long ProbesSucceeded { get; internal set; }

    /// <summary>Probes not answered in time.</summary>
    public long ProbesFailed { get; internal set; }

    /// <summary>Gossip rounds with updates to send.</summary>
    public long GossipRounds { get; internal set; }

    /// <summary>Table comparisons started.</summary>
    public long AntiEntropyRounds { get; internal set; }

    /// <summary>Table summaries received that differed from this node's.</summary>
    public long AntiEntropyDifferences { get; internal set; }

    /// <summary>Datagrams sent to dead members or to seeds, to find the other side of a partition.</summary>
    public long HealingAttempts { get; internal set; }

    /// <summary>Join requests sent.</summary>
    public long JoinsSent { get; internal set; }

    /// <summary>Newer facts that were applied.</summary>
    public long MergesApplied { get; internal set; }

    /// <summary>Members that were added because they were unknown before.</summary>
    public long MergesNew { get; internal set; }

    /// <summary>Facts that were already known, or older.</summary>
    public long MergesStale { get; internal set; }

    /// <summary>Suspicions by another accuser that shortened a running suspicion.</summary>
    public long Confirmations { get; internal set; }

    /// <summary>Suspicions of unknown members, which are ignored, and deaths of unknown members, which are remembered.</summary>
    public long MergesUnknown { get; internal set; }

    /// <summary>Rumors about this node that it refuted.</summary>
    public long Refutations { get; internal set; }

    /// <summary>Times this process took the next generation because other members knew a later one of its name.</summary>
    public long GenerationsTaken { get; internal set; }

    /// <summary>Members asked which of their processes is running, because another member reported a new one.</summary>
    public long HearsayAsked { get; internal set; }

    /// <summary>Facts about this node's name that only another process of that name can have created.</summary>
    public long IdentityConflicts { get; internal set; }

    /// <summary>Members this node declared dead because their suspicion expired.</summary>
    public long DeathsDeclared { get; internal set; }

    /// <summary>Stale facts answered with the newer one.</summary>
    public long StaleAnswers { get; internal set; }

    /// <summary>Times the owner of the engine reported that this process was slow.</summary>
    public long RuntimePressures { get; internal set; }

    /// <summary>Failed probes that did not raise a suspicion, for example because this process was slow.</summary>
    public long VerdictsWithheld { get; internal set; }

    /// <summary>Times the protocol timer fired more than a period late.</summary>
    public long LateTimers { get; internal set; }

    /// <summary>Dead and left members removed from the table.</summary>
    public long Reaped { get; internal set; }

    /// <summary>Datagrams with key-values sent.</summary>
    public long StateDeltasSent { get; internal set; }

    /// <summary>Runs of another node's key-values that were newer and were applied.</summary>
    public long StateDeltasApplied { get; internal set; }

    /// <summary>Times that relayed key-values were proven by the signature of their owner.</summary>
    public long StatesProven { get; internal set; }

    /// <summary>Transfers created for streams.</summary>
    public long Transfers { get; internal set; }

    /// <summary>Updates waiting to be gossiped.</summary>
    public int GossipQueueLength { get; internal set; }

    /// <summary>Datagrams waiting to be taken.</summary>
    public int OutboxLength { get; internal set; }

    /// <summary>Events waiting to be taken.</summary>
    public int EventsLength { get; internal set; }

    /// <summary>Returns the number of datagrams refused for a reason.</summary>
    /// <param name="fault">The reason.</param>
    /// <returns>The count.</returns>
    public long Rejected(DecodeFault fault) => _faults[(int)fault];

    /// <summary>Returns the number of inputs and outputs dropped for a reason.</summary>
    /// <param name="reason">The reason.</param>
    /// <returns>The count.</returns>
    public long Dropped(DropReason reason) => _drops[(int)reason];

    /// <summary>Returns the number of datagrams of a kind that were sent.</summary>
    public long Sent(MessageKind kind) => _sent[(int)kind];

    /// <summary>Returns the bytes of the datagrams of a kind that were sent.</summary>
    public long SentBytes(MessageKind kind) => _sentBytes[(int)kind];

    /// <summary>Returns the number of valid datagrams of a kind that were received.</summary>
    public long Received(MessageKind kind) => _received[(int)kind];

    /// <summary>Returns the bytes of the valid datagrams of a kind that were received.</summary>
    public long ReceivedBytes(MessageKind kind) => _receivedBytes[(int)kind];

    internal void Send(MessageKind kind, int bytes)
    {
        DatagramsSent++;
        BytesSent += bytes;
        _sent[(int)kind]++;
        _sentBytes[(int)kind] += bytes;
    }

    internal void Receive(MessageKind kind, int bytes)
    {
        DatagramsReceived++;
        _received[(int)kind]++;
        _receivedBytes[(int)kind] += bytes;
    }

    internal void Reject(DecodeFault fault) => _faults[(int)fault]++;

    internal void Drop(DropReason reason, int count = 1) => _drops[(int)reason] += count;
}
