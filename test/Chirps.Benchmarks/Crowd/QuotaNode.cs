using Chirps.Benchmarks.Loopback;
using Chirps.Consensus;
using Chirps.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Chirps.Benchmarks.Crowd;

/// <summary>One process of <see cref="QuotaBench"/>. Once it holds its lease, it answers each line with its suspicions, deaths and lost leases.</summary>
/// <remarks>It has the default settings, which environment variables can change.</remarks>
internal sealed class QuotaNode
{
    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private int _suspicions;
    private int _deaths;
    private int _lostLeases;

    public static async Task<int> RunAsync(string directory, string name, string[] seeds)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        string[] settings = [$"NodeId={name}", "ListenAddress=127.0.0.1:0", $"DataDirectory={directory}", .. seeds.Select(static seed => $"Seeds:Nodes:0={seed}")];
        builder.Configuration.AddEnvironmentVariables().AddCommandLine([.. settings.Select(static setting => $"--Chirps:Mesh:{setting}")]);
        builder.Services.AddChirps(builder.Configuration).AddChirpsConsensus();
        using var host = builder.Build();
        await host.StartAsync();
        new Thread(Spin) { IsBackground = true }.Start();

        var (node, mesh) = (new QuotaNode(), host.Services.GetRequiredService<IMesh>());
        _ = node.WatchAsync(mesh);
        _ = node.HoldAsync(host.Services.GetRequiredService<ILeases>(), name);
        await ChildProcess.ServeAsync(mesh.Self.Address, async _ =>
        {
            await node._held.Task.WaitAsync(TimeSpan.FromMinutes(3));
            return $"{node._suspicions} {node._deaths} {node._lostLeases}";
        });
        return 0;
    }

    private static void Spin()
    {
        while (true)
        {
            Thread.SpinWait(1000);
        }
    }

    private async Task WatchAsync(IMesh mesh)
    {
        await foreach (var change in mesh.WatchMembershipAsync())
        {
            _suspicions += change.Member.State == MemberState.Suspect ? 1 : 0;
            _deaths += change.Member.State == MemberState.Dead ? 1 : 0;
        }
    }

    private async Task HoldAsync(ILeases leases, string name)
    {
        while (true)
        {
            await using var lease = await leases.AcquireAsync(name);
            _held.TrySetResult();
            await Task.Delay(Timeout.Infinite, lease.Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _lostLeases++;
        }
    }
}
