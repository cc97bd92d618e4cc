using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Hosting.Http;

/// <summary><c>/api/members</c>: all members with their links and accusers, in one response.</summary>
internal static class MemberRows
{
    /// <summary>The maximum size of a value in the response, in bytes. Longer ones are omitted.</summary>
    private const int ValueBytesMax = 100;

    public static void MapMemberRows(this IEndpointRouteBuilder routes) => routes.MapGet("/api/members", async (IMeshNode node, TimeProvider clock, CancellationToken cancellationToken) =>
    {
        var view = node.Membership;
        var report = node.Report();
        var rows = new List<MemberRow>(view.Members.Count);
        foreach (var member in view.Members)
        {
            var evidence = member.Id == view.Self.Id ? null : await node.EvidenceAsync(member.Id, cancellationToken);
            rows.Add(Row(node, view, member, evidence));
        }

        return new MembersReply(view.Self.Id.ToNodeId(), node.Cluster, clock.GetUtcNow(), report.Joined, view.Version, report.LocalHealth, report.Transport, rows);
    });

    private static MemberRow Row(IMeshNode node, MembershipView view, Member member, EvidenceReport? evidence)
    {
        var link = node.Link(member.Id);
        var accuser = evidence is { Accusations: [.., var last] } && member.Status is MemberStatus.Suspect or MemberStatus.Dead ? last.Accuser : null;
        var labels = MemberLabels.Of(member, node);
        var direction = link is { Outgoing: true } ? "out" : "in";
        return new MemberRow(
            member.Id.ToNodeId(),
            member.Id == view.Self.Id,
            member.Status.ToState(),
            member.Address.ToString(),
            member.Generation.Value,
            member.Incarnation.Value,
            view.Since(member),
            link is { Connected: true } ? link.Transport.SmoothedRtt.TotalMilliseconds : evidence?.RoundTrip?.TotalMilliseconds,
            evidence?.Phi ?? 0,
            link is { Connected: true } ? $"{direction}, {link.Handshake}" : null,
            accuser.ToNodeId())
        {
            KeyValues = KeyValuesOf(node, member.Id),
            Version = MemberVersion.Of(node.ClusterState.Of(member.Id)),
            Streams = link?.Streams ?? 0,
            Roles = labels.Roles,
            Zone = labels.Zone,
            Disk = MemberDisk.Of(member, node)?.ToString(),
        };
    }

    private static Dictionary<string, string> KeyValuesOf(IMeshNode node, MemberId member)
    {
        var texts = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var item in node.StateOf(member).Where(static item => item.Value.Length <= ValueBytesMax && !item.Key.StartsWith("chirps", StringComparison.Ordinal)))
        {
            if (Utf8Text.Of(item.Value.Span) is { } text)
            {
                texts[item.Key] = text;
            }
        }

        return texts;
    }
}

/// <summary>The response of <c>/api/members</c>.</summary>
/// <param name="Node">The node that answers.</param>
/// <param name="Cluster">Its cluster.</param>
/// <param name="At">The current time, by its clock.</param>
/// <param name="Joined">Whether it has joined the mesh.</param>
/// <param name="MembershipVersion">The version of its last membership event.</param>
/// <param name="LocalHealth">Lifeguard's local health: 0 is healthy.</param>
/// <param name="Transport">The transport of the mesh.</param>
/// <param name="Members">The members.</param>
internal sealed record MembersReply(NodeId Node, string Cluster, DateTimeOffset At, bool Joined, ulong MembershipVersion, int LocalHealth, string Transport, IReadOnlyList<MemberRow> Members);

/// <summary>A member as seen by the node that answers.</summary>
/// <param name="Id">The name of the member.</param>
/// <param name="IsSelf">Whether it is the node that answers.</param>
/// <param name="State">The state of the member.</param>
/// <param name="Address">The address of the member.</param>
/// <param name="Generation">Identifies the process: it increases with each start.</param>
/// <param name="Incarnation">How often the member has refuted a false report about itself.</param>
/// <param name="Since">When the node learned of the state.</param>
/// <param name="RttMilliseconds">The round-trip time of the connection, or of probes if there is none.</param>
/// <param name="Phi">How overdue the heartbeat is, in mean intervals.</param>
/// <param name="Link">The direction and the handshake of the connection; <see langword="null"/> if there is none.</param>
/// <param name="AccusedBy">The accuser, while the member is suspect or dead.</param>
internal sealed record MemberRow(
    NodeId Id, bool IsSelf, MemberState State, string Address, ulong Generation, uint Incarnation, DateTimeOffset Since, double? RttMilliseconds, double Phi, string? Link, NodeId? AccusedBy)
{
    /// <summary>Short text values of the member, except those whose key starts with <c>chirps</c>; <see langword="null"/> from nodes before 0.3.0.</summary>
    public IReadOnlyDictionary<string, string>? KeyValues { get; init; }

    /// <summary>The version of Chirps that the member runs; <see langword="null"/> from nodes before 0.3.0.</summary>
    public string? Version { get; init; }

    /// <summary>The number of open byte streams with the member.</summary>
    public int Streams { get; init; }

    /// <summary>The roles of the member.</summary>
    public IReadOnlyList<string> Roles { get; init; } = [];

    /// <summary>The zone of the member; empty for none.</summary>
    public string Zone { get; init; } = "";

    /// <summary><c>Lasting</c> or <c>Temporary</c>; <see langword="null"/> if the member does not announce its disk.</summary>
    public string? Disk { get; init; }
}
