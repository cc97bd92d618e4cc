using System.Collections;
using Chirps.Silo.Configuration;
using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary>The program with a configuration file that was written for gossip-membership.</summary>
public sealed class GossipFileTests : IDisposable
{
    /// <summary>The settings of the example in its documentation.</summary>
    private const string Example = """
        [gossip]
        fanout = 50
        adaptive_fanout = true
        max_sends = 1
        interval_ms = 200
        anti_entropy_interval_ms = 10000

        [network]
        max_inbound_rate = 500
        inbound_peer_capacity = 100

        [probes]
        timeout_ms = 500
        indirect_k = 2
        suspect_timeout_ms = 3000
        suspect_multiplier = 0.5

        [metrics]
        log_interval_ms = 10000
        server_port = 9100
        """;

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-gossip-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void The_example_is_valid_and_its_keys_without_a_meaning_are_named()
    {
        var read = Read(Example);

        Assert.Empty(read.Problems);
        Assert.Equal(["gossip.toml, line 2: gossip.fanout", "gossip.toml, line 3: gossip.adaptive_fanout"], read.Warnings.Select(static warning => warning.Key));
        Assert.Equal(TimeSpan.FromSeconds(10), read.Silo.MetricsLogInterval);
    }

    [Theory]
    [InlineData("[gossip]\nfanuot = 50", "gossip.fanuot")]
    [InlineData("[backpressure]\nlimit = 50", "backpressure.limit")]
    [InlineData("[network]\ncluster_key = \"abc\"", "network.cluster_key")]
    public void Another_unknown_key_or_a_cluster_key_stops_the_start(string text, string key)
        => Assert.Equal($"gossip.toml, line 2: {key}", Assert.Single(Read(text).Problems).Key);

    [Fact]
    [Trait("Group", "processes")]
    public async Task A_node_starts_with_the_example_and_logs_its_metrics()
    {
        string[] arguments = [.. SiloUnderTest.Arguments("a", _directory), "--config", Write(Example), "--Chirps:Silo:MetricsLogInterval=1s"];

        using var node = new ProgramProcess(_directory, null, ["run", .. arguments]);
        await node.ReadyAsync();

        await MeshFixture.Eventually("the line is logged", () => node.Printed.Contains("Members: 1 alive, 0 suspect, 0 dead.", StringComparison.Ordinal));
        Assert.Contains("gossip.fanout has no effect", node.Printed, StringComparison.Ordinal);
    }

    private NodeSettings Read(string text) => NodeSettings.Read(new ConfigurationLayers(["--config", Write(text)], new Hashtable()));

    private string Write(string text)
    {
        var path = Path.Combine(_directory, "gossip.toml");
        File.WriteAllText(path, text);
        return path;
    }
}
