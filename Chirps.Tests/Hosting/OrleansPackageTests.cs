using System.Text.RegularExpressions;
using System.Xml.Linq;
using Chirps.Tests.Architecture;
using Chirps.Tests.Node;
using DemoTools;

namespace Chirps.Tests.Hosting;

/// <summary>The projects of <c>samples/Orleans</c>, built from the packages beside the oldest and the newest Orleans.</summary>
[Collection(PackedTests.Name)]
[NeedsLinux]
public sealed partial class OrleansPackageTests(OutsideFolder outside)
{
    private const string Oldest = "10.2.2";

    /// <summary>The version up to which the packages accept a mix. It must be the one that the other tests run on.</summary>
    private static readonly string _newest = XDocument.Load(Path.Combine(Repository.Root, "eng", "OneVersion.targets")).Descendants("ChirpsNewestOrleans").Single().Value;

    public static TheoryData<string> Versions => [Oldest, _newest];

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task A_client_uses_the_grains_and_streams_of_two_silos(string orleans)
    {
        var silo = await outside.BuildAsync($"silo-{orleans}", "Microsoft.NET.Sdk.Web", Sources("Silo"), Package("Chirps.Dashboard"), ("Microsoft.Orleans.Server", orleans));
        var client = await BuildClientAsync(orleans);
        var (primary, gateway) = (FreePort.Take(), FreePort.Take());
        string[] common = ["--urls=http://127.0.0.1:0", $"--PrimaryPort={primary}"];
        var seed = $"127.0.0.1:{FreePort.Take()}";

        using var a = silo.Start("a", [.. common, "--Chirps:Mesh:NodeId=a", $"--Chirps:Mesh:ListenAddress={seed}", $"--SiloPort={primary}", $"--GatewayPort={gateway}"]);
        using var http = new HttpClient { BaseAddress = new Uri(await a.WordAfterAsync("Now listening on: ")) };
        using var b = silo.Start(
            "b",
            [.. common, "--Chirps:Mesh:NodeId=b", "--Chirps:Mesh:ListenAddress=127.0.0.1:0", $"--Chirps:Mesh:Seeds:Nodes:0={seed}", $"--SiloPort={FreePort.Take()}", "--GatewayPort=0"]);
        await b.WordAfterAsync("Application started");
        await MeshFixture.Eventually(
            "the dashboard shows b alive",
            async () => (await http.GetStringAsync("/dashboard/GrainState?grainId=b&grainType=Chirps.Grains.NodeGrain")).Contains("Alive", StringComparison.Ordinal));
        using var shop = client.Start("shop", $"--GatewayPort={gateway}");

        await shop.WordAfterAsync("b says hello to a");
        await shop.WordAfterAsync("ann has deposited ");
        await shop.WordAfterAsync("was billed on ");
        Assert.Equal(0, (await b.StopAsync()).Code);
        await shop.WordAfterAsync("b is Left");
        Assert.Equal(0, (await shop.StopAsync()).Code);
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task A_test_project_kills_a_silo(string orleans)
    {
        string[] sources = [.. Sources("Tests"), Path.Combine(Repository.Root, "samples", "Orleans", "Silo", "BillingGrain.cs")];
        var name = $"tests-{orleans}";
        await outside.BuildAsync(name, "Microsoft.NET.Sdk.Web", sources, [Package("Chirps.Testing"), ("Microsoft.Orleans.Server", orleans), .. OutsideProject.Xunit]);

        Assert.Matches("Passed: +1,", await outside.TestAsync(name));
    }

    [Fact]
    public async Task A_silo_with_only_a_newer_sdk_does_not_build_and_is_told_what_to_add()
    {
        var printed = await outside.FailToBuildAsync("silo-sdk", Package("Chirps.Grains"), ("Microsoft.Orleans.Sdk", _newest));

        Assert.Equal([("Microsoft.Orleans.Server", _newest), ("Microsoft.Orleans.Streaming", _newest)], ReferencesIn(printed).Order());
    }

    [Fact]
    public void The_newest_accepted_Orleans_is_the_one_of_the_tests()
        => Assert.Equal(_newest, XDocument.Load(Path.Combine(Repository.Root, "Directory.Packages.props")).Descendants("OrleansVersion").First().Value);

    private static (string, string) Package(string name) => (name, OutsideFolder.Version);

    private static string[] Sources(string project) => Directory.GetFiles(Path.Combine(Repository.Root, "samples", "Orleans", project), "*.cs");

    private static IEnumerable<(string, string)> ReferencesIn(string error) => PackageReference().Matches(error).Select(static line => (line.Groups[1].Value, line.Groups[2].Value)).Distinct();

    /// <summary>Builds the client as a user does. With the newest Orleans, the first build fails, and the line from its error is added.</summary>
    private async Task<OutsideProgram> BuildClientAsync(string orleans)
    {
        var name = $"client-{orleans}";
        (string, string)[] packages = [Package("Chirps.Interfaces"), ("Microsoft.Orleans.Client", orleans)];
        if (orleans != Oldest)
        {
            packages = [.. packages, Assert.Single(ReferencesIn(await outside.FailToBuildAsync(name, packages)))];
        }

        return await outside.BuildAsync(name, "Microsoft.NET.Sdk", Sources("Client"), packages);
    }

    [GeneratedRegex("""<PackageReference Include="([^"]+)" Version="([^"]+)" />""")]
    private static partial Regex PackageReference();
}
