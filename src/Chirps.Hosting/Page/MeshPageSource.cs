using Chirps.Engine.Membership;
using Chirps.Hosting.Http;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Node.Metrics;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting.Page;

/// <summary>Reads the page's data from the mesh node of this process. The node is resolved on use, because it starts after this object is created.</summary>
internal sealed class MeshPageSource(IServiceProvider services, TimeProvider clock, bool dashboard, bool tokenNeeded) : IPageSource
{
    /// <summary>How many members have their evidence read per snapshot; with more members, they take turns.</summary>
    private const int EvidencePerSnapshot = 128;

    private const int EventsMax = 200;
    private const double ChangeWorthTelling = 0.02;

    private readonly Dictionary<MemberId, (double Phi, double? Probe)> _evidence = [];
    private readonly Dictionary<MemberId, PageLink> _links = [];
    private readonly Dictionary<MemberId, LinkTraffic> _traffic = [];
    private int _turn;

    public ulong Version => Node.Membership.Version;

    private MeshNode Node => services.GetRequiredService<MeshNode>();

    public PageSample Sample()
    {
        var text = new CounterText(Node.Metrics.ToPrometheusText());
        var losses = Enum.GetNames<LossReason>().Select(MetricTable.Label)
            .Select(reason => new PageLoss(reason, (long)(text.Sum("chirps_message_drops_total", $"reason=\"{reason}\"") ?? 0)))
            .Where(static loss => loss.Count > 0)
            .ToArray();
        return new PageSample(
            clock.GetUtcNow(),
            [.. Enum.GetValues<MessageProfile>().Select(profile => Traffic(text, profile))],
            losses.Sum(static loss => loss.Count),
            (long)(text.Sum("chirps_retransmits_total") ?? 0))
        {
            Losses = losses,
        };
    }

    /// <remarks>Not for concurrent calls: earlier measurements are kept for comparison.</remarks>
    public async Task<PageSnapshot> TakeSnapshotAsync(IReadOnlyList<PageSample> samples, CancellationToken cancellationToken)
    {
        var node = Node;
        var view = node.Membership;
        var report = node.Report();
        await AskAsync(node, view, cancellationToken);
        var checks = node.Health().Checks;
        var states = node.ClusterState.ToDictionary(one => one.Owner);
        return new PageSnapshot(
            new PageNode(
                view.Self.Id.ToString(),
                node.Cluster,
                MemberVersion.Own,
                report.Transport,
                report.Joined,
                report.LocalHealth,
                report.Connections,
                report.PendingControl,
                view.Version,
                // In whole minutes, otherwise it would change every second.
                (long?)new CounterText(node.Metrics.ToPrometheusText()).Sum("chirps_tls_certificate_expiry_seconds") / 60 * 60,
                dashboard,
                tokenNeeded,
                [.. report.Subscriptions.Select(one => new PageQueue(one.Topic, one.Queued, one.Capacity, one.Received, one.Dropped))],
                [.. checks.Where(static check => !check.IsGood).Select(static check => check.Line)],
                Waiting())
            {
                Clusters = Clusters(node, view),
                Notes = [.. checks.Where(static check => check.IsGood && check.Text != "ok").Select(static check => check.Line)],
            },
            [.. view.Members.Select(member => new PageMember(
                member.Id.ToString(),
                member.Status.ToState(),
                member.Generation.Value,
                member.Incarnation.Value,
                member.Address.ToString(),
                Rounded(view.Since(member)),
                states.TryGetValue(member.Id, out var state) ? state.Entries.Count : 0,
                state?.MaxVersion ?? 0)
            {
                Accuser = member.Status is MemberStatus.Suspect or MemberStatus.Dead ? Accuser(node.History(member.Id)) : null,
                Software = MemberVersion.Of(state),
                Labels = MemberLabels.Of(member, state).ToString(),
                Disk = MemberDisk.Of(member, state)?.ToString(),
            })],
            [.. view.Members.Where(member => member.Id != view.Self.Id).Select(member => Link(node, member))],
            [.. view.Members.SelectMany(member => node.History(member.Id)).OrderBy(record => record.Change.Version).TakeLast(EventsMax).Select(Event)],
            samples);
    }

    public async Task<PageMemberDetail?> MemberAsync(string id)
    {
        if (await MemberReply.OfAsync(Node, id) is not { } member)
        {
            return null;
        }

        var state = Node.StateOf(MemberId.Parse(id));
        var keys = state.OrderBy(item => item.Key, StringComparer.Ordinal).Take(PageMemberDetail.KeysMax).Select(PageKeyValue.Of).ToList();
        return new PageMemberDetail(member.Member, member.History, member.Evidence, member.Link, keys, state.Count - keys.Count) { Streams = Node.Streams.CountWith(MemberId.Parse(id)) };
    }

