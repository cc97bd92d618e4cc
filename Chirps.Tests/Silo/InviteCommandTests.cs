using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Silo.Commands;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Silo;

/// <summary>The commands for invitations.</summary>
public sealed class InviteCommandTests : IAsyncLifetime
{
    private readonly RunningSilo _silo = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _silo.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.RevocationApplied)]
    public async Task A_node_with_the_key_of_the_authority_invites_and_revokes()
    {
        AuthorityStore.Create(_silo.Directory, "root", TimeSpan.FromDays(3650), replace: false);
        await _silo.StartAsync($"--Chirps:Tls:CaKeyPath={Path.Combine(_silo.Directory, "ca.key")}");

        var invited = await _silo.RunAsync("certs", "invite", "--names", "worker-*,db-1", "--for", "2h", "--count", "3");
        Assert.Equal(ExitCode.Ok, invited.Code);
        Assert.True(InvitationLine.TryParse(Assert.Single(invited.Lines), out var line));
        Assert.Equal(_silo.Services.GetRequiredService<MeshNode>().Membership.Self.Address.ToString(), Assert.Single(line.Addresses));
        Assert.True(Invitation.TryRead(line.Secret, out var invitation));
        Assert.Equal(["worker-*", "db-1"], invitation.Names);
        Assert.Equal((3, TimeSpan.FromHours(2)), (invitation.Count, invitation.Until - invitation.From));
        Assert.Contains($"--invitation {invitation.Id}", invited.ErrorLine, StringComparison.Ordinal);

        var one = (await _silo.RunAsync("certs", "invite", "--names", "worker-1", "--json")).Json;
        Assert.Equal(1, one.GetProperty("count").GetInt32());

        var mistyped = (invitation.Id[0] == 'a' ? 'b' : 'a') + invitation.Id[1..];
        Assert.Contains("is mistyped", (await _silo.RunAsync("certs", "revoke", "--invitation", mistyped)).ErrorLine, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Usage, (await _silo.RunAsync("certs", "revoke", "--invitation", invitation.Id[1..])).Code);
        var inCapitals = await _silo.RunAsync("certs", "revoke", "--invitation", invitation.Id.ToUpperInvariant());
        Assert.Equal((ExitCode.Ok, ""), (inCapitals.Code, inCapitals.Error));
        var revoked = await _silo.RunAsync("certs", "revoke", "worker-1");
        Assert.Equal(ExitCode.Ok, revoked.Code);
        Assert.StartsWith("This node refuses the current certificates of 'worker-1'. It knows no other member.", Assert.Single(revoked.Lines), StringComparison.Ordinal);
        Assert.Contains("knows no member named 'worker-1'", revoked.ErrorLine, StringComparison.Ordinal);
        Assert.Equal(["worker-1"], _silo.Services.GetRequiredService<MeshNode>().Certificates.Material.Revoked.Keys);

        var refused = await _silo.RunAsync("certs", "revoke", "solo");
        Assert.Equal((ExitCode.Failed, ""), (refused.Code, refused.Output));
        Assert.Contains("'solo' cannot revoke itself", refused.ErrorLine, StringComparison.Ordinal);
        Assert.Contains("start another one with Chirps:Tls:CaKeyPath", refused.ErrorLine, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_without_the_key_names_the_option()
    {
        await _silo.StartAsync();

        var refused = await _silo.RunAsync("certs", "invite", "--names", "worker-1");

        Assert.NotEqual(ExitCode.Ok, refused.Code);
        Assert.Empty(refused.Output);
        Assert.Contains("Chirps:Tls:CaKeyPath", refused.ErrorLine, StringComparison.Ordinal);
    }
}
