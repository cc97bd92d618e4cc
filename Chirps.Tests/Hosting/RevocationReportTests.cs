using Chirps.Engine.Membership;
using Chirps.Node.Credentials;
using Chirps.Node.Requests;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Hosting;

/// <summary>A revocation reports which members have confirmed it.</summary>
[Trait("Group", "waits")]
public sealed class RevocationReportTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.PeerRefused, LogEvent.RevocationApplied, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task Members_that_have_confirmed_refuse_the_node_and_the_others_are_named()
    {
        AuthorityStore.Create(_hosts.DataDirectory, "root", TimeSpan.FromDays(3650), replace: false);
        var (a, b, c) = (await StartAsync("a"), await StartAsync("b"), await StartAsync("c"));
        await MeshFixture.Eventually("all know each other", () => new[] { a, b, c }.All(static mesh => mesh.Node.ClusterState.Count(static one => one.Find(NodeRequests.KeyPrefix) is not null) == 3));

        var done = await a.RevokeNodeAsync(c.Node.Membership.Self.Id, CancellationToken.None);

        Assert.Equal((true, "b"), (done.IsDone, Assert.Single(done.Confirmed)));
        Assert.Empty(done.Problems);
        Assert.True(b.Node.Certificates.Material.Revoked.ContainsKey("c"));
        await MeshFixture.Eventually("it knows that it was revoked", () => File.Exists(Path.Combine(_hosts.DataDirectory, "revoked-c")));

        // The revoked node is not expected to confirm anything, even before it is declared dead.
        var next = await a.RevokeNodeAsync(MemberId.Parse("d"), CancellationToken.None);
        Assert.Equal((true, "b"), (next.IsDone, Assert.Single(next.Confirmed)));
        Assert.Empty(next.Problems);
        Assert.Equal((false, true), (done.IsUnknownNode, next.IsUnknownNode));

        await _hosts.KillAsync(b);
        await MeshFixture.Eventually("the others are dead to it", () => a.Members.Count(static member => member.State == MemberState.Dead) == 2);
        var alone = await a.RevokeNodeAsync(MemberId.Parse("d"), CancellationToken.None);

        Assert.False(alone.IsDone);
        Assert.Empty(alone.Confirmed);
        Assert.Equal(new("b", "it is dead, and learns of the revocation when it returns"), Assert.Single(alone.Problems));
    }

    private async Task<Chirps.Hosting.Mesh> StartAsync(string name)
    {
        var host = await _hosts.StartHostAsync(name, configure: options => options.Tls.CaKeyPath = Path.Combine(_hosts.DataDirectory, "ca.key"));
        return (Chirps.Hosting.Mesh)host.Services.GetRequiredService<IMesh>();
    }
}
