using System.Diagnostics;
using Chirps.Consensus.Voting;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Consensus;

[Collection(TimingGroup.Name)]
public sealed class LoneInstanceTests
{
    [Fact]
    public async Task One_of_three_instances_in_a_folder_warns_of_the_missing_ones_within_15_seconds()
    {
        string[] names = ["a", "b", "c"];
        var log = new RecordingLogger();
        await using var mesh = new ConsensusMesh();
        IHost[] hosts = [await mesh.StartAsync("a", names), await mesh.StartAsync("b", names), await mesh.StartAsync("c", names)];
        await (await ConsensusMesh.Leases(hosts[0]).AcquireAsync("job").WaitAsync(MeshFixture.WaitTimeout)).DisposeAsync();
        await MeshFixture.Eventually("all vote", () => hosts.All(static host => host.Services.GetRequiredService<KnownGroup>() is { IsVoter: true, Voters.Count: 3 }));
        foreach (var name in names)
        {
            await mesh.StopAsync(name);
        }

        mesh.ConfigureServices = services => services.AddSingleton<ILoggerProvider>(new SingleLoggerProvider(log));
        var started = Stopwatch.StartNew();
        _ = ConsensusMesh.Leases(await mesh.StartAsync("c", names)).AcquireAsync("job");

        await MeshFixture.Eventually("it warns", () => log.At(LogLevel.Warning).Any(static text => text.Contains("Waiting for a, b", StringComparison.Ordinal)));
        Assert.InRange(started.Elapsed, TimeSpan.Zero, TimeSpan.FromSeconds(15));
        Assert.Contains(log.At(LogLevel.Warning), static text => text.EndsWith("start them too", StringComparison.Ordinal));
    }
}
