using Chirps.Tests.Architecture;
using Chirps.Tests.Node;

namespace Chirps.Tests.Deploy;

/// <summary>The container image, built and run as documented.</summary>
[Trait("Group", "deploy")]
public sealed class ContainerTests
{
    [MinimalRootFact]
    public async Task A_container_becomes_healthy_and_stops_cleanly()
    {
        using var image = await BuiltImage.BuildAsync(Path.Combine(Repository.Root, "deploy", "Dockerfile"));
        using var container = image.Start();

        await MeshFixture.Eventually("it is healthy", async () => container.HasEnded || (await image.CheckHealthAsync(container)).Code == 0);
        await container.TryAsync("sh", "-c", $"kill -s {image.StopSignal["SIG".Length..]} 1");

        var (code, printed) = await container.EndAsync();
        Assert.Contains("chirps ready: ", printed, StringComparison.Ordinal);
        Assert.True(code == 0, printed);
    }
}
