using Chirps.Consensus;
using Chirps.Consensus.Voting;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.LifeCycle;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static Chirps.Tests.Credentials.Invitations.InvitedMesh;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>Nodes that have not shown that they stay get the store and the votes last, and hand them back.</summary>
[Trait("Group", "waits")]
public sealed class VisitorTests
{
    [Fact]
    [Expects(LogEvent.StoreOnTemporaryDisk, LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.StoreLostAtStop)]
    public async Task A_job_with_a_lasting_disk_gets_the_store_only_from_a_stopping_host_and_hands_it_back()
    {
        await using var mesh = new DurableMesh();
        var pod = await mesh.StartAsync(Pod(mesh.Options("pod")));
        await mesh.PublishAsync(pod, 0);
        var job = await mesh.StartAsync(Job(mesh.Options("job", pod)));
        await KnowsAsync(pod, job, Standing.Started);
        Assert.False(mesh.Host(pod).HasPendingMove);

        await StopAsync(pod);
        await mesh.AllUseAsync("job", job);
        var next = await mesh.StartAsync(Pod(mesh.Options("next", job)));
        await KnowsAsync(job, next, Standing.Started);
        await StopAsync(job);

        await mesh.AllUseAsync("next", next);
        Assert.Equal(["0"], await mesh.ReadAsync(next, 1));
    }

    [Fact]
    [Expects(LogEvent.StoreOnTemporaryDisk, LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.HostAbandonsStore)]
    public async Task A_node_that_has_stayed_gets_the_store_keeps_its_standing_and_warns_when_it_stops_with_it()
    {
        await using var mesh = new DurableMesh();
        var pod = await mesh.StartAsync(Pod(mesh.Options("pod")));
        await mesh.PublishAsync(pod, 0);
        var options = Job(mesh.Options("server", pod));
        await StopAsync(await mesh.StartAsync(options));
        var server = await mesh.StartAsync(options);
        Assert.True(((INodeContext)server).Standing.IsNew);
        await StopAsync(server);

        options.Mesh.QualifyAfter = TimeSpan.FromSeconds(1);
        server = await mesh.StartAsync(options);
        await mesh.AllUseAsync("server", pod, server);
        await MeshFixture.Eventually("it has recorded that", () => !File.Exists(Path.Combine(mesh.Directory, "new-server")));
        await StopAsync(server);

        Assert.Single(mesh.Warnings.Texts, static text => text.Contains("run 'chirps iggy move NODE' before the stop", StringComparison.Ordinal));
        options.Mesh.QualifyAfter = TimeSpan.FromDays(1);
        Assert.False(((INodeContext)await mesh.StartAsync(options)).Standing.IsNew);
    }

    [Fact]
    public async Task A_seed_qualifies_at_once()
    {
        await using var mesh = new DurableMesh();
        var first = await mesh.StartAsync(mesh.Options("a"));
        var options = Job(MeshFixture.Reserved(mesh.Options("b", first)));
        options.Mesh.Seeds.Nodes.Add(options.Mesh.ListenAddress);

        await KnowsAsync(first, await mesh.StartAsync(options), Standing.Qualified);
    }

    [Fact]
    [Expects(LogEvent.StoreOnTemporaryDisk, LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed, LogEvent.StoreLostAtStop, "Microsoft.Extensions.Hosting")]
    public async Task A_pod_whose_start_fails_hands_the_store_and_its_vote_back()
    {
        await using var hosts = new MeshHosts();
        var old = Build("old", seed: null);
        await old.StartAsync();
        Assert.Equal(SendOutcome.Persisted, (await old.Services.GetRequiredService<IMesh>().PublishAsync("orders", 7)).Outcome);
        await old.Services.GetRequiredService<IAgreedValues>().WriteAsync("key", new byte[] { 1 }).WaitAsync(MeshFixture.WaitTimeout);
        var failure = new TaskCompletionSource();
        var broken = Build("broken", old, started: failure.Task);
        var starting = broken.StartAsync();
        await MeshFixture.Eventually("it is known", () => MeshHosting.Of(NodeOf(old)).Candidates is [{ Standing: Standing.Starting }] && HasMembers(old, 2));
        await old.StopAsync();
        await MeshFixture.Eventually("it has both duties", () => HasDuties(broken));
        var rolledBack = Build("rolled-back", broken);
        await rolledBack.StartAsync();
        await MeshFixture.Eventually("it is known", () => MeshHosting.Of(NodeOf(broken)).Candidates is [{ Standing: Standing.Started }] && HasMembers(broken, 2));

        failure.SetException(new InvalidOperationException("the release is faulty"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => starting);
        await ((IAsyncDisposable)broken).DisposeAsync();

        await MeshFixture.Eventually("it has both duties", () => HasDuties(rolledBack));
        Assert.Equal(7, (await rolledBack.Services.GetRequiredService<IMesh>().ReplayAsync<int>("orders").SingleAsync()).Value);
        Assert.Equal([1], (await rolledBack.Services.GetRequiredService<IAgreedValues>().ReadAsync("key").WaitAsync(MeshFixture.WaitTimeout)).Value.ToArray());

        IHost Build(string name, IHost? seed, Task? started = null) => hosts.Build(
            name,
            HostKind.Plain,
            services => services.AddChirpsConsensus().AddSingleton<IHostedService>(new App.Service(start: _ => started ?? Task.CompletedTask)),
            options => Pod(options).Mesh.Seeds.Nodes = seed is null ? [] : [NodeOf(seed).Membership.Self.Address.ToString()]);

        static bool HasMembers(IHost host, int count) => host.Services.GetRequiredService<KnownGroup>().Mesh.Members.Count(static member => member is { IsAlive: true, View: not null }) == count;

        static bool HasDuties(IHost host)
            => host.Services.GetRequiredService<KnownGroup>() is { IsVoter: true, Voters.Count: 1 }
                && host.Services.GetRequiredService<IggyBackendFactory>().Channels.Status is { IsConnected: true } status && status.Host == NodeOf(host).Membership.Self.Id;
    }

    private static MeshNode NodeOf(IHost host) => host.Services.GetRequiredService<MeshNode>();

    private static Task KnowsAsync(MeshNode node, MeshNode other, Standing standing)
        => MeshFixture.Eventually($"the member is {standing}", () => MeshHosting.Of(node).Candidates.Any(one => one.Member == other.Membership.Self.Id && one.Standing == standing));

    private static MeshOptions Pod(MeshOptions options)
    {
        options.Mesh.Disk = DiskKind.Temporary;
        return options;
    }

    private static MeshOptions Job(MeshOptions options)
    {
        options.Mesh.MountedDisk = DiskKind.Lasting;
        return options;
    }
}
