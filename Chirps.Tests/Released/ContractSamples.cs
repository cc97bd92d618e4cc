using System.Collections;
using System.Reflection;

namespace Chirps.Tests.Released;

/// <summary>One value of each public type, with no property at its default.</summary>
internal static class ContractSamples
{
    private static readonly DateTimeOffset _at = new(2026, 3, 4, 5, 6, 7, 89, TimeSpan.FromHours(2));
    private static readonly Guid _id = new("00112233-4455-6677-8899-aabbccddeeff");
    private static readonly byte[] _bytes = [1, 2, 3, 250];

    /// <summary>Returns the values; for a released version, without types and properties that were added later.</summary>
    public static object[] All(string? version = null)
    {
        var isFirst = version == "0.1";
        NodeId a = new("node-a"), b = new("b"), observer = isFirst ? default : new NodeId("observer");
        Chirps.MemberInfo member = new(a, MemberState.Suspect, 7, 8, "10.0.0.1:42000", _at);
        if (version is not ("0.1" or "0.2" or "0.3"))
        {
            member = member with { Roles = ["web", "cache"], Zone = "west" };
        }

        var headers = version is "0.1" or "0.2" or "0.3" ? null : new MessageHeaders { ["tenant"] = "42" };
        LaneStatistics lane = new(1, 2, 3, 4, 5, 6);
        AccusationHelper helper = new(b, true);
        AccusationConfirmation confirmation = new(b, _at, true);
        MemberAccusation accusation = new(9, 10, a, _at, [helper], new List<AccusationConfirmation> { confirmation, confirmation }, AccusationResult.Left, _at, b);
        SendReceipt receipt = new(SendOutcome.Queued, _id, SendFailure.Refused, 11, 12) { IsDuplicate = version is not ("0.1" or "0.2" or "0.3" or "0.4" or "0.5" or "0.6") };
        MemberReceipt one = new(a, receipt);
        SubscriptionStatus subscription = new("topic", 1, 2, 3, 4);
        object[] later = isFirst ? [] : [MeshRequestFailure.HandlerFailed];
        return
        [
            a, member, MemberState.Left, lane, new LinkStatistics(true, true, TimeSpan.FromMilliseconds(3), TimeSpan.FromMilliseconds(2), 1, 2, 3, 4, 5, 6, "Full", _at, [lane]),
            helper, confirmation, accusation, AccusationResult.Refuted, new MemberEvidence(1.5, TimeSpan.FromMilliseconds(4), [accusation]),
            new MemberJoined(1, member, _at) { Observer = observer }, new MemberLeft(2, member, _at) { Observer = observer }, new MemberUpdated(3, member, _at) { Observer = observer },
            new MemberStatusChanged(4, member, _at, MemberState.Suspect, MemberState.Dead, b) { Observer = observer },
            new MeshMessage(a, "topic", MessageProfile.Durable, _id, _bytes) { To = observer, IsBroadcast = !isFirst, Headers = headers ?? MessageHeaders.Empty }, MessageProfile.Ephemeral,
            new MeshStatus(member, true, 1, 2, 3, 4, 5, 6, 7, 8, new List<SubscriptionStatus> { subscription }, "ngtcp2"), subscription,
            new OutboxEvent(OutboxEventKind.Emptied, "channel", [_id], 1, [2, 3], 4, _at, true), OutboxEventKind.Refused,
            new SendOptions(TimeSpan.FromSeconds(1), true, 2, _id, "key") { Headers = headers }, receipt, SendOutcome.Rejected, SendFailure.OutboxFull, one, new BroadcastReceipt([one, one], receipt),
            new StateItem("key", _bytes, 5), new StateEvent(1, StateEventKind.Reset, a, "key", _bytes, 2, _at, true) { Observer = observer }, StateEventKind.Deleted, StateOutcome.OverQuota,

            // Types that contain other public types, and user types that contain or extend them.
            new DurableEntry(_bytes, "topic", "key", _id, a, 1, 2, _at, new DurableDeadLetter("refused", "channel", 1, 2, "sub")) { Headers = headers ?? MessageHeaders.Empty },
            new RaftGroupMessage(b, _bytes, 3),
            new Order(a, [member, member], MessageProfile.Durable, new() { [b] = receipt }),
            new MemberBanned(5, member, _at, "why") { Observer = observer }, new Dictionary<NodeId, Chirps.MemberInfo[]> { [a] = [member] },
            .. later,
            .. version is "0.1" or "0.2" ? [] : (object[])[new KnownCluster("eu", [a, b], true), new ClusterCaller("eu", a), ClusterCallFailure.Lost],
            .. version is "0.1" or "0.2" or "0.3" ? [] : (object[])[new EmitReceipt(_id, 2, [one]), headers!],
            .. version is "0.1" or "0.2" or "0.3" or "0.4" or "0.5" or "0.6" ? [] : (object[])[new DelayedMessage(_id), new RecurringMessage("nightly", _at)],
        ];
    }

    /// <summary>Returns the whole content of a value as text, because records compare lists only by reference.</summary>
    public static string Text(object? value) => value switch
    {
        null => "null",
        string or Guid or TimeSpan or Enum or IConvertible => $"{value.GetType().Name}:{value}",
        DateTimeOffset at => $"{at:O}",
        ReadOnlyMemory<byte> bytes => Convert.ToHexString(bytes.Span),
        IEnumerable list => $"[{string.Join(", ", list.Cast<object?>().Select(Text))}]",
        _ => $"{value.GetType().FullName}({string.Join(", ", Properties(value).Select(one => $"{one.Name}={Text(one.GetValue(value))}"))})",
    };

    /// <summary>Returns the properties with default values, which would not prove anything.</summary>
    public static IEnumerable<string> Defaults(object value)
    {
        if (value is Enum)
        {
            return Convert.ToInt32(value) == 0 ? [value.GetType().Name] : [];
        }

        return Properties(value)
            .Where(IsStored)
            .Where(one => one.GetValue(value) is not { } now || (now is ValueType && now.Equals(Activator.CreateInstance(now.GetType()))))
            .Select(one => $"{value.GetType().Name}.{one.Name}");
    }

    private static bool IsStored(PropertyInfo property) => property.CanWrite || !property.IsDefined(typeof(System.Text.Json.Serialization.JsonIgnoreAttribute));

    private static IEnumerable<PropertyInfo> Properties(object value)
        => value.GetType().GetProperties(BindingFlags.Instance | BindingFlags.Public).Where(one => one.GetIndexParameters().Length == 0).OrderBy(one => one.Name, StringComparer.Ordinal);
}

/// <summary>A user type that contains public types of Chirps.</summary>
[GenerateSerializer, Alias("Proof.Order")]
public sealed record Order(
    [property: Id(0)] NodeId Node,
    [property: Id(1)] List<Chirps.MemberInfo> Members,
    [property: Id(2)] MessageProfile Profile,
    [property: Id(3)] Dictionary<NodeId, SendReceipt> Receipts);

/// <summary>A user type that derives from a public type of Chirps.</summary>
[GenerateSerializer, Alias("Proof.MemberBanned")]
public sealed record MemberBanned(ulong Version, Chirps.MemberInfo Member, DateTimeOffset At, [property: Id(0)] string Why) : MembershipEvent(Version, Member, At);
