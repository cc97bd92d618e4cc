using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>Certificates that the mesh has signed are renewed, expire, and are revoked.</summary>
public sealed class CertificateLifeTests : IAsyncLifetime
{
    private readonly InvitedMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.CertificateExpiresSoon, LogEvent.NoSignerForRenewal)]
    public async Task A_certificate_is_renewed_over_the_mesh_before_it_expires()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var old = _mesh.StoreCertificate("worker-1", age: 25, days: 30);
        var worker = await _mesh.StartAsync("worker-1", static _ => { }, signer.Membership.Self.Address.ToString());

        await MeshFixture.Eventually("the next certificate is in use", () => worker.Certificates.Material.CertificatePem != old.CertificatePem);

        Assert.NotEqual(old.KeyPem, worker.Certificates.Material.KeyPem);
        Assert.InRange(CertificateText.Validity(worker.Certificates.Material.CertificatePem).Until - DateTimeOffset.UtcNow, TimeSpan.FromDays(29), TimeSpan.FromDays(30));
        Assert.Equal(worker.Certificates.Material.CertificatePem, StoredCredentials.Read(_mesh.FileOf("worker-1"))!.Material.CertificatePem);
        Assert.Contains(_mesh.Log.At(LogLevel.Information), static line => line.StartsWith("Renewed the certificate of worker-1", StringComparison.Ordinal));
        await MeshFixture.Eventually("the signer has it as a member", () => signer.Membership.Count(MemberStatus.Alive) == 2);
    }

    [Fact]
    public async Task A_node_with_an_expired_certificate_needs_a_new_invitation_and_says_so()
    {
        _mesh.StoreCertificate("worker-1", age: 31, days: 30);

        var refused = await Assert.ThrowsAsync<MeshConfigurationException>(() => _mesh.StartAsync("worker-1", static _ => { }));

        Assert.Contains("the certificate of this node expired at", refused.Message, StringComparison.Ordinal);
        Assert.Contains("chirps certs invite --names worker-1", refused.Message, StringComparison.Ordinal);
        var signer = await _mesh.StartSignerAsync("node-1");
        var worker = await _mesh.JoinAsync("worker-1", signer.Certificates.Invite(["worker-1"], TimeSpan.FromHours(1), 1, []).Line, signer);
        await MeshFixture.Eventually("it is a member again", () => worker.Membership.Count(MemberStatus.Alive) == 2);
    }

    [Fact]
    [Expects(
        LogEvent.PeerRefused,
        LogEvent.CertificateRefused,
        LogEvent.WaitingForCertificate,
        LogEvent.RevocationApplied,
        LogEvent.InvitationNeeded,
        LogEvent.RefusedByQuicPeer,
        LogEvent.RefusedByTcpPeer)]
    [Trait("Group", "waits")]
    public async Task A_revoked_member_is_disconnected_by_all_and_returns_only_with_a_new_certificate()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var (invitation, _) = signer.Certificates.Invite(["*"], null, count: null, []);
        var witness = await _mesh.JoinAsync("node-2", invitation, signer);
        var laptop = await _mesh.JoinAsync("laptop", invitation, signer);
        MeshNode[] all = [signer, witness, laptop];
        await MeshFixture.Eventually("all know each other", () => all.All(static node => node.Membership.Count(MemberStatus.Alive) == 3));

        using var accepting = signer.Streams.Listen("files", static _ => true);
        await using var stream = await laptop.Streams.OpenAsync(signer.Membership.Self.Id, "files", CancellationToken.None);

        await signer.Certificates.RevokeAsync(signer.Certificates.SignRevocation(laptop.Membership.Self.Id));

        await Assert.ThrowsAnyAsync<IOException>(() => stream.ReadAsync(new byte[1]).AsTask().WaitAsync(MeshFixture.WaitTimeout));
        await MeshFixture.Eventually("both hold it dead", () => all[..2].All(static node => node.Membership.Count(MemberStatus.Dead) == 1));
        await MeshFixture.Eventually("both refuse it", () => all[..2].All(static node => node.Certificates.Material.Revoked.ContainsKey("laptop")));
        using (var thief = new RawPeer(laptop.Certificates.Material with { Revoked = new Dictionary<string, DateTimeOffset>() }))
        {
            thief.Dial(witness);
            Assert.Equal(PeerRefusal.Revoked, (await thief.Closed).Refusal);
        }

        // Revocations survive a restart.
        await witness.DisposeAsync();
        witness = await _mesh.StartAsync("node-2", static _ => { }, signer.Membership.Self.Address.ToString());
        Assert.True(witness.Certificates.Material.Revoked.ContainsKey("laptop"));

        await laptop.DisposeAsync();
        File.Delete(_mesh.FileOf("laptop")); // it may have been disconnected before it learned of its revocation
        laptop = await _mesh.JoinAsync("laptop", signer.Certificates.Invite(["laptop"], TimeSpan.FromHours(1), 1, []).Line, signer);
        await MeshFixture.Eventually("it is a member again", () => new[] { signer, witness, laptop }.All(static node => node.Membership.Count(MemberStatus.Alive) == 3));
    }

    [Fact]
    [Expects(LogEvent.PeerRefused, LogEvent.RevocationApplied, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task A_node_that_signs_is_revoked_by_another_one_only_and_returns_at_once_when_it_restarts()
    {
        var first = await _mesh.StartSignerAsync("node-1");
        var id = first.Membership.Self.Id;
        var alone = Assert.Throws<AuthorityException>(() => first.Certificates.SignRevocation(id));
        Assert.Contains("start another one with Chirps:Tls:CaKeyPath", alone.Message, StringComparison.Ordinal);

        var second = await _mesh.StartSignerAsync("node-2", first.Membership.Self.Address.ToString());
        await MeshFixture.Eventually("the first one knows that the second one signs", () => first.Certificates.Signs(second.Membership.Self.Id));
        var refused = Assert.Throws<AuthorityException>(() => first.Certificates.SignRevocation(id));
        Assert.EndsWith("another node that signs certificates: node-2", refused.Message, StringComparison.Ordinal);

        var revocation = second.Certificates.SignRevocation(id);
        Assert.True(first.Certificates.TakeRevocation(second.Membership.Self.Id, revocation));
        await second.Certificates.RevokeAsync(revocation);
        await first.DisposeAsync();
        first = await _mesh.StartSignerAsync("node-1", second.Membership.Self.Address.ToString());

        await MeshFixture.Eventually("it is a member again", () => first.Membership.Count(MemberStatus.Alive) == 2);
        Assert.Equal(second.Certificates.Material.Revoked["node-1"], CertificateText.Validity(first.Certificates.Material.CertificatePem).From);
    }

    [Fact]
    [Expects(LogEvent.PeerRefused, LogEvent.ClockDiffers, LogEvent.RevocationApplied, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task A_node_whose_clock_is_behind_gets_a_certificate_right_after_its_revocation()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        await signer.Certificates.RevokeAsync(signer.Certificates.SignRevocation(MemberId.Parse("worker-1")));
        var options = _mesh.Options("worker-1", invited => invited.Tls.Invitation = signer.Certificates.Invite(["worker-1"], null, null, []).Line, signer.Membership.Self.Address.ToString());

        var worker = await _mesh.Mesh.StartAsync(options, clock: new LateClock());

        await MeshFixture.Eventually("it is a member", () => worker.Membership.Count(MemberStatus.Alive) == 2);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task The_authority_is_replaced_without_copying_a_file_to_an_invited_node()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var worker = await _mesh.JoinAsync("worker-1", signer.Certificates.Invite(["worker-1"], null, null, []).Line, signer);
        MeshNode[] both = [signer, worker];
        await MeshFixture.Eventually("both know each other", () => both.All(static node => node.Membership.Count(MemberStatus.Alive) == 2));
        var old = _mesh.Authority.Issuing.CertificatePem;

        _mesh.Store.Advance(distributed: false, null, TimeSpan.FromDays(3650));
        await MeshFixture.Eventually("both trust both authorities", () => both.All(static node => CertificateText.Split(node.Certificates.Material.AuthorityPem).Count == 2));
        _mesh.Store.Advance(distributed: true, null, TimeSpan.FromDays(3650));
        await MeshFixture.Eventually("both have certificates of the new one", () => both.All(node => !CertificateText.IsIssuedBy(node.Certificates.Material.CertificatePem, old)));
        _mesh.Store.Advance(distributed: true, null, TimeSpan.FromDays(3650));
        await MeshFixture.Eventually("both trust the new one only", () => both.All(node => node.Certificates.Material.AuthorityPem == _mesh.Authority.TrustedPem));

        Assert.All(both, static node => Assert.Equal(2, node.Membership.Members.Count(static member => member.IsPresent)));
        Assert.DoesNotContain(old.Trim(), worker.Certificates.Material.AuthorityPem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_cannot_revoke_another_one()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var hostile = await _mesh.JoinAsync("worker-1", signer.Certificates.Invite(["worker-1"], null, null, []).Line, signer);
        await MeshFixture.Eventually("both know each other", () => signer.Membership.Count(MemberStatus.Alive) == 2);
        AuthorityStore.Create(Path.Combine(_mesh.Mesh.Directory, "other"), "root", TimeSpan.FromDays(1), replace: false);
        var forger = SigningAuthority.Load(Path.Combine(_mesh.Mesh.Directory, "other", "ca.key"), Path.Combine(_mesh.Mesh.Directory, "other", "ca.crt"));
        var list = new RevocationList(_mesh.Mesh.Directory, MemberId.Parse("x"), InvitedMesh.Cluster, forger.Trusted, _mesh.Log);
        var (what, statement) = list.Sign(forger, Revocation.OfNode(signer.Membership.Self.Id), DateTimeOffset.UtcNow);

        await hostile.SetReservedAsync(RevocationSync.Prefix + what, System.Text.Encoding.UTF8.GetBytes(statement), CancellationToken.None);
        await hostile.SetStateAsync("after", default);

        await MeshFixture.Eventually("the signer has seen it", () => signer.ClusterState.Any(static state => state.Find("after") is not null));
        Assert.Empty(signer.Certificates.Material.Revoked);
        Assert.Empty(hostile.Certificates.Material.Revoked);
    }
}
