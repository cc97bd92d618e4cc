using System.Net;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Tests.Credentials.Invitations;
using Chirps.Tests.Node;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>A mesh has exactly one host, although seeds, name servers and copied disks suggest none or two.</summary>
public sealed class SingleHostTests
{
    [Fact]
    [Expects(LogEvent.NoDurableServer)]
    [Trait("Group", "waits")]
    public async Task The_first_seed_hosts_although_its_name_had_another_address_at_its_start()
    {
        var answer = IPAddress.Parse("203.0.113.9");
        await using var mesh = new DurableMesh();

        // The former address is only compared, and never dialed.
        mesh.Hosting = new StoreHostSettings { Resolver = (_, _) => Task.FromResult<IPAddress[]>([Interlocked.Exchange(ref answer, IPAddress.Loopback)]) };

        var node = await mesh.StartAsync(OwnSeed(mesh.Options("a")));

        await mesh.AllUseAsync("a", node);
    }

    [Fact]
    [Expects(LogEvent.NoDurableServer)]
    [Trait("Group", "waits")]
    public async Task A_pod_that_is_its_own_seed_joins_its_signer_which_creates_the_store()
    {
        await using var invited = new InvitedMesh();
        await using var mesh = new DurableMesh();
        var podOptions = OwnSeed(invited.Options("pod", static options => options.Mesh.Disk = DiskKind.Temporary));

        // The signer is not the first seed, and none of its seeds leads to the pod.
        var seed = await mesh.StartAsync(invited.Options("seed", options => (options.Tls.CaKeyPath, options.Backends.Iggy.Host) = (invited.KeyPath, false)));
        var signer = await mesh.StartAsync(invited.Options("signer", options => options.Tls.CaKeyPath = invited.KeyPath, seed.Membership.Self.Address.ToString()));
        podOptions.Tls.Invitation = invited.Invite(signer, DateTimeOffset.UtcNow);

        var pod = await mesh.StartAsync(podOptions);

        await mesh.AllUseAsync("signer", pod, signer);
        Assert.Equal(signer.Membership.Self.Id, ((INodeContext)pod).Signer);
        Assert.False(IggyHost.HasStoreOf(pod));
    }

    [Fact]
    [Expects(LogEvent.TwoProcessesClaimName, LogEvent.GenerationRaised, LogEvent.RejectedByMembers, LogEvent.HostSuperseded, LogEvent.ServerConnectionLost, LogEvent.ServerConnectFailed)]
    [Expects(LogEvent.StoreReplaced)]
    [Trait("Group", "waits")]
    public async Task A_host_confirms_nothing_while_a_later_process_has_its_name()
    {
        await using var mesh = new DurableMesh();
        var authority = AuthorityStore.At(Path.Combine(mesh.Directory, "authority"));
        var (first, second) = (mesh.Options("a"), mesh.Options("a"));
        first.Tls = second.Tls = authority.IssueFiles("chirps", "a");
        second.Mesh.DataDirectory = Path.Combine(mesh.Directory, "clone");
        var original = await mesh.StartAsync(first);
        var options = mesh.Options("b", original);
        options.Tls = authority.IssueFiles("chirps", "b");
        var member = await mesh.StartAsync(options);
        await mesh.AllUseAsync("a", original, member);

        var clone = await mesh.StartAsync(second);
        await clone.JoinAsync([member.Membership.Self.Address.ToString()]);

        await MeshFixture.Eventually("the original stops serving", () => mesh.Warnings.Count(LogEvent.HostSuperseded) > 0);
        Assert.Equal(Outcome.Queued, (await mesh.PublishAsync(original, 0)).Outcome);
        await InvitedMesh.StopAsync(clone);
        await mesh.AllUseAsync("a", original);
        Assert.Equal(["0"], await mesh.ReadAsync(original, 1));
    }

    [Fact]
    [Expects(LogEvent.HostingRecordDamaged)]
    public async Task A_host_with_a_damaged_record_serves_its_store_and_writes_the_record_again()
    {
        await using var mesh = new DurableMesh();
        var node = (await mesh.StartAsync("a"))[0];
        await mesh.PublishAsync(node, 0);
        await node.DisposeAsync();
        var directory = IggyHost.DirectoryOf(node);
        var path = Path.Combine(directory, "hosting");
        new HostingRecord(1234567890123456).Write(directory);
        await File.WriteAllTextAsync(path, (await File.ReadAllTextAsync(path))[..^4]);

        node = (await mesh.StartAsync("a"))[0];

        Assert.Equal(["0"], await mesh.ReadAsync(node, 1));
        Assert.Equal(1, mesh.Warnings.Count(LogEvent.HostingRecordDamaged));
        Assert.True(HostingRecord.Read(directory).Rank > 1234567890123456);
    }

    [Fact]
    public async Task The_record_of_a_released_version_is_read_and_gets_a_checksum()
    {
        await using var mesh = new DurableMesh();
        var path = Path.Combine(mesh.Directory, "hosting");
        await File.WriteAllTextAsync(path, "8 b 7");

        var record = HostingRecord.Load(mesh.Directory);

        Assert.Equal("8 b 7", $"{record.Rank} {record.Host} {record.Store}");
        Assert.StartsWith("#chirps", await File.ReadAllTextAsync(path), StringComparison.Ordinal);
    }

    private static MeshOptions OwnSeed(MeshOptions options)
    {
        options.Mesh.Seeds.Nodes = [MeshFixture.Reserved(options).Mesh.ListenAddress];
        return options;
    }
}
