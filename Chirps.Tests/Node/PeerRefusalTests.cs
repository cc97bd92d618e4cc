using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Node;

/// <summary>Which peers are refused, and how each refusal is counted.</summary>
public sealed class PeerRefusalTests : IAsyncLifetime
{
    private readonly RecordingLogger _log = new();
    private readonly RecordingLogger _strangersLog = new();
    private readonly MeshFixture _mesh;
    private readonly MeshFixture _stranger;

    public PeerRefusalTests() => (_mesh, _stranger) = (new MeshFixture(_log), new MeshFixture(_strangersLog));

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _stranger.DisposeAsync();
        await _mesh.DisposeAsync();
    }

    [Fact]
    [Expects(LogEvent.PeerRefused, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task A_node_of_another_authority_is_refused()
    {
        var member = await _mesh.StartAsync(_mesh.Options("a"));
        var outsider = await _stranger.StartAsync(_stranger.Options("b", member.Membership.Self.Address.ToString()));

        await MeshFixture.Eventually("a refusal is counted", () => Refused(member, "untrusted_authority") + Refused(outsider, "untrusted_authority") > 0);

        Assert.Single(member.Membership.Members);
        Assert.Single(outsider.Membership.Members);
        Assert.False(outsider.Report().Joined);
    }

    [Fact]
    [Expects(LogEvent.PeerRefused, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task A_node_of_another_cluster_is_refused()
    {
        var member = await _mesh.StartAsync(_mesh.Options("a"));
        var options = _mesh.Options("b", member.Membership.Self.Address.ToString());
        options.Mesh.Cluster = "other";
        var outsider = await _mesh.StartAsync(options);

        await MeshFixture.Eventually("a refusal is counted", () => Refused(member, "wrong_cluster") + Refused(outsider, "wrong_cluster") > 0);

        Assert.Single(member.Membership.Members);
        Assert.Equal(0, member.Membership.Count(MemberStatus.Dead));
        await MeshFixture.Eventually(
            "its health says why",
            () => outsider.Health().Checks.Any(static check => check is { Name: "joined", IsGood: false } && check.Text.Contains("(wrong_cluster)", StringComparison.Ordinal)));
    }

    [Fact]
    [NeedsQuic]
    [Expects(LogEvent.PeerRefused, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task A_refusal_is_logged_as_one_warning_by_the_refusing_node()
    {
        var member = await _mesh.StartAsync(_mesh.Options("a"));
        await _stranger.StartAsync(_stranger.Options("b", member.Membership.Self.Address.ToString()));

        // The transport logs the refusal too, with the number of the connection.
        await MeshFixture.Eventually("a refusal is told in detail", () => Told(LogLevel.Debug, ": refused the peer at "));
        await MeshFixture.Eventually("a refusal is told", () => Told(LogLevel.Warning, "Refused a peer at "));

        Assert.False(Told(LogLevel.Warning, ": refused the peer at "));
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    [Trait("Group", "waits")]
    public async Task A_new_name_at_the_address_of_a_dead_member_causes_no_warning(TransportProvider provider)
    {
        var (first, old, next) = (_mesh.Options("a"), MeshFixture.Reserved(_mesh.Options("old")), _mesh.Options("new"));
        first.Backends.Quic.Provider = old.Backends.Quic.Provider = next.Backends.Quic.Provider = provider;
        next.Mesh.ListenAddress = old.Mesh.ListenAddress;
        var nodes = await _mesh.StartAsync(first, old);
        await nodes[1].DisposeAsync();
        await MeshFixture.Eventually("the old one is dead", () => nodes[0].Membership.Count(MemberStatus.Dead) == 1);

        await _mesh.StartAsync(next);

        await MeshFixture.Eventually("a has called the old one twice", () =>
        {
            nodes[0].Connections.Redial(MemberId.Parse("old"));
            return _log.At(LogLevel.Debug).Count(static line => line.Contains(": PeerRefused, WrongNode", StringComparison.Ordinal)) >= 2;
        });
        Assert.False(Told(LogLevel.Warning, "WrongNode"));
        Assert.Equal(0, Refused(nodes[0], "wrong_node"));
        Assert.DoesNotContain(nodes[0].Health().Checks, static check => check is { Name: "peers", IsGood: false });
    }

    [Fact]
    [Expects(LogEvent.PeerHasSameName)]
    [Trait("Group", "waits")]
    public async Task Two_nodes_with_the_same_name_both_report_it()
    {
        var issued = AuthorityStore.At(Path.Combine(_mesh.Directory, "authority")).IssueFiles("chirps", "a");
        var (first, second) = (_mesh.Options("a"), _stranger.Options("a"));
        (first.Tls, second.Tls) = (issued, issued);
        var member = await _mesh.StartAsync(first);
        second.Mesh.Seeds.Nodes = [member.Membership.Self.Address.ToString()];
        await _stranger.StartAsync(second);

        await MeshFixture.Eventually("the later one says so", () => Says(_strangersLog));
        await MeshFixture.Eventually("the earlier one says so", () => Says(_log));

        static bool Says(RecordingLogger log) => log.At(LogLevel.Warning).Any(text => text.Contains("has the same name as this node, a", StringComparison.Ordinal));
    }

    /// <summary>The process itself sees no fault, so the other members must tell it.</summary>
    [Fact]
    [Expects(LogEvent.TwoProcessesClaimName, LogEvent.GenerationRaised, LogEvent.RejectedByMembers)]
    [Trait("Group", "waits")]
    public async Task A_process_whose_name_was_taken_by_a_later_one_reports_it_and_is_not_ready()
    {
        var authority = AuthorityStore.At(Path.Combine(_mesh.Directory, "authority"));
        var (seed, first, second) = (_mesh.Options("a"), _mesh.Options("b"), _stranger.Options("b"));
        seed.Tls = authority.IssueFiles("chirps", "a");
        first.Tls = second.Tls = authority.IssueFiles("chirps", "b");
        (first.Swim.Period, first.Swim.RttTimeout) = (TimeSpan.FromMilliseconds(250), TimeSpan.FromMilliseconds(150));
        var nodes = await _mesh.StartAsync(seed, first);
        second.Mesh.Seeds.Nodes = first.Mesh.Seeds.Nodes;

        var later = await _stranger.StartAsync(second);

        await MeshFixture.Eventually("the earlier one is not ready", () => nodes[1].Health().Checks.Any(check => check is { Name: "joined", IsGood: false }));
        Assert.Contains($"another process runs under this node's name at {later.Membership.Self.Address}", nodes[1].Health().Checks.Select(static check => check.Text));
        Assert.Contains(_log.At(LogLevel.Error), static text => text.Contains("Two processes claim to be b", StringComparison.Ordinal));
        Assert.True(nodes[0].Membership.TryGet(later.Membership.Self.Id, out var held));
        Assert.Equal((MemberStatus.Alive, later.Membership.Self.Generation), (held.Status, held.Generation));
        Assert.True(later.Health().Checks.Single(static check => check.Name == "joined").IsGood);

        await later.LeaveAsync();
        await later.DisposeAsync();
        await MeshFixture.Eventually("the earlier one is a member again", () => nodes[1].Health().Checks.Single(static check => check.Name == "joined").IsGood
            && nodes[0].Membership.TryGet(nodes[1].Membership.Self.Id, out var back) && (back.Status, back.Generation) == (MemberStatus.Alive, nodes[1].Membership.Self.Generation));
    }

    [Fact]
    [Expects(LogEvent.ClockDiffers)]
    public async Task A_member_with_a_different_clock_is_reported()
    {
        var member = await _mesh.StartAsync(_mesh.Options("a"));
        await _mesh.StartAsync(_mesh.Options("b", member.Membership.Self.Address.ToString()), clock: new LateClock());

        await MeshFixture.Eventually(
            "both say so",
            () => Told(LogLevel.Warning, "The clock of b is 4 minutes behind this machine's") && Told(LogLevel.Warning, "The clock of a is 4 minutes ahead of this machine's"));
    }

    private bool Told(LogLevel level, string text) => _log.At(level).Concat(_strangersLog.At(level)).Any(line => line.Contains(text, StringComparison.Ordinal));

    private static long Refused(MeshNode node, string reason)
    {
        var start = $"chirps_transport_peers_refused_total{{reason=\"{reason}\"}} ";
        var line = node.Metrics.ToPrometheusText().Split('\n').Single(text => text.StartsWith(start, StringComparison.Ordinal));
        return long.Parse(line[start.Length..], null);
    }
}
