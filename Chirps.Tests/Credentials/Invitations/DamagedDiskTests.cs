using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Tests.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>Nodes whose own files are damaged get them back from the mesh.</summary>
public sealed class DamagedDiskTests : IAsyncLifetime
{
    private readonly InvitedMesh _mesh = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Fact]
    [Expects(LogEvent.FileDamaged, LogEvent.RevocationApplied)]
    public async Task A_node_with_nothing_but_damaged_files_reports_each_and_heals()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        await signer.Certificates.RevokeAsync(signer.Certificates.SignRevocation(MemberId.Parse("laptop")));
        _mesh.StoreCertificate("w", age: 1, days: 30);
        var files = NodeFile.All.Except([NodeFile.InvitationUses]).Select(kind => kind.PathOf(_mesh.DirectoryOf("w"), MemberId.Parse("w"))).ToList();
        files.ForEach(static path => CheckedFile.Write(path, "1"));
        files.Add(_mesh.FileOf("w"));
        files.ForEach(static path => SmallFileDamage.Apply(path, "cut"));

        var worker = await _mesh.JoinAsync("w", _mesh.Invite(signer, DateTimeOffset.UtcNow), signer);

        await MeshFixture.Eventually("it refuses the laptop", () => worker.Certificates.Material.Revoked.ContainsKey("laptop"));
        await MeshFixture.Eventually("all files are intact", () => files.TrueForAll(static path => NodeFileCheck.OfFile(path)!.Verdict == FileVerdict.Intact));
        Assert.All(files, path => Assert.Single(_mesh.Log.At(LogLevel.Warning), line => line.StartsWith($"{path} is damaged", StringComparison.Ordinal)));
    }

    [Fact]
    [Expects(LogEvent.FileDamaged)]
    public async Task Without_an_invitation_a_damaged_certificate_stays_and_the_error_names_the_command()
    {
        _mesh.StoreCertificate("w", age: 1, days: 30);
        SmallFileDamage.Apply(_mesh.FileOf("w"), "zeros");

        var refusal = await Assert.ThrowsAsync<MeshConfigurationException>(() => _mesh.StartAsync("w", static _ => { }));

        Assert.Contains($"{_mesh.FileOf("w")}: is damaged. Create an invitation with 'chirps certs invite --names w'", refusal.Message, StringComparison.Ordinal);
        Assert.True(File.Exists(_mesh.FileOf("w")));
    }

    [Fact]
    [Expects(LogEvent.FileDamaged)]
    public async Task A_damaged_certificate_does_not_bring_back_a_retired_authority()
    {
        var signer = await _mesh.StartSignerAsync("node-1");
        PrivateFile.Write(_mesh.FileOf("w"), $"\0\0\nRetired authorities: {CertificateText.FingerprintOf(_mesh.Authority.TrustedPem)}\n");

        var refusal = await Assert.ThrowsAsync<MeshConfigurationException>(() => _mesh.JoinAsync("w", _mesh.Invite(signer, DateTimeOffset.UtcNow), signer));

        Assert.Contains("an authority that was replaced", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Expects(LogEvent.NewCertificatesUnusable)]
    public async Task A_running_node_replaces_a_damaged_certificate_before_its_next_start()
    {
        await _mesh.StartSignerAsync("node-1");

        SmallFileDamage.Apply(_mesh.FileOf("node-1"), "zeros");

        await MeshFixture.Eventually("the file is intact", () => StoredCredentials.Read(_mesh.FileOf("node-1")) is not null);
    }
}