    /// <summary>Reads the evidence of a bounded number of members from the node's loop.</summary>
    private async Task AskAsync(MeshNode node, MembershipView view, CancellationToken cancellationToken)
    {
        var others = view.Members.Where(member => member.IsPresent && member.Id != view.Self.Id).ToList();
        for (var asked = 0; asked < Math.Min(EvidencePerSnapshot, others.Count); asked++)
        {
            _turn = (_turn + 1) % others.Count;
            var id = others[_turn].Id;
            if (await node.EvidenceAsync(id, cancellationToken) is { } evidence)
            {
                _evidence[id] = (Math.Round(evidence.Phi, 1), Milliseconds(evidence.RoundTrip));
            }
        }

        foreach (var id in _evidence.Keys.Union(_links.Keys).Where(id => !view.TryGet(id, out var member) || !member.IsPresent).ToList())
        {
            _evidence.Remove(id);
            _links.Remove(id);
            _traffic.Remove(id);
        }
    }

    private static IReadOnlyList<PageCluster> Clusters(MeshNode node, MembershipView view) =>
    [
        .. node.ClusterState.Select(static state => (state.Owner, Card: ClusterCard.Of(state)!))
            .Where(static one => one.Card is { TakesCalls: true })
            .GroupBy(static one => one.Card.Cluster, StringComparer.Ordinal)
            .OrderBy(static cluster => cluster.Key, StringComparer.Ordinal)
            .Select(cluster => new PageCluster(
                cluster.Key,
                cluster.Count(one => view.TryGet(one.Owner, out var member) && member.IsPresent),
                cluster.Any(static one => one.Card.State == ClusterCardState.Ambiguous))),
    ];

    private PageLink Link(MeshNode node, Member member)
    {
        var link = node.Link(member.Id);
        var isKnown = _evidence.TryGetValue(member.Id, out var evidence);
        var traffic = _traffic.GetValueOrDefault(member.Id).Next(clock.GetTimestamp(), link is { Connected: true } ? link.Transport : default, clock);
        _traffic[member.Id] = traffic;
        var now = new PageLink(
            member.Id.ToString(),
            link is { Connected: true },
            link is { Connected: true, Outgoing: true },
            link is { Connected: true } ? Milliseconds(link.Transport.SmoothedRtt) : null,
            evidence.Probe,
            isKnown ? evidence.Phi : null,
            traffic.SentPerSecond,
            traffic.ReceivedPerSecond);

        // Keeps round trips that changed only slightly, to save an update to every open page.
        if (_links.TryGetValue(member.Id, out var before) && IsNear(before.RttMilliseconds, now.RttMilliseconds) && IsNear(before.ProbeMilliseconds, now.ProbeMilliseconds))
        {
            now = now with { RttMilliseconds = before.RttMilliseconds, ProbeMilliseconds = before.ProbeMilliseconds };
        }

        return _links[member.Id] = now;
    }

    private PageOutbox? Waiting()
        => services.GetService<IDurableChannels>()?.Status.Outbox is { Messages: > 0 } outbox ? new PageOutbox(outbox.Messages, outbox.MessagesMax) : null;

    private static bool IsNear(double? before, double? now)
        => before is null == now is null && (before is not { } old || Math.Abs(now!.Value - old) <= old * ChangeWorthTelling);

    private static double? Milliseconds(TimeSpan? time) => time is { } some && some > TimeSpan.Zero ? Math.Round(some.TotalMilliseconds, 3) : null;

    /// <summary>Rounds a time to seconds. It is computed from two clocks, so its last digits vary.</summary>
    private static DateTimeOffset Rounded(DateTimeOffset time) => new(time.Ticks / TimeSpan.TicksPerSecond * TimeSpan.TicksPerSecond, time.Offset);

    private static PageTraffic Traffic(CounterText text, MessageProfile profile)
    {
        var label = $"profile=\"{profile.ToString().ToLowerInvariant()}\"";
        long Read(string name) => (long)(text.Sum(name, label) ?? 0);
        return new PageTraffic(
            profile,
            Read("chirps_messages_sent_total"),
            Read("chirps_messages_received_total"),
            Read("chirps_payload_sent_bytes_total"),
            Read("chirps_payload_received_bytes_total"));
    }

    private static PageEvent Event(MembershipRecord record) => new(
        record.Change.Version,
        record.At,
        record.Change.Kind.ToString(),
        record.Change.Member.Id.ToString(),
        record.Change.OldStatus?.ToState(),
        record.Change.NewStatus.ToState(),
        Accuser([record]),
        record.Change.Member.Incarnation.Value);

    private static string? Accuser(IReadOnlyList<MembershipRecord> history) => history is [.., { Change.Accuser: { IsDefault: false } accuser }] ? accuser.ToString() : null;
}
