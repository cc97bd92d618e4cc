using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Node.Udp;
using Chirps.Quic;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>Nodes without certificate files join a mesh with an invitation.</summary>
public sealed class InvitationTests : IAsyncLifetime
{
    private readonly InvitedMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    public async Task An_invited_node_becomes_a_member_and_starts_again_without_the_invitation()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var (invitation, id) = signer.Certificates.Invite(["worker-*"], TimeSpan.FromHours(1), count: null, []);

        var worker = await _mesh.JoinAsync("worker-1", invitation, signer);
        await InvitedMesh.KnowEachOther(signer, worker);

        var stored = StoredCredentials.Read(_mesh.FileOf("worker-1"))!.Material;
        Assert.Equal(new(InvitedMesh.Cluster, "worker-1"), stored.ReadIdentity());
        Assert.False(OperatingSystem.IsWindows() ? false : File.GetUnixFileMode(_mesh.FileOf("worker-1")) != AtomicFile.OwnerOnly);
        Assert.Contains(_mesh.Log.At(LogLevel.Information), line => line.StartsWith($"Invitation {id} gave worker-1 at 127.0.0.1 a certificate", StringComparison.Ordinal));
        Assert.DoesNotContain(_mesh.Log.At(LogLevel.Debug).Concat(_mesh.Log.At(LogLevel.Information)), line => line.Contains(invitation.Split('/')[2], StringComparison.Ordinal));

        await worker.LeaveAsync();
        await worker.DisposeAsync();
        worker = await _mesh.StartAsync("worker-1", static _ => { }, signer.Membership.Self.Address.ToString());
        await InvitedMesh.KnowEachOther(signer, worker);
        Assert.Equal(stored.CertificatePem, worker.Certificates.Material.CertificatePem);
    }

    [Fact]
    [Expects(LogEvent.CertificateRefused, LogEvent.WaitingForCertificate)]
    [Trait("Group", "waits")]
    public async Task The_name_of_a_live_member_is_refused()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var (invitation, _) = signer.Certificates.Invite(["worker-1"], null, count: null, []);
        var worker = await _mesh.JoinAsync("worker-1", invitation, signer);
        await InvitedMesh.KnowEachOther(signer, worker);

        // Another machine, with the same invitation and name.
        var second = Task.Run(() => _mesh.StartAsync(
            "worker-1",
            options => (options.Tls.Invitation, options.Mesh.DataDirectory) = (invitation, _mesh.DirectoryOf("other")),
            signer.Membership.Self.Address.ToString()));
        await MeshFixture.Eventually("the refusal is logged", () => _mesh.Log.At(LogLevel.Information).Any(static line => line.Contains("(NameInUse,", StringComparison.Ordinal)));
        Assert.False(second.IsCompleted);

        // The first node has left, like a pod that lost its volume, so its name is free.
        await worker.LeaveAsync();
        await worker.DisposeAsync();
        await InvitedMesh.KnowEachOther(signer, await second.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Fact]
    [Expects(LogEvent.WaitingForCertificate)]
    public async Task A_member_that_cannot_sign_never_receives_the_secret()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var line = InvitationLine.Create(_mesh.Authority, InvitedMesh.Cluster, ["worker-1"], null, null, "", [listener.LocalEndpoint.ToString()!], DateTimeOffset.UtcNow).Line;
        var member = DevelopmentCertificates.IssueNode(_mesh.Authority.Issuing, InvitedMesh.Cluster, "member", TimeSpan.FromDays(1));
        var signer = DevelopmentCertificates.IssueNode(_mesh.Authority.Issuing, InvitedMesh.Cluster, "node-1", TimeSpan.FromDays(1));
        using var stopping = new CancellationTokenSource();
        var joining = _mesh.Mesh.StartAsync(_mesh.Options("worker-1", options => options.Tls.Invitation = line), cancellationToken: stopping.Token);

        // The attacker knows everything that is public, including the proof of another node.
        using var plain = new NetworkStream(await listener.AcceptSocketAsync().WaitAsync(MeshFixture.WaitTimeout), ownsSocket: true);
        await plain.ReadExactlyAsync(new byte[InvitationProtocol.Preamble.Length]);
        await InvitationProtocol.WriteAsync(plain, InvitationProtocol.Encode(InvitationProtocol.Prove(_mesh.Authority, signer.CertificatePem)), CancellationToken.None);
        using var secured = new SslStream(plain);
        await secured.AuthenticateAsServerAsync(StreamTls.ForNewcomers(member));

        Assert.Equal(0, await ReadAsync(secured));
        await MeshFixture.Eventually(
            "the node says why it waits", () => _mesh.Log.At(LogLevel.Information).Any(static text => text.Contains("does not prove that it may sign", StringComparison.Ordinal)));

        // A waiting start can be canceled.
        await stopping.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => joining.WaitAsync(MeshFixture.WaitTimeout));
    }

    [Theory]
    [InlineData("\"{0}\"")]
    [InlineData("'{0}'\r\n")]
    public async Task An_invitation_in_quotes_is_accepted(string form)
    {
        var signer = await _mesh.StartSignerAsync("node-1");

        var worker = await _mesh.JoinAsync("worker-1", form.Replace("{0}", _mesh.Invite(signer, DateTimeOffset.UtcNow), StringComparison.Ordinal), signer);

        await InvitedMesh.KnowEachOther(signer, worker);
    }

    [Fact]
    public async Task An_invitation_that_lacks_a_character_is_reported_as_damaged()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var line = _mesh.Invite(signer, DateTimeOffset.UtcNow);

        // Every character after the address, and a signature that is cut off where it can still be decoded.
        var first = line.IndexOf('/', StringComparison.Ordinal);
        foreach (var damaged in Enumerable.Range(first, line.Length - first).Select(index => line.Remove(index, 1)).Append(line[..^2]))
        {
            var refused = await Assert.ThrowsAsync<MeshConfigurationException>(() => _mesh.StartWithInvitationFileAsync("worker-1", damaged, signer));
            Assert.Contains(InvitationLine.Damaged, refused.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Invitations_work_with_membership_over_UDP()
    {
        var keys = Path.Combine(_mesh.Mesh.Directory, "membership.keys");
        KeyFile.Create(new DateOnly(2026, 1, 31)).Save(keys);
        void OverUdp(MeshOptions options) => (options.Swim.Carrier, options.Udp.KeyPath) = (MembershipCarrier.Udp, keys);

        var signer = await _mesh.StartAsync("node-1", options =>
        {
            OverUdp(options);
            options.Tls.CaKeyPath = _mesh.KeyPath;
        });
        var line = signer.Certificates.Invite(["worker-1"], null, null, []).Line;
        var worker = await _mesh.StartAsync(
            "worker-1",
            options =>
            {
                OverUdp(options);
                options.Tls.Invitation = line;
            },
            signer.Membership.Self.Address.ToString());

        await InvitedMesh.KnowEachOther(signer, worker);
    }

    /// <summary>Returns how many bytes arrive before the connection is closed or reset.</summary>
    private static async Task<int> ReadAsync(SslStream stream)
    {
        try
        {
            return await stream.ReadAsync(new byte[1]).AsTask().WaitAsync(MeshFixture.WaitTimeout);
        }
        catch (IOException)
        {
            return 0;
        }
    }
}
