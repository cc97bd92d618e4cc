using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Node.Udp;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>A running node repairs what a start would repair.</summary>
public sealed class RunningRepairTests : IAsyncLifetime
{
    private readonly InvitedMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(
        LogEvent.PeerRefused,
        LogEvent.CertificateExpiresSoon,
        LogEvent.CertificateExpired,
        LogEvent.WaitingForCertificate,
        LogEvent.NoSignerForRenewal,
        LogEvent.RefusedByQuicPeer,
        LogEvent.RefusedByTcpPeer)]
    [Trait("Group", "waits")]
    public async Task A_node_whose_certificate_has_expired_uses_its_invitation()
    {
        var address = MeshFixture.ReservedAddress();
        var invitation = InvitationLine.Create(_mesh.Authority, InvitedMesh.Cluster, ["*"], null, null, "", [address], DateTimeOffset.UtcNow.AddDays(-2)).Line;
        var old = _mesh.StoreCertificate("worker-1", age: 1, days: 1 + TimeSpan.FromSeconds(4).TotalDays);
        var worker = await _mesh.StartAsync("worker-1", options => options.Tls.Invitation = invitation, address);
        await MeshFixture.Eventually("the certificate has expired", () => CertificateText.Validity(old.CertificatePem).Until < DateTimeOffset.UtcNow);

        var signer = await _mesh.StartAsync("node-1", options => (options.Tls.CaKeyPath, options.Mesh.ListenAddress) = (_mesh.KeyPath, address));

        await InvitedMesh.KnowEachOther(signer, worker);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(
        LogEvent.PeerRefused,
        LogEvent.CertificateRefused,
        LogEvent.WaitingForCertificate,
        LogEvent.RevocationApplied,
        LogEvent.InvitationNeeded,
        LogEvent.RefusedByQuicPeer,
        LogEvent.RefusedByTcpPeer)]
    [Trait("Group", "waits")]
    public async Task A_revoked_node_returns_when_its_file_has_a_new_invitation(bool knowsIt)
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var revocation = signer.Certificates.SignRevocation(MemberId.Parse("laptop"));
        await signer.Certificates.RevokeAsync(revocation);
        _mesh.StoreCertificate("laptop", age: 1, days: 30);
        var laptop = await _mesh.StartWithInvitationFileAsync("laptop", _mesh.Invite(signer, DateTimeOffset.UtcNow.AddDays(-2)), signer);
        if (knowsIt)
        {
            laptop.Certificates.TakeRevocation(signer.Membership.Self.Id, revocation);
            await MeshFixture.Eventually(
                "it asks for one", () => _mesh.Log.At(LogLevel.Warning).Any(static line => line.Contains("the invitation is older than the revocation", StringComparison.Ordinal)));
        }

        _mesh.WriteInvitation("laptop", _mesh.Invite(signer, DateTimeOffset.UtcNow));

        await InvitedMesh.KnowEachOther(signer, laptop);
    }

    [Fact]
    [Expects(LogEvent.NewCertificatesUnusable, LogEvent.NoSignerForRenewal)]
    public async Task Deleted_certificates_are_replaced()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        await InvitedMesh.KnowEachOther(signer, await _mesh.JoinAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow), signer));

        File.Delete(_mesh.FileOf("node-1"));
        File.Delete(_mesh.FileOf("worker-1"));

        await MeshFixture.Eventually("both have a file for their next start", () => File.Exists(_mesh.FileOf("node-1")) && File.Exists(_mesh.FileOf("worker-1")));
    }

    [Fact]
    [Expects(LogEvent.WaitingForCertificate)]
    public async Task A_node_that_waits_for_its_first_certificate_reads_a_corrected_invitation()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var other = new CompanyAuthority("other");
        var joining = _mesh.StartWithInvitationFileAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow, new SigningAuthority(new(other.Pem, other.KeyPem), [other.Pem])), signer);
        await MeshFixture.Eventually("it waits", () => _mesh.Log.At(LogLevel.Information).Any(static line => line.Contains("does not have the authority", StringComparison.Ordinal)));

        _mesh.WriteInvitation("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow));

        await InvitedMesh.KnowEachOther(signer, await joining.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    [Expects(LogEvent.InvitationPortUnavailable, LogEvent.WaitingForCertificate)]
    public async Task A_signer_takes_its_port_for_invitations_when_it_becomes_free()
    {
        var (address, keys) = (MeshFixture.ReservedAddress(), Path.Combine(_mesh.Mesh.Directory, "membership.keys"));
        KeyFile.Create(new DateOnly(2026, 1, 31)).Save(keys);
        using var other = new TcpListener(IPEndPoint.Parse(address));
        other.Start();
        var signer = await _mesh.StartAsync(
            "node-1", options => (options.Swim.Carrier, options.Udp.KeyPath, options.Tls.CaKeyPath, options.Mesh.ListenAddress) = (MembershipCarrier.Udp, keys, _mesh.KeyPath, address));
        Assert.Single(_mesh.Log.At(LogLevel.Error));

        other.Stop();

        var worker = await _mesh.StartAsync("worker-1", options => options.Tls.Invitation = _mesh.Invite(signer, DateTimeOffset.UtcNow)).WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal("worker-1", worker.Certificates.Material.ReadIdentity().Node);
    }

    [Fact]
    [NeedsQuic]
    [Expects(LogEvent.NoTcpPort, LogEvent.InvitationPortUnavailable, LogEvent.WaitingForCertificate)]
    public async Task A_TCP_port_that_becomes_free_serves_both_invitations_and_members()
    {
        var address = MeshFixture.ReservedAddress();
        using var other = new TcpListener(IPEndPoint.Parse(address));
        other.Start();
        var signer = await _mesh.StartAsync("node-1", options => (options.Tls.CaKeyPath, options.Mesh.ListenAddress) = (_mesh.KeyPath, address));

        other.Stop();

        var invitation = _mesh.Invite(signer, DateTimeOffset.UtcNow);
        await _mesh.StartAsync("worker-1", options => (options.Tls.Invitation, options.Backends.Quic.Provider) = (invitation, Chirps.Quic.TransportProvider.Tcp)).WaitAsync(MeshFixture.WaitTimeout);
        await MeshFixture.Eventually("the worker has joined", () => signer.Membership.Members.Count(static member => member.IsPresent) == 2);
    }
}
