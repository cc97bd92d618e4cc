using System.Diagnostics.Metrics;
using Chirps.Engine.Membership;
using Chirps.Node.Credentials;
using Chirps.Node.Metrics;
using Chirps.Node.Streams;
using Chirps.Quic;

namespace Chirps.Node;

/// <summary>Why a message or datagram was lost on this node. The values of the metric label <c>reason</c>.</summary>
internal enum LossReason
{
    NoSubscriber,
    SubscriberFull,
    NotConnected,
    QueueFull,
    InboxFull,
    Malformed,
    WrongCarrier,
    TooLarge,
}

/// <summary>How a message differs from the type that it was read as.</summary>
internal enum TypeMismatch
{
    Dropped,
    Missing,
    Null,
}

/// <summary>Why a handler failed.</summary>
internal enum HandlerFailure
{
    Threw,
    Unreadable,
}

/// <summary>
/// The metrics of one node. Their names are those of the published Chirps and gossip-membership documentation. Each
/// node has its own instance, so two nodes in one process do not mix.
/// </summary>
internal sealed class MeshMetrics : IDisposable
{
    private static readonly MetricLabels _profiles = MetricLabels.Of<Profile>("profile");
    private static readonly MetricLabels _endings = MetricLabels.Of("outcome", "refuted", "dead", "left");
    private static readonly int _outcomeCount = Enum.GetValues<Outcome>().Length;

    private readonly Meter _meter;
    private readonly CounterFamily _sent;
    private readonly CounterFamily _received;
    private readonly CounterFamily _bytesSent;
    private readonly CounterFamily _bytesReceived;
    private readonly CounterFamily _drops;
    private readonly CounterFamily _unsent;
    private readonly CounterFamily _outcomes;
    private readonly CounterFamily _failures;
    private readonly CounterFamily _emits;
    private readonly CounterFamily _emitGaps;
    private readonly CounterFamily _interestUpdates;
    private readonly CounterFamily _handlers;
    private readonly CounterFamily _mismatches;
    private readonly CounterFamily _connected;
    private readonly CounterFamily _handshakes;
    private readonly CounterFamily _retransmits;
    private readonly CounterFamily _conflicts;
    private readonly CounterFamily _duplicates;
    private readonly CounterFamily _disconnected;
    private readonly CounterFamily _replaced;
    private readonly CounterFamily _refused;
    private readonly CounterFamily _dials;
    private readonly CounterFamily _stalls;
    private readonly CounterFamily _transitions;
    private readonly CounterFamily _falsePositives;
    private readonly CounterFamily _reloads;
    private readonly CounterFamily _requests;
    private readonly CounterFamily _streamsOpened;
    private readonly CounterFamily _streamsRefused;
    private readonly CounterFamily _streamBytes;
    private readonly DurationHistogram _ping;
    private readonly DurationHistogram _probe;
    private readonly DurationHistogram _suspicion;
    private readonly DurationHistogram _delivery;
    private readonly DurationHistogram _handling;

