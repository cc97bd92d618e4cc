using Chirps.Tests.Node;

namespace Chirps.Tests.Silo;

/// <summary>The first command of the README. It runs beside no other test, because its steps have time limits.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "processes")]
public sealed class DemoTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-demo-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task The_demo_completes_all_its_steps()
    {
        using var demo = new ProgramProcess(_directory, null, "demo");

        var code = await demo.ExitCodeAsync(TimeSpan.FromMinutes(10));

        Assert.True(code == 0, demo.Printed);
        Assert.Contains("control 6000/6000 delivered", demo.Printed, StringComparison.Ordinal);
        Assert.Contains("client: IMeshGrain.SendTo(node-3) returns Delivered", demo.Printed, StringComparison.Ordinal);
        Assert.Contains("client: the stream reports node-3 Dead", demo.Printed, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Group", "faults")]
    public async Task Without_the_QUIC_library_the_demo_runs_over_TCP_and_says_so()
    {
        using var demo = new ProgramProcess(_directory, new Dictionary<string, string?> { ["CHIRPS_QUIC_NATIVES"] = $"{_directory}/none.so" }, "demo");

        var code = await demo.ExitCodeAsync(TimeSpan.FromMinutes(10));

        Assert.True(code == 0, demo.Printed);
        Assert.StartsWith("The nodes use TCP with TLS instead of QUIC", demo.Printed, StringComparison.Ordinal);
    }
}
