using System.Net;
using System.Text.Json.Nodes;
using Chirps.Tests.Architecture;
using Chirps.Tests.Node;
using DemoTools;

namespace Chirps.Tests.Hosting;

/// <summary>The samples as a new user runs them: copied into a new folder, built from packages, started twice.</summary>
[Collection(PackedTests.Name)]
[NeedsLinux]
public sealed class OutsideTests(OutsideFolder outside)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_request_is_answered_by_the_other_process(bool withOrleans)
    {
        var source = Sample("Orders");
        if (withOrleans)
        {
            source = source.Replace("using Chirps.Hosting;", "using Chirps.Grains;\nusing Chirps.Hosting;", StringComparison.Ordinal).Replace(
                "builder.Services.AddChirps(builder.Configuration);",
                """builder.UseOrleans(silo => silo.UseLocalhostClustering(builder.Configuration.GetValue<int>("silo"), builder.Configuration.GetValue<int>("gateway")).AddChirps().UseChirpsNetworking());""",
                StringComparison.Ordinal);
        }

        var (name, package) = withOrleans ? ("grains", "Chirps.Grains") : ("orders", "Chirps.Hosting");
        var program = await outside.BuildAsync(name, "Microsoft.NET.Sdk.Web", package, source);
        string[] ports() => ["--urls=http://127.0.0.1:0", $"--silo={FreePort.Take()}", $"--gateway={FreePort.Take()}"];

        using var first = program.Start("here", [.. ports(), "--Chirps:Mesh:NodeId=here"]);
        var mesh = await first.WordAfterAsync(" listens on ");
        var http = await first.WordAfterAsync("Now listening on: ");
        using var second = program.Start("there", [.. ports(), "--Chirps:Mesh:NodeId=there", $"--Chirps:Mesh:Seeds:Nodes:0={mesh}"]);
        await second.WordAfterAsync("Now listening on: ");
        using var client = new HttpClient();
        HttpResponseMessage answer = null!;
        await MeshFixture.Eventually(
            "the other process has joined",
            async () => (answer = await client.PostAsJsonAsync($"{http}/orders/there", new { Item = "pen", Count = 2 })).StatusCode == HttpStatusCode.OK);

        Assert.Equal("""{"item":"pen","by":"there"}""", (await answer.Content.ReadFromJsonAsync<JsonObject>())!.ToJsonString());
        Assert.Equal((0, ""), await second.StopAsync());
        Assert.Equal((0, ""), await first.StopAsync());
    }

    [Fact]
    public async Task The_installed_command_works()
    {
        var chirps = await outside.InstallAsync();

        using var node = chirps.Start("node", "run", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0", "--Chirps:Silo:Dashboard=false");
        var http = await node.WordAfterAsync(" http=");
        using var members = chirps.Start("members", "members", "--node", http);

        Assert.NotEmpty(await members.WordAfterAsync("node-"));
        Assert.Equal(0, (await node.StopAsync()).Code);
    }

    private static string Sample(string name) => File.ReadAllText(Path.Combine(Repository.Root, "samples", name, "Program.cs"));
}
