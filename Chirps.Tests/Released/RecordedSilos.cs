using Chirps.Engine.Membership;
using Chirps.Node.Credentials;
using Chirps.Tests.Consensus;
using Chirps.Tests.Node;
using Chirps.Tests.Operations;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Released;

/// <summary>The state in which requests and commands of releases were recorded: the silos <c>a</c> and <c>b</c>, with something to show for each route.</summary>
internal static class RecordedSilos
{
    public static async Task StartAsync(Silos silos)
    {
        var authority = Path.Combine(silos.Directory, "authority");
        AuthorityStore.Create(authority, "root", TimeSpan.FromDays(3650), replace: false);
        string[] settings = [$"--Chirps:Tls:CaKeyPath={Path.Combine(authority, "ca.key")}", $"--Chirps:Consensus:LeaseTime={ConsensusMesh.LongLease}"];
        await silos.StartAsync("a", null, settings);
        await silos.StartAsync("b", null, settings);
        var (a, b) = (silos.Services[0], silos.Services[1]);

        silos.Subscribe(1, "orders");
        _ = b.GetRequiredService<IMesh>().Respond<string, string>("version", static (_, _, _) => ValueTask.FromResult("1"));
        await silos.Nodes[1].SetStateAsync("role", "reader"u8.ToArray());
        await MeshFixture.Eventually("a has the key-values of b", () => silos.Nodes[0].ClusterState.Any(static one => one.Owner == MemberId.Parse("b") && one.Find("role") is not null));

        await silos.StartDurableServerAsync();
        await a.GetRequiredService<IMesh>().PublishAsync("orders.dead", "tea");

        var handled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await a.GetRequiredService<IMesh>().PublishAsync("tasks", "sweep");
        _ = a.GetRequiredService<IMesh>().Consume<string>("tasks", "workers", (_, _, _) =>
        {
            handled.TrySetResult();
            return default;
        });
        await handled.Task.WaitAsync(MeshFixture.WaitTimeout);

        var leases = a.GetRequiredService<ILeases>();
        _ = await leases.AcquireAsync("nightly").WaitAsync(MeshFixture.WaitTimeout);
        _ = b.GetRequiredService<ILeases>().AcquireAsync("nightly");
        await MeshFixture.Eventually("b waits for the lease", async () => await leases.ListAsync() is [{ Waiting.Count: 1 }]);
    }
}
