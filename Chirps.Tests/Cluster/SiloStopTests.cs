using System.Text;
using Chirps.Grains.MeshStream;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.TestingHost;

namespace Chirps.Tests.Cluster;

/// <summary>A silo that stops first delivers the messages that its node has accepted.</summary>
public sealed class SiloStopTests
{
    private const int Messages = 900;

    private static readonly StreamId _orders = ChirpsStreams.Messages("orders");

    [Fact]
    [Expects("Orleans", "message_drops:no_subscriber")]
    [Trait("Group", "waits")]
    public async Task The_slowest_subscription_has_every_message_before_the_node_leaves()
    {
        await using var cluster = await SiloCluster.StartAsync(silos: 2);
        var (stopped, other) = (cluster.Silos[1], cluster.Silos[0]);
        var (id, gate) = (SiloCluster.Node(stopped).Membership.Self.Id, new TaskCompletionSource());
        var fast = await cluster.SubscribeAsync<MeshMessage>(_orders);
        var slow = await SubscribeAsync(other, gate.Task);
        await SendAsync(cluster, stopped, Messages);

        var stopping = cluster.StopAsync(stopped);
        await MeshFixture.Eventually(
            "the node takes no more messages",
            async () => (await cluster.Outside.SendAsync(id, "-1"u8.ToArray(), Profile.Control, "orders")).Reason == FailureReason.NoSubscriber);
        await fast.Until("the fast subscription has all", static all => all.Count(static one => Number(one) >= 0) == Messages);
        Assert.True(cluster.Outside.Membership.Members.Single(member => member.Id == id).IsPresent);
        gate.SetResult();
        await stopping;

        Assert.Equal(Enumerable.Range(0, Messages), slow.Items.Select(Number).Where(static number => number >= 0));
        Assert.Equal(Enumerable.Range(0, Messages), fast.Items.Select(Number).Where(static number => number >= 0));
    }

    [Fact]
    [Expects(LogEvent.StreamsNotDrained, "Orleans")]
    [Trait("Group", "waits")]
    public async Task Undelivered_messages_are_logged_after_the_timeout()
    {
        var (log, hanging) = (new RecordingLogger(), new TaskCompletionSource());
        await using var cluster = await SiloCluster.StartAsync(silos: 2, after: silo =>
        {
            silo.Services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log));
            silo.Services.PostConfigure<HostOptions>(static host => host.ShutdownTimeout = TimeSpan.FromSeconds(4));
        });
        var stopped = cluster.Silos[1];
        _ = await SubscribeAsync(cluster.Silos[0], hanging.Task);
        await SendAsync(cluster, stopped, 10);

        await cluster.StopAsync(stopped);

        Assert.Single(log.At(LogLevel.Warning), static text => text.Contains("10 messages", StringComparison.Ordinal) && text.Contains($"{_orders}", StringComparison.Ordinal));
        hanging.SetResult();
    }

    private static Task<SiloCluster.Heard<MeshMessage>> SubscribeAsync(InProcessSiloHandle silo, Task handling)
        => SiloCluster.SubscribeAsync<MeshMessage>(silo.ServiceProvider.GetRequiredService<IClusterClient>(), _orders, _ => handling);

    private static async Task SendAsync(SiloCluster cluster, InProcessSiloHandle silo, int count)
    {
        // Until then, another silo may deliver the stream.
        await MeshFixture.Eventually("the silo delivers the stream itself", () => silo.ServiceProvider.GetRequiredService<MeshStreamAdapter>().IsReady(_orders));
        var target = SiloCluster.Node(silo).Membership.Self.Id;
        var results = await Task.WhenAll(Enumerable.Range(0, count).Select(number => cluster.Outside.SendAsync(target, Encoding.UTF8.GetBytes($"{number}"), Profile.Control, "orders").AsTask()));
        Assert.All(results, static result => Assert.Equal(Outcome.Delivered, result.Outcome));
    }

    private static int Number(MeshMessage message) => int.Parse(message.Payload.Span, System.Globalization.CultureInfo.InvariantCulture);
}
