using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Node;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>The nodes sign with an intermediate authority of a company.</summary>
public sealed class IntermediateAuthorityTests : IAsyncLifetime
{
    private readonly InvitedMesh _mesh = new();
    private readonly CompanyAuthority _root = new("company");
    private readonly CompanyAuthority _team;

    public IntermediateAuthorityTests() => _team = new("team", _root);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects(LogEvent.NoSignerForRenewal)]
    [Trait("Group", "waits")]
    public async Task Nodes_join_and_renew(bool withRoot)
    {
        _mesh.UseAuthority(_team.KeyPem, withRoot ? _root.Pem + _team.Pem : _team.Pem);
        var signer = await _mesh.StartSignerAsync("node-1");
        var old = _mesh.StoreCertificate("worker-2", age: 21, days: 30);

        var invited = await _mesh.JoinAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow), signer);
        var renewing = await _mesh.StartAsync("worker-2", static _ => { }, signer.Membership.Self.Address.ToString());

        await InvitedMesh.KnowEachOther(signer, invited, renewing);
        await MeshFixture.Eventually("the certificate is renewed", () => renewing.Certificates.Material.KeyPem.Trim() != old.KeyPem.Trim());
        Assert.All([signer, invited, renewing], node => Assert.Equal(_mesh.Authority.Mark, SigningAuthority.MarkOf(node.Certificates.Material)));
        Assert.All([signer, invited, renewing], node => Assert.True((node.Certificates.Material with { AuthorityPem = _root.Pem }).IsTrustedAt(DateTimeOffset.UtcNow)));
    }

    [Fact]
    public void Certificate_files_lead_to_the_root_and_a_rotation_ends_the_trust_in_both()
    {
        _mesh.UseAuthority(_team.KeyPem, _team.Pem + _root.Pem);
        var issued = _mesh.Store.Issue(InvitedMesh.Cluster, "node-1");
        Assert.True((issued with { AuthorityPem = _root.Pem }).IsTrustedAt(DateTimeOffset.UtcNow));

        for (var stage = 1; stage <= 3; stage++)
        {
            _mesh.Store.Advance(distributed: true, null, TimeSpan.FromDays(3650));
        }

        Assert.False((issued with { AuthorityPem = _mesh.Authority.TrustedPem }).IsTrustedAt(DateTimeOffset.UtcNow));
    }

    [Fact]
    public async Task A_signer_with_a_weak_authority_does_not_start()
    {
        var weak = new CompanyAuthority("short", key: System.Security.Cryptography.RSA.Create(1024));
        _mesh.UseAuthority(weak.KeyPem, weak.Pem);

        var refused = await Assert.ThrowsAsync<MeshConfigurationException>(() => _mesh.StartSignerAsync("node-1"));

        Assert.Contains($"ca.crt: {ChainStrength.Problem}", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.AuthorityExpiresSoon)]
    public async Task The_status_of_every_node_warns_of_a_root_that_expires_before_the_intermediate()
    {
        var root = new CompanyAuthority("company", days: 20);
        var team = new CompanyAuthority("team", root);
        _mesh.UseAuthority(team.KeyPem, team.Pem + root.Pem);
        var signer = await _mesh.StartSignerAsync("node-1");

        var worker = await _mesh.JoinAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow), signer);

        Assert.All([signer, worker], static node =>
            Assert.EndsWith(
                "Replace it with 'chirps certs rotate --authority'", Assert.Single(node.Health().Checks, static check => check is { Name: "authority", IsGood: true }).Text, StringComparison.Ordinal));
    }
}
