using Chirps.Consensus;
using Chirps.Hosting;
using Chirps.Node;
using Microsoft.Extensions.Hosting;

namespace Chirps.Tests.Consensus;

/// <summary><c>WebApplicationFactory</c> and the program's own <c>Run</c> both stop the host, and the faster one disposes of it.</summary>
public sealed class SecondStopTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("chirps-stop-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Fact]
    public async Task A_second_stop_succeeds_after_the_host_was_disposed()
    {
        var options = new MeshOptions { Mesh = { ListenAddress = "127.0.0.1:0", DataDirectory = _directory.FullName } };
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddChirps(options).AddChirpsConsensus();
        var host = builder.Build();
        await host.StartAsync();
        await host.StopAsync();
        await ((IAsyncDisposable)host).DisposeAsync();

        Assert.Null(await Record.ExceptionAsync(() => host.StopAsync()));
    }
}
