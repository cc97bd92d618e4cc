using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.State;
using Chirps.Iggy.Durable;
using Chirps.Node;

namespace Chirps.Hosting;

/// <summary>
/// Converts the node's types to those of the public API and back. Enums of both sides have the same names and numbers, which a test checks. Lists are converted to arrays, because Orleans has no
/// codec for the types that the compiler creates for collection expressions.
/// </summary>
internal static class ContractMapping
{
    public static MemberId ToMemberId(this NodeId id)
        => id.Value is { } name ? MemberId.Parse(name) : throw new ArgumentException("The node id is empty.", nameof(id));

    public static NodeId ToNodeId(this MemberId id) => new(id.ToString());

    public static Profile ToProfile(this MessageProfile profile)
        => profile is >= MessageProfile.Control and <= MessageProfile.Durable ? (Profile)profile : throw new ArgumentOutOfRangeException(nameof(profile), profile, "The profile does not exist.");

    public static MessageProfile ToContract(this Profile profile) => (MessageProfile)profile;

    public static SendSettings ToSettings(this SendOptions? options)
    {
        if (options is null)
        {
            return default;
        }

        var id = options.MessageId == Guid.Empty ? null : options.MessageId;
        return new SendSettings(options.Deadline, options.NoWait, options.Lane, id, options.OrderingKey) { Headers = options.Headers.ToBlock() };
    }

    /// <summary>Encodes headers as a <see cref="HeaderBlock"/>; <see langword="null"/> if there are none.</summary>
    /// <exception cref="ArgumentException">The headers are not valid. That is possible only if they were deserialized.</exception>
    public static byte[]? ToBlock(this MessageHeaders? headers)
    {
        if (headers is not { Count: > 0 })
        {
            return null;
        }

        return HeaderBlock.Encode(headers.Span) ?? throw new ArgumentException("The headers have an invalid name, or exceed a limit.", nameof(headers));
    }

    /// <summary>Decodes a valid <see cref="HeaderBlock"/>.</summary>
    public static MessageHeaders ToHeaders(this byte[]? block) => block is null ? MessageHeaders.Empty : MessageHeaders.FromValid(HeaderBlock.Decode(block));

    /// <summary>Returns the size of a message's payload and headers, for the limits of queues.</summary>
    public static int CountBytes(this MeshMessage message) => message.Payload.Length + message.Headers.Bytes;

    public static SendReceipt ToReceipt(this SendResult result) => new(
        (SendOutcome)result.Outcome,
        result.MessageId,
        result.Reason.ToFailure(),
        result.Offset,
        result.Partition)
    {
        IsDuplicate = result.IsDuplicate,
    };

    public static SendFailure ToFailure(this FailureReason reason) => (SendFailure)reason;

    public static BroadcastReceipt ToReceipt(this BroadcastResult result)
        => new(result.Members.Select(one => new MemberReceipt(one.Member.ToNodeId(), one.Result.ToReceipt())).ToArray(), result.Stored?.ToReceipt());

    public static MeshMessage<T> ToMessage<T>(this InboundMessage message, T value, string? topic = null)
        => new(message.From.ToNodeId(), topic ?? message.Topic, message.Profile.ToContract(), message.MessageId, value, message.IsBroadcast) { Headers = message.Headers.ToHeaders() };

    public static MemberState ToState(this MemberStatus status) => (MemberState)status;

    public static MemberInfo ToInfo(this Member member, DateTimeOffset since, MemberLabels labels) => new(
        member.Id.ToNodeId(),
        member.Status.ToState(),
        member.Generation.Value,
        member.Incarnation.Value,
        member.Address.ToString(),
        since)
    {
        Roles = labels.Roles,
        Zone = labels.Zone,
    };

    public static MemberInfo InfoOf(this IMeshNode node, Member member, MembershipView view) => member.ToInfo(view.Since(member), MemberLabels.Of(member, node));

    public static MemberInfo SelfInfo(this IMeshNode node)
    {
        var view = node.Membership;
        return node.InfoOf(view.Self, view);
    }

    public static MembershipEvent ToEvent(this MembershipRecord record, IMeshNode node)
    {
        var change = record.Change;
        var member = change.Member.ToInfo(record.At, MemberLabels.Of(change.Member, node));
        return change.Kind switch
        {
            MembershipChangeKind.Joined => new MemberJoined(change.Version, member, record.At),
            MembershipChangeKind.Left => new MemberLeft(change.Version, member, record.At),
            MembershipChangeKind.Updated => new MemberUpdated(change.Version, member, record.At),
            _ => new MemberStatusChanged(
                change.Version,
                member,
                record.At,
                change.OldStatus?.ToState() ?? MemberState.Alive,
                change.NewStatus.ToState(),
                change.Accuser.ToNodeId()),
        };
    }