    /// <summary>Creates the instruments of a node.</summary>
    /// <param name="meters">The scope of the node's meter.</param>
    /// <param name="cluster">The cluster's name.</param>
    /// <param name="node">The node's name. Both names distinguish nodes that share a factory.</param>
    public MeshMetrics(IMeterFactory meters, string cluster = "", string node = "")
    {
        // Not created by the factory, which would keep the meter, and with it a stopped node, until the process ends.
        _meter = new Meter(new MeterOptions(ChirpsTelemetry.MeterName) { Tags = [new("chirps.cluster", cluster), new("chirps.node", node)], Scope = meters });
        Table = new MetricTable(_meter);
        Table.Gauge("chirps.node.info", "1", "Always 1; the labels identify the node.", MetricLabels.Of("cluster", cluster).By(MetricLabels.Of("node", node)), _ => 1);
        _sent = Table.Counter("chirps.messages.sent", "{message}", "Messages handed to a backend, by profile.", _profiles);
        _received = Table.Counter("chirps.messages.received", "{message}", "Messages put into a subscriber's queue or handled by a group, by profile.", _profiles);
        _bytesSent = Table.Counter("chirps.payload.sent", "By", "Payload bytes handed to a backend, by profile.", _profiles);
        _bytesReceived = Table.Counter("chirps.payload.received", "By", "Payload bytes put into a subscriber's queue, by profile.", _profiles);
        _drops = Table.Counter("chirps.message.drops", "{message}", "Messages and datagrams lost on this node, by reason.", MetricLabels.Of<LossReason>("reason"));
        _unsent = Table.Counter(
            "swim.packets.unsent",
            "{packet}",
            "Membership packets that were not sent, because their target was not connected. Normal while a member or a seed is away; the protocol repeats them.");
        _outcomes = Table.Counter("chirps.sends", "{message}", "Finished sends by profile and outcome.", _profiles.By(MetricLabels.Of<Outcome>("outcome")));
        _failures = Table.Counter("chirps.send.failures", "{message}", "Finished sends that are not certain to have arrived, by reason.", MetricLabels.Of<FailureReason>("reason", skipped: 1));
        _emits = Table.Counter("chirps.emits", "{message}", "Emitted messages, by whether any member was to get them. Each copy also counts as a send.", "recipients", "some", "none");
        Losses = new Losses(Table);
        _emitGaps = Table.Counter("chirps.emit.gaps", "{report}", "Reports of members that could not deliver emitted messages to this node. Subscribers here may have missed some.");
        _interestUpdates = Table.Counter(
            "chirps.interest.updates",
            "{update}",
            "Updates of this node's subscriptions that were sent to a peer: a snapshot for each connection, then changes.",
            "kind",
            "snapshot",
            "changes");
        _handlers = Table.Counter(
            "chirps.handler.failures",
            "{message}",
            "Messages and requests whose handler threw, or that could not be read as the type that it expects.",
            MetricLabels.Of<HandlerFailure>("reason"));
        _mismatches = Table.Counter(
            "chirps.message.mismatches",
            "{message}",
            "Times a message was read as a type that it does not fit: a constructor parameter is missing, or else a member is dropped, or the message is null.",
            MetricLabels.Of<TypeMismatch>("reason"));
        _connected = Table.Counter("chirps.transport.connections.opened", "{connection}", "Connections established, by the side that dialed.", "direction", "outgoing", "incoming");
        _handshakes = Table.Counter(
            "chirps.transport.handshakes",
            "{handshake}",
            "Handshakes that led to a connection: full, resumed, resumed with early data (0-RTT), or over TCP.",
            MetricLabels.Of<HandshakeKind>("kind"));
        _conflicts = Table.Counter("swim.identity.conflicts", "{event}", "Times another process claimed a member's name and generation.");
        _retransmits = Table.Counter("chirps.retransmits", "{message}", "Control messages resent on another connection.");
        _duplicates = Table.Counter("chirps.duplicates", "{message}", "Control messages that were received again and not delivered again.");
        _disconnected = Table.Counter("chirps.transport.connections.closed", "{connection}", "Established connections that ended.");
        _replaced = Table.Counter(
            "chirps.transport.connections.replaced",
            "{connection}",
            "Connections that ended because another one to the same peer took their place. Does not grow in an idle mesh.");
        _refused = Table.Counter("chirps.transport.peers.refused", "{handshake}", "Handshakes refused by this node, by reason.", MetricLabels.Of<PeerRefusal>("reason", skipped: 1));
        _stalls = Table.Counter("chirps.transport.connections.stalled", "{connection}", "Connections that stalled, so that the peer was dialed again.");
        _dials = Table.Counter("chirps.transport.dials.failed", "{handshake}", "Dials of this node that did not lead to a connection.");
        _transitions = Table.Counter("chirps.swim.events", "{event}", "Membership changes by new status.", MetricLabels.Of<MemberStatus>("status"));
        _falsePositives = Table.Counter("swim.false.positives", "{member}", "Members that were suspected or declared dead, and came back as the same process.", "status", "suspect", "dead");
        _reloads = Table.Counter("chirps.tls.reloads", "{reload}", "Changes of certificate files, by whether they could be applied.", "result", "ok", "failed");
        _requests = Table.Counter(
            "chirps.tls.certificate.requests",
            "{request}",
            "Requests for certificates to this node, by reason of refusal; none: the certificate was signed.",
            MetricLabels.Of<CertificateRefusal>("refusal"));
        _streamsOpened = Table.Counter("chirps.streams.opened", "{stream}", "Byte streams opened, by which side opened them.", "direction", "outgoing", "incoming");
        _streamsRefused = Table.Counter("chirps.streams.refused", "{stream}", "Byte streams of other nodes that this node refused, by reason.", "reason", "not_listening", "too_many", "busy");
        _streamBytes = Table.Counter("chirps.streams.payload", "By", "Bytes written to byte streams, and received from them.", "direction", "outgoing", "incoming");
        _ping = Table.Histogram("chirps.ping.duration", "Round trip of answered direct pings.");
        _probe = Table.Histogram(
            "swim.probe.duration",
            "Round trip of answered probes: by the direct ping, or only after helpers were asked.",
            MetricLabels.Of("path", "direct", "indirect"),
            DurationHistogram.Short);
        _suspicion = Table.Histogram("swim.suspicion.duration", "Duration of suspicions, by outcome.", _endings, DurationHistogram.Long);
        _delivery = Table.Histogram("chirps.control.duration", "Time from the send of a Control message to its acknowledgement.");
        _handling = Table.Histogram(
            "chirps.handler.duration",
            "Time that the program's handlers take, for messages, requests and consumed channels. Every attempt counts.",
            MetricLabels.Of<HandlerCall>("kind"),
            DurationHistogram.Short);
    }

    /// <summary>All metrics, rendered for <c>/metrics</c>.</summary>
    public MetricTable Table { get; }

    public Losses Losses { get; }

    public void HandlerFailed(HandlerFailure failure) => _handlers.Add((int)failure);

    public void MessageMismatched(TypeMismatch mismatch) => _mismatches.Add((int)mismatch);

