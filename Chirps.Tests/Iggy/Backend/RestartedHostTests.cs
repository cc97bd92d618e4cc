using System.Diagnostics;
using Chirps.Tests.Node;
using Xunit.Abstractions;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>The seed of the cluster, which also hosts durable messages, is killed and restarted.</summary>
[Trait("Group", "faults")]
[NeedsLinux]
public sealed class RestartedHostTests(ITestOutputHelper output)
{
    /// <summary>A very long timeout, because the recovery must not depend on the timeout of connections to the killed process.</summary>
    private const string NoIdleTimeout = "--Chirps:Backends:Quic:IdleTimeout=1.00:00:00";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_nodes_form_one_cluster_again_and_messages_are_stored(bool isDiskLost)
    {
        var directory = Directory.CreateTempSubdirectory("chirps-restart-").FullName;
        var host = await SiloProcess.StartAsync(directory, "host", MeshFixture.ReservedAddress(), null, more: NoIdleTimeout);
        var other = await SiloProcess.StartAsync(directory, "other", "127.0.0.1:0", host.Mesh, more: NoIdleTimeout);
        try
        {
            await other.PublishFirstAsync("orders");
            await host.KillAsync();
            await other.AwaitAsync("/membership", reply => reply.GetRawText().Contains("Dead", StringComparison.Ordinal));
            if (isDiskLost)
            {
                foreach (var lost in Directory.GetDirectories(directory, "host", SearchOption.AllDirectories))
                {
                    Directory.Delete(lost, recursive: true);
                }
            }

            host = await SiloProcess.StartAsync(directory, "host", host.Mesh, null, more: NoIdleTimeout);
            var start = Stopwatch.GetTimestamp();
            await host.AwaitAsync("/membership", reply => reply.GetRawText().Contains("\"other\"", StringComparison.Ordinal));
            output.WriteLine($"one cluster after {Stopwatch.GetElapsedTime(start).TotalSeconds:F2} s");
            while (await other.PublishAsync("orders", "hello", Guid.NewGuid()) != "Persisted")
            {
            }

            output.WriteLine($"stored after {Stopwatch.GetElapsedTime(start).TotalSeconds:F2} s");
        }
        finally
        {
            other.Dispose();
            host.Dispose();
            Directory.Delete(directory, recursive: true);
        }
    }
}
