using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Hosting.Http;
using Chirps.Node;

namespace Chirps.Tests.Node;

/// <summary>When a node reports that it is healthy, and that it is ready.</summary>
public sealed class HealthTests : IAsyncLifetime
{
    private readonly MeshFixture _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [NeedsQuic]
    public async Task A_node_whose_seed_does_not_answer_works_but_is_not_ready()
    {
        var node = await _mesh.StartAsync(_mesh.Options("a", "127.0.0.1:9"));

        var health = node.Health();

        Assert.True(health.IsAlive);
        Assert.StartsWith("not ready\n+ loop: ok\n- joined: no seed has answered yet: 127.0.0.1:9\n+ transport: ok\n", HealthEndpoints.Describe(health), StringComparison.Ordinal);
        Assert.Contains("\nchirps_node_ready 0\n", node.Metrics.ToPrometheusText(), StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.AnnouncedAddressSilent)]
    [Trait("Group", "waits")]
    public async Task A_node_that_others_cannot_reach_at_its_address_reports_that()
    {
        using var silent = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        var member = _mesh.Options("a");
        member.Backends.Quic.HandshakeTimeout = TimeSpan.FromSeconds(1);
        var seed = await _mesh.StartAsync(member);
        var options = _mesh.Options("b", seed.Membership.Self.Address.ToString());
        options.Mesh.AdvertiseAddress = silent.Client.LocalEndPoint!.ToString()!;

        var node = await _mesh.StartAsync(options);

        await MeshFixture.Eventually(
            "it is told",
            () => node.Health().Checks.Any(static check => check.Name == "address" && check.Text.Contains("a cannot reach this node at", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_leaving_node_is_not_ready()
    {
        var node = await _mesh.StartAsync(_mesh.Options("a"));
        await node.Joined;
        Assert.True(node.Health().IsReady);

        await node.LeaveAsync();

        Assert.Contains(node.Health().Checks, check => check is { Name: "joined", IsGood: false, Text: "the node is leaving or has left" });
        Assert.True(node.Health().IsAlive);
    }

    [Fact]
    public async Task A_blocked_loop_reports_its_delay()
    {
        var node = await _mesh.StartAsync(_mesh.Options("a"));
        using var gate = new ManualResetEventSlim();

        node.Loop.TryPost((_, _) => gate.Wait());
        await MeshFixture.Eventually("the loop is late", () => node.Health().LoopLag > TimeSpan.FromMilliseconds(500));
        gate.Set();

        await MeshFixture.Eventually("the loop has caught up", () => node.Health().LoopLag < TimeSpan.FromMilliseconds(500));
    }

    [Fact]
    [Expects(LogEvent.MembershipLoopFailed)]
    public async Task A_failed_loop_is_not_alive()
    {
        var node = await _mesh.StartAsync(_mesh.Options("a"));

        node.Loop.TryPost((_, _) => throw new InvalidOperationException("a broken invariant"));
        await MeshFixture.Eventually("the node knows", () => !node.Health().IsAlive);

        Assert.Contains(node.Health().Checks, check => check is { Name: "loop", IsGood: false });
    }

    [Fact]
    public async Task A_node_is_not_ready_while_a_backend_accepts_no_messages()
    {
        var backend = new FullBackend();
        var node = await _mesh.StartAsync(_mesh.Options("a"), backend);
        await node.Joined;
        Assert.True(node.Health().IsReady);

        backend.IsFull = true;

        Assert.EndsWith("- iggy: the outbox is full\n", HealthEndpoints.Describe(node.Health()), StringComparison.Ordinal);
        Assert.False(node.Health().IsReady);
    }

    private sealed class FullBackend : IBackendFactory, IStoringBackend
    {
        public bool IsFull { get; set; }

        public string Name => IggyOptions.BackendName;

        public HealthCheck Health => new(Name, !IsFull, IsFull ? "the outbox is full" : "ok");

        public IStoringBackend Create(MeshNode node) => this;

        public void Start()
        {
        }

        public ValueTask<SendResult> SendAsync(MemberId target, ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken)
            => ValueTask.FromResult(new SendResult(Outcome.Queued, Guid.NewGuid()));

        public ValueTask<SendResult> BroadcastAsync(ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken)
            => ValueTask.FromResult(new SendResult(Outcome.Queued, Guid.NewGuid()));

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