    /// <summary>Measures how long a handler takes, until the result is disposed of.</summary>
    public HandlerTiming TimeHandler(HandlerCall call) => new(_handling, call);

    public void MessageSent(Profile profile, int bytes)
    {
        _sent.Add((int)profile);
        _bytesSent.Add((int)profile, bytes);
    }

    public void MessageReceived(Profile profile, int bytes)
    {
        _received.Add((int)profile);
        _bytesReceived.Add((int)profile, bytes);
    }

    public void MessageDropped(LossReason reason) => _drops.Add((int)reason);

    /// <summary>Counts an Ephemeral message without a connection. Those of internal topics are hints, without which nothing is lost.</summary>
    public void EphemeralUnsent(string topic)
    {
        if (!Topics.IsInternal(topic))
        {
            MessageDropped(LossReason.NotConnected);
        }
    }

    /// <summary>Counts a membership packet without a connection. That is no loss: probes of an absent member end this way.</summary>
    public void MembershipPacketUnsent() => _unsent.Add();

    /// <summary>Counts a finished send.</summary>
    public void SendFinished(Profile profile, Outcome outcome, FailureReason reason)
    {
        _outcomes.Add(((int)profile * _outcomeCount) + (int)outcome);
        if (reason != FailureReason.None)
        {
            _failures.Add((int)reason - 1);
        }
    }

    public void Emitted(bool hasRecipient) => _emits.Add(hasRecipient ? 0 : 1);

    public void EmitsMissed() => _emitGaps.Add();

    public void InterestSent(bool isSnapshot) => _interestUpdates.Add(isSnapshot ? 0 : 1);

    /// <summary>Counts Control sends that have finished as delivered.</summary>
    /// <returns>Takes the time that each one took.</returns>
    public DurationHistogram.Batch ControlDelivered(int count)
    {
        _outcomes.Add(((int)Profile.Control * _outcomeCount) + (int)Outcome.Delivered, count);
        return new(_delivery);
    }

    public void Connected(bool outgoing, HandshakeKind handshake)
    {
        _connected.Add(outgoing ? 0 : 1);
        _handshakes.Add((int)handshake);
    }

    public void StreamOpened(bool isIncoming) => _streamsOpened.Add(isIncoming ? 1 : 0);

    public void StreamRefused(StreamFailure reason) => _streamsRefused.Add((int)reason - (int)StreamFailure.NotListening);

    public void StreamSent(int bytes) => _streamBytes.Add(0, bytes);

    public void StreamReceived(int bytes) => _streamBytes.Add(1, bytes);

    public void IdentityConflict() => _conflicts.Add();

    public void Retransmitted() => _retransmits.Add();

    public void DuplicateReceived() => _duplicates.Add();

    public void Disconnected(bool isReplaced)
    {
        _disconnected.Add();
        if (isReplaced)
        {
            _replaced.Add();
        }
    }

    public void PeerRefused(PeerRefusal refusal) => _refused.Add((int)refusal - 1);

    public void DialFailed() => _dials.Add();

    public void ConnectionStalled() => _stalls.Add();

    public void Transition(MemberStatus status) => _transitions.Add((int)status);

    public void CredentialsReloaded(bool succeeded) => _reloads.Add(succeeded ? 0 : 1);

    /// <summary>Counts a request for a certificate by a new node or a member.</summary>
    public void CertificateAsked(CertificateRefusal refusal) => _requests.Add((int)refusal);

    public void ProbeAnswered(TimeSpan roundTrip, bool indirect)
    {
        _probe.Record(roundTrip, indirect ? 1 : 0);
        if (!indirect)
        {
            _ping.Record(roundTrip);
        }
    }

    /// <summary>Records a suspicion that has ended.</summary>
    public void SuspicionEnded(TimeSpan duration, AccusationOutcome outcome) => _suspicion.Record(duration, (int)outcome - (int)AccusationOutcome.Refuted);

    /// <summary>Counts a member that was suspect or dead, and is alive.</summary>
    public void FalsePositive(MemberStatus was) => _falsePositives.Add(was == MemberStatus.Suspect ? 0 : 1);

    /// <summary>Publishes how long this node's certificate is still valid, negative once it has expired, and how long it is valid altogether.</summary>
    public void ObserveCertificate(Func<long> secondsLeft, Func<long> seconds)
    {
        Table.Gauge("chirps.tls.certificate.expiry", "s", "Time until the certificate of this node expires.", secondsLeft);
        Table.Gauge("chirps.tls.certificate.lifetime", "s", "The whole time for which the certificate of this node is valid.", seconds);
    }

    /// <summary>Publishes how long the authority of this node's certificate is still valid.</summary>
    public void ObserveAuthority(Func<double?> secondsLeft) => Table.Gauge(
        "chirps.tls.authority.expiry",
        "s",
        "Time until the authority of this node's certificate expires. NaN with development certificates.",
        MetricLabels.None,
        _ => Math.Floor(secondsLeft() ?? double.NaN));

    public void Dispose() => _meter.Dispose();
}
