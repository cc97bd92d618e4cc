using Chirps.Node;
using Chirps.Tests.Iggy.Backend;

namespace Chirps.Tests.Operations;

/// <summary>The output of <c>/metrics</c> on a node that has done everything that is counted.</summary>
public sealed class ExportedMetrics : IAsyncLifetime
{
    public string Text { get; private set; } = "";

    public async Task InitializeAsync()
    {
        await using var mesh = new DurableMesh();
        var options = mesh.Options("a");
        options.Swim.Carrier = MembershipCarrier.Udp;
        var node = await mesh.StartAsync(options);
        await using var raft = new Chirps.Node.Raft.RaftTransport(node);
        _ = new Chirps.Hosting.Http.StreamLimit(1, node);
        _ = new Chirps.Grains.Federation.CallMetrics(node);
        _ = new Chirps.Consensus.ConsensusMetrics(node.Metrics, static () => true, static () => true, new Chirps.Consensus.RequestQuotas(requests: 16), static () => default);
        Text = node.Metrics.ToPrometheusText();
    }

    public Task DisposeAsync() => Task.CompletedTask;
}