    public static MemberEvidence ToEvidence(this EvidenceReport report)
        => new(report.Phi, report.RoundTrip, report.Accusations.Select(one => one.ToContract(report)).ToArray());

    private static MemberAccusation ToContract(this Accusation one, EvidenceReport report) => new(
        one.Generation.Value,
        one.Incarnation.Value,
        one.Accuser.ToNodeId(),
        report.TimeOf(one.At),
        one.Helpers.Select(helper => new AccusationHelper(helper.Helper.ToNodeId(), helper.Nacked)).ToArray(),
        one.Confirmations.Select(confirmation => new AccusationConfirmation(confirmation.By.ToNodeId(), report.TimeOf(confirmation.At), confirmation.IsWitness)).ToArray(),
        (AccusationResult)one.Outcome,
        one.EndedAt is { } end ? report.TimeOf(end) : null,
        one.EndedBy.ToNodeId());

    public static NodeId? ToNodeId(this MemberId? id) => id is { IsDefault: false } known ? known.ToNodeId() : null;

    public static MeshStatus Status(this IMeshNode node) => node.ToStatus(node.Report(), node.Membership);

    private static MeshStatus ToStatus(this IMeshNode node, NodeReport report, MembershipView view) => new(
        node.InfoOf(view.Self, view),
        report.Joined,
        view.Version,
        view.Count(MemberStatus.Alive),
        view.Count(MemberStatus.Suspect),
        view.Count(MemberStatus.Dead),
        view.Count(MemberStatus.Left),
        report.LocalHealth,
        report.Connections,
        report.PendingControl,
        report.Subscriptions.Select(one => new SubscriptionStatus(one.Topic, one.Queued, one.Capacity, one.Received, one.Dropped)).ToArray(),
        report.Transport);

    public static LinkStatistics ToStatistics(this LinkReport link) => new(
        link.Connected,
        link.Outgoing,
        link.Transport.SmoothedRtt,
        link.Transport.MinRtt,
        link.Transport.PacketsSent,
        link.Transport.PacketsReceived,
        link.Transport.BytesSent,
        link.Transport.BytesReceived,
        link.Transport.DatagramsLost,
        link.Transport.DatagramsDropped,
        link.Handshake.ToString(),
        link.ValidUntil,
        link.Lanes.Select(one => new LaneStatistics(one.Lane, one.Unsettled, one.Waiting, one.Bytes, one.Delivered, one.Retransmitted)).ToArray());

    public static StateOutcome ToOutcome(this StateWriteResult result) => (StateOutcome)result;

    /// <summary>Returns the key-values of a member. Empty if it has written none.</summary>
    public static IReadOnlyList<StateItem> StateOf(this IMeshNode node, MemberId owner) => node.ClusterState.Of(owner)?.ToItems() ?? [];

    public static StateItem[] ToItems(this NodeStateView view)
        => view.Entries.Select(entry => new StateItem(entry.Key, entry.Value, entry.Version)).ToArray();

    /// <summary>Converts a change. Only valid for changes of keys and resets.</summary>
    public static StateEvent ToEvent(this StateRecord record)
    {
        var change = record.Change;
        return new StateEvent(change.Number, (StateEventKind)change.Kind, change.Owner.ToNodeId(), change.Key, change.Value, change.Version, record.At, record.MissedBefore);
    }

    /// <summary>Converts a message and copies its payload, because the node reuses the buffer and Orleans caches the event.</summary>
    public static MeshMessage ToContract(this InboundMessage message, NodeId self) => new(
        message.From.ToNodeId(),
        message.Topic,
        message.Profile.ToContract(),
        message.MessageId,
        message.Payload.Span.ToOwnArray())
    {
        To = self,
        IsBroadcast = message.IsBroadcast,
        Headers = message.Headers.ToHeaders(),
    };

    public static SendReceipt ToReceipt(this ChannelReceipt receipt)
        => new((SendOutcome)receipt.Outcome, receipt.MessageId, receipt.Reason.ToFailure(), receipt.Offset, receipt.Partition) { IsDuplicate = receipt.IsDuplicate };

    public static OutboxEvent ToEvent(this OutboxChange change) => new(
        (OutboxEventKind)change.Kind,
        change.Channel,
        change.MessageIds,
        change.Partition,
        change.Offsets,
        change.Waiting,
        change.At,
        change.Missed);
}
