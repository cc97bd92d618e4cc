using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Node;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>The recovery from a stolen key, and what becomes of the old authority.</summary>
public sealed class ReplacedAuthorityTests : IAsyncLifetime
{
    private readonly InvitedMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.PeerRefused, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task A_new_invitation_replaces_the_stored_authority_and_an_old_one_does_not_bring_it_back()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var (stolen, old) = (_mesh.Authority, _mesh.Invite(signer, DateTimeOffset.UtcNow));
        var worker = await _mesh.JoinAsync("worker-1", old, signer);
        await InvitedMesh.StopAsync(worker, signer);

        _mesh.ReplaceAuthority();
        signer = await _mesh.StartSignerAsync("node-1");
        Assert.Equal(_mesh.Authority.TrustedPem, signer.Certificates.Material.AuthorityPem);
        worker = await _mesh.JoinAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow), signer);

        await InvitedMesh.KnowEachOther(signer, worker);
        using var thief = new RawPeer(
            DevelopmentCertificates.IssueNode(stolen.Issuing, InvitedMesh.Cluster, "thief", TimeSpan.FromDays(1)) with { AuthorityPem = worker.Certificates.Material.AuthorityPem });
        thief.Dial(worker);
        Assert.Equal(PeerRefusal.UntrustedAuthority, (await thief.Closed).Refusal);

        // The thief can make invitations of any date.
        await InvitedMesh.StopAsync(worker);
        worker = await _mesh.JoinAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow.AddDays(1), stolen), signer);
        Assert.Equal(_mesh.Authority.TrustedPem, worker.Certificates.Material.AuthorityPem);
    }

    /// <summary>The signer logs 2318 or 2324 if it reads the new certificate of the authority before the new key is written.</summary>
    [Fact]
    [Expects(
        LogEvent.PeerRefused,
        LogEvent.CertificateRefused,
        LogEvent.WaitingForCertificate,
        LogEvent.RenewalRefused,
        LogEvent.AuthorityInvalid,
        LogEvent.RefusedByQuicPeer,
        LogEvent.RefusedByTcpPeer)]
    [Trait("Group", "waits")]
    public async Task Running_nodes_take_the_new_authority_and_disconnect_the_thief()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        _mesh.StoreCertificate("worker-1", age: 1, days: 30);
        _mesh.StoreCertificate("thief", age: 1, days: 30);
        var worker = await _mesh.StartWithInvitationFileAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow.AddDays(-2)), signer);
        var thief = await _mesh.StartAsync("thief", static _ => { }, signer.Membership.Self.Address.ToString());
        await InvitedMesh.KnowEachOther(signer, worker, thief);
        var stolen = thief.Certificates.Material.AuthorityPem;

        _mesh.ReplaceAuthority();
        _mesh.WriteInvitation("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow));

        MeshNode[] honest = [signer, worker];
        await MeshFixture.Eventually("both trust the new authority only", () => honest.All(node => node.Certificates.Material.AuthorityPem == _mesh.Authority.TrustedPem));
        await MeshFixture.Eventually(
            "the thief is out", () => honest.All(static node => node.Membership.Count(MemberStatus.Alive) == 2 && node.Membership.TryGet(MemberId.Parse("thief"), out var gone) && !gone.IsPresent));
        Assert.Equal(stolen, thief.Certificates.Material.AuthorityPem);
    }

    [Fact]
    public async Task A_node_of_a_release_keeps_its_rotated_authority_although_it_still_has_its_first_invitation()
    {
        var first = _mesh.Authority;
        _mesh.ReplaceAuthority();
        var signer = await _mesh.StartSignerAsync("node-1");
        var stored = _mesh.StoreCertificate("worker-1", age: 0, days: 30);

        var worker = await _mesh.JoinAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow.AddDays(-50), first), signer);

        Assert.Equal(stored.CertificatePem, worker.Certificates.Material.CertificatePem);
    }

    [Fact]
    public async Task An_expired_node_does_not_use_the_invitation_of_a_retired_authority()
    {
        var first = _mesh.Authority;
        var former = _mesh.StoreCertificate("worker-1", age: 31, days: 30);
        var signer = await _mesh.StartSignerAsync("node-1");
        var next = new CompanyAuthority("next");
        var expired = DevelopmentCertificates.IssueNode(new DevelopmentAuthority(next.Pem, next.KeyPem), InvitedMesh.Cluster, "worker-1", TimeSpan.FromDays(1), DateTimeOffset.UtcNow.AddDays(-2));
        File.WriteAllText(_mesh.FileOf("worker-1"), StoredFile.Format(expired, StoredCredentials.Read(_mesh.FileOf("worker-1")), invitation: null));

        var refused = await Assert.ThrowsAsync<MeshConfigurationException>(() => _mesh.JoinAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow, first), signer));

        Assert.Contains("the invitation is of an authority that was replaced", refused.Message, StringComparison.Ordinal);
        Assert.EndsWith($"Retired authorities: {CertificateText.FingerprintOf(former.AuthorityPem)}\n", File.ReadAllText(_mesh.FileOf("worker-1")), StringComparison.Ordinal);
    }
}
