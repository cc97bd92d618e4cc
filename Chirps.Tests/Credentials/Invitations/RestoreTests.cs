using System.Buffers.Text;
using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging;
using Xunit.Abstractions;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>Revocations survive as long as one member has them.</summary>
public sealed class RestoreTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly MemberId _laptop = MemberId.Parse("laptop");

    private readonly InvitedMesh _mesh = new();
    private readonly DateTimeOffset _yesterday = DateTimeOffset.UtcNow.AddDays(-1);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.PeerRefused, LogEvent.CertificateRefused, LogEvent.RevocationApplied, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task A_signer_without_its_disk_learns_the_revocations_from_a_member_before_it_signs()
    {
        var stolen = _mesh.StoreCertificate("laptop", age: 2, days: 30);
        var member = await StartMemberAsync(Revocation.OfNode(_laptop));
        File.Delete(_mesh.FileOf("laptop"));

        var signer = await _mesh.StartSignerAsync("node-1", member.Membership.Self.Address.ToString());

        var refused = await Assert.ThrowsAsync<MeshConfigurationException>(() => _mesh.JoinAsync("laptop", _mesh.Invite(signer, _yesterday.AddDays(-1)), signer));
        Assert.Contains("'laptop' was revoked after the invitation was created", refused.Message, StringComparison.Ordinal);
        using var thief = new RawPeer(stolen);
        thief.Dial(signer);
        Assert.Equal(PeerRefusal.Revoked, (await thief.Closed).Refusal);

        // Nodes of 0.3.0 get revocations only from these key-values.
        await MeshFixture.Eventually("the signer publishes it again", () => member.ClusterState.Of(signer.Membership.Self.Id)?.Find("chirps/revoked/node/laptop") is not null);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.RevocationApplied)]
    public async Task A_restored_signer_gets_the_revocations_from_a_seed_or_a_former_member_before_it_has_joined(bool isSeed)
    {
        var member = await StartMemberAsync(Revocation.OfNode(_laptop));
        var address = member.Membership.Self.Address.ToString();
        CheckedFile.Write(Path.Combine(_mesh.DirectoryOf("node-1"), "members-node-1"), isSeed ? "" : address);
        var options = MeshFixture.Reserved(_mesh.Options("node-1", options => options.Tls.CaKeyPath = _mesh.KeyPath));
        options.Mesh.Seeds.Nodes = [isSeed ? address : options.Mesh.ListenAddress];
        using var pause = await MembershipPause.BeginAsync(member);

        var signer = await _mesh.Mesh.StartAsync(options);

        await MeshFixture.Eventually("the signer refuses the laptop", () => signer.Certificates.Material.Revoked.ContainsKey("laptop"));
        Assert.Single(signer.Membership.Members);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Expects(LogEvent.PeerRefused, LogEvent.RevocationApplied, LogEvent.InvitationNeeded, LogEvent.RevokedAgain, LogEvent.RefusedByQuicPeer, LogEvent.RefusedByTcpPeer)]
    public async Task A_certificate_that_a_signer_gave_before_it_met_a_member_is_revoked_again(bool isInvitationRevoked)
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var invitation = _mesh.Invite(signer, _yesterday.AddDays(-1));
        var thief = await _mesh.JoinAsync("laptop", invitation, signer);
        var honest = await _mesh.JoinAsync("worker-1", _mesh.Invite(signer, DateTimeOffset.UtcNow), signer);
        Assert.True(InvitationLine.TryParse(invitation, out var line));

        var member = await StartMemberAsync(isInvitationRevoked ? Revocation.OfInvitation(line.Terms.Id) : Revocation.OfNode(_laptop));
        await member.JoinAsync([signer.Membership.Self.Address.ToString()]);

        var issued = CertificateText.Validity(thief.Certificates.Material.CertificatePem).From;
        await MeshFixture.Eventually("all refuse the new certificate", () => new[] { signer, honest, member }.All(node => node.Certificates.Material.Revoked.GetValueOrDefault("laptop") > issued));
        Assert.Equal(["laptop"], signer.Certificates.Material.Revoked.Keys);
    }

    [Fact]
    [Expects(LogEvent.RevocationApplied)]
    [Trait("Group", "waits")]
    public async Task A_new_node_knows_two_thousand_revocations_before_it_is_ready()
    {
        var member = await StartMemberAsync([.. Enumerable.Range(0, 2000).Select(static number => Revocation.OfNode(MemberId.Parse($"gone-{number}")))]);
        _mesh.StoreCertificate("new", age: 0, days: 30);
        var started = Stopwatch.GetTimestamp();

        var node = await _mesh.StartAsync("new", static _ => { }, member.Membership.Self.Address.ToString());

        await MeshFixture.Eventually("it is ready", () => node.Health().IsReady);
        Assert.Equal(2000, node.Certificates.Material.Revoked.Count);
        output.WriteLine($"Ready after {Stopwatch.GetElapsedTime(started).TotalSeconds:F1} s");
        Assert.Equal(2000, File.ReadAllLines(Path.Combine(_mesh.DirectoryOf("new"), "revoked-new")).Skip(1).Count());
        await MeshFixture.Eventually("it is logged", () => _mesh.Log.At(LogLevel.Warning).Any(static line => line.StartsWith("Applied", StringComparison.Ordinal)));
        Assert.EndsWith("and 1997 more", Assert.Single(_mesh.Log.At(LogLevel.Warning), static line => line.StartsWith("Applied", StringComparison.Ordinal)), StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.RevocationApplied, LogEvent.InvitationNeeded)]
    public async Task A_node_is_not_ready_from_the_moment_that_it_knows_of_its_revocation()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var member = await StartMemberAsync();
        await MeshFixture.Eventually("it is ready", () => member.Health().IsReady);

        member.Certificates.TakeRevocation(signer.Membership.Self.Id, signer.Certificates.SignRevocation(member.Membership.Self.Id));

        Assert.Contains(member.Health().Checks, static check => check is { Name: "revocations", IsGood: false });
    }

    [Fact]
    [Expects(LogEvent.RevocationApplied)]
    public async Task A_node_with_a_certificate_from_after_its_revocation_is_ready()
    {
        var member = await StartMemberAsync(Revocation.OfNode(_laptop));
        _mesh.StoreCertificate("laptop", age: 0, days: 30);

        var laptop = await _mesh.StartAsync("laptop", static _ => { }, member.Membership.Self.Address.ToString());

        await MeshFixture.Eventually("it knows of its revocation and is ready", () => File.Exists(Path.Combine(_mesh.DirectoryOf("laptop"), "revoked-laptop")) && laptop.Health().IsReady);
    }

    [Fact]
    [Expects(LogEvent.RevocationsNotStored, LogEvent.RevocationApplied)]
    public async Task Revocations_that_could_not_be_stored_are_stored_later()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        var file = Path.Combine(_mesh.DirectoryOf("node-1"), "revoked-node-1");
        Directory.CreateDirectory(file);
        await signer.Certificates.RevokeAsync(signer.Certificates.SignRevocation(_laptop));

        Directory.Delete(file);

        await MeshFixture.Eventually("the file is written", () => File.Exists(file));
        Assert.StartsWith("node/laptop ", File.ReadAllLines(file)[1], StringComparison.Ordinal);
    }

    /// <summary>Starts a member that does not sign, and that has revocations of yesterday on its disk.</summary>
    private Task<MeshNode> StartMemberAsync(params string[] revoked)
    {
        _mesh.StoreCertificate("member", age: 2, days: 30);
        using var key = ECDsa.Create();
        key.ImportFromPem(_mesh.Authority.Issuing.KeyPem);
        var time = _yesterday.ToUnixTimeSeconds();
        string Sign(string what) => Base64Url.EncodeToString(key.SignData(Encoding.UTF8.GetBytes($"chirps revocation\n{InvitedMesh.Cluster}\n{what}\n{time}"), HashAlgorithmName.SHA256));
        CheckedFile.Write(Path.Combine(_mesh.DirectoryOf("member"), "revoked-member"), string.Concat(revoked.Select(what => $"{what} {time} {Sign(what)}\n")));
        return _mesh.StartAsync("member", static _ => { });
    }
}
