using Chirps.Node;
using Chirps.Silo.Configuration;
using Microsoft.Extensions.Configuration;

namespace Chirps.Tests.Node.Configuration;

public sealed class UnusedSettingsTests
{
    [Theory]
    [InlineData("CHIRPS_MESH_NODEID", "has no effect: write Chirps__Mesh__NodeId")]
    [InlineData("Chirps_Mesh_Node_Id", "has no effect: write Chirps__Mesh__NodeId")]
    [InlineData("CHIRPS_MESH_SEEDS_NODES_0", "has no effect: write Chirps__Mesh__Seeds__Nodes")]
    [InlineData("Mesh:NodeId", "has no effect: write Chirps:Mesh:NodeId")]
    [InlineData("Routes:2:Backend", "has no effect: write Chirps:Routes:0:Backend")]
    [InlineData("Seeds:Nodes", "has no effect: write Chirps:Mesh:Seeds:Nodes")]
    [InlineData("Chirps:Mesh:NodeId:0", "has no effect: Chirps:Mesh:NodeId has a single value")]
    [InlineData("Chirps:Backends:Quic", "has no effect: it is a section, with keys such as Chirps:Backends:Quic:Provider")]
    public void A_setting_without_effect_is_reported_with_a_correction(string key, string problem)
        => Assert.Equal([(key, problem)], Find(key));

    /// <summary>The first ones are read by the command line. The others are set by Kubernetes for a service named chirps, or belong to the program around the node.</summary>
    [Theory]
    [InlineData("CHIRPS_NODE")]
    [InlineData("CHIRPS_TOKEN")]
    [InlineData("CHIRPS_PORT")]
    [InlineData("CHIRPS_SERVICE_HOST")]
    [InlineData("CHIRPS_PORT_42000_UDP_ADDR")]
    [InlineData("NodeId")]
    [InlineData("Iggy:Url")]
    [InlineData("ConnectionStrings:Mesh")]
    [InlineData("Chirps:Mesh:NodeId")]
    [InlineData("Chirps:Mesh:Seeds:Nodes")]
    [InlineData("Chirps:Mesh:Seeds:Nodes:1")]
    [InlineData("Chirps:Routes:2:Backend")]
    public void Settings_of_others_and_those_in_use_are_not_reported(string key) => Assert.Empty(Find(key));

    [Theory]
    [InlineData("Chirps:Mesh:Seeds:0", "a:1", "Chirps:Mesh:Seeds: is a list; it must be a section with From, Nodes, RefreshInterval")]
    [InlineData("Chirps:Swim:Period:0", "1s", "Chirps:Swim:Period: a list or a section cannot be read; it must be ")]
    public void A_value_of_the_wrong_type_says_what_it_must_be(string key, string value, string problem)
        => Assert.StartsWith(problem, Assert.Throws<MeshConfigurationException>(() => Read(key, value)).Problems.Select(static one => $"{one.Key}: {one.Problem}").First(), StringComparison.Ordinal);

    [Theory]
    [InlineData("a:1 b:1")]
    [InlineData("a:1,b:1")]
    [InlineData(" a:1 ; b:1\n")]
    public void Seeds_in_one_text_are_separated_by_commas_or_spaces(string text)
        => Assert.Equal(["a:1", "b:1"], Read("Chirps:Mesh:Seeds:Nodes", text).Mesh.Seeds.Nodes);

    private static IEnumerable<(string Key, string Problem)> Find(string key) => UnusedSettings.Find([KeyValuePair.Create(key, (string?)"x")], ConfigurationLayers.Options);

    private static MeshOptions Read(string key, string value)
        => OptionsReader.Read(new ConfigurationBuilder().AddInMemoryCollection([KeyValuePair.Create(key, (string?)value)]).Build());
}
