using System.Reflection;
using System.Text.RegularExpressions;
using Chirps.Hosting;
using Chirps.Node;

namespace Chirps.Tests.Architecture;

/// <summary>Extensions use the node through <see cref="INodeContext"/>. See "The node's contract" in docs/contributors/architecture.md.</summary>
public sealed class NodeContractTests
{
    /// <summary>A released signature, and the code that registers an extension.</summary>
    private static readonly string[] _exempt = ["IggyBackendFactory.cs", "ChirpsConsensusExtensions.cs"];

    /// <summary>The node, its host, and the parts that the node has in its fields.</summary>
    private static readonly Type[] _hidden =
    [
        typeof(MeshNode),
        typeof(MeshNodeHost),
        .. typeof(MeshNode).GetFields(BindingFlags.Instance | BindingFlags.NonPublic)
            .Select(static field => field.FieldType)
            .Where(static type => type.Namespace!.StartsWith("Chirps.", StringComparison.Ordinal) && !type.IsNested && !type.IsEnum && type != typeof(MeshOptions)),
    ];

    [Theory]
    [InlineData("src/Chirps.Consensus")]
    [InlineData("src/Chirps.Iggy")]
    [InlineData("Chirps.Grains/Federation")]
    public void An_extension_names_neither_the_node_nor_its_parts(string folder)
    {
        var inCode = new Regex($@"^(?!\s*//).*\b({string.Join('|', _hidden.Select(static type => type.Name))})\b", RegexOptions.Multiline);

        var uses = Repository.Sources(Path.Combine(Repository.Root, folder))
            .Where(static file => !_exempt.Contains(Path.GetFileName(file)))
            .SelectMany(file => inCode.Matches(File.ReadAllText(file)).Select(match => $"{Path.GetFileName(file)}: {match.Groups[1]}"));

        Assert.Empty(uses);
    }

    [Fact]
    public void The_contract_returns_no_part_of_the_node() => Assert.Empty(typeof(INodeContext).GetMethods().Select(static method => method.ReturnType).Intersect(_hidden));
}
