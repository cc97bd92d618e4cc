using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Chirps.Tests.Released;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Credentials;

/// <summary>Certificates and keys with a power failure or an error at every operation, and with damage.</summary>
public sealed class CertificateDiskTests : IDisposable
{
    private static readonly TimeSpan _lifetime = TimeSpan.FromDays(365);

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-certificates-").FullName;

    public static TheoryData<bool> Faults => [true, false];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Faults))]
    public Task A_new_authority_is_complete_or_absent(bool cutsPower) => DiskTrial.RepeatAsync(
        static async trial =>
        {
            var certs = Path.Combine(trial.Root, "certs");
            AuthorityStore? confirmed = null;
            await trial.RunAsync(() => confirmed = AuthorityStore.Create(certs, "root", _lifetime, replace: false));
            await trial.VerifyAsync(() =>
            {
                var isPresent = confirmed is not null || File.Exists(Path.Combine(certs, "ca.crt")) || File.Exists(Path.Combine(certs, "ca.key"));
                Assert.Equal(isPresent, Record.Exception(() => AuthorityStore.Open(certs)) is null);
            });
        },
        cutsPower);

    [Theory]
    [MemberData(nameof(Faults))]
    [Trait("Group", "histories")]
    public Task A_node_starts_at_any_point_of_a_change_of_the_authority_and_its_certificate(bool cutsPower)
    {
        AuthorityStore.At(_directory).IssueFiles("chirps", "n");
        var before = DiskImage.Of(_directory);
        return DiskTrial.RepeatAsync(
            async trial =>
            {
                AuthorityStage[] stages = [AuthorityStage.Settled, AuthorityStage.Announced, AuthorityStage.Issuing, AuthorityStage.Settled];
                var confirmed = 0;
                before.WriteTo(trial.Root);
                await trial.RunAsync(() =>
                {
                    for (var store = AuthorityStore.Open(trial.Root); confirmed < stages.Length - 1; confirmed++)
                    {
                        store.Advance(distributed: true, null, _lifetime);
                    }
                });
                await trial.VerifyAsync(() =>
                {
                    Assert.True(Start(new MeshOptions { Tls = new AuthorityFiles(trial.Root).Of("n") }, _directory).IsTrustedAt(DateTimeOffset.UtcNow));
                    Assert.Contains(new AuthorityFiles(trial.Root).Read()!.Stage, stages.Skip(confirmed).Take(2));
                });
            },
            cutsPower);
    }

    [Theory]
    [MemberData(nameof(Faults))]
    public Task A_renewal_leaves_the_old_or_the_new_certificate(bool cutsPower) => DiskTrial.RepeatAsync(
        async trial =>
        {
            var provider = Signer(trial.Root);
            var former = provider.SignOwn(null);
            StoredFile? confirmed = null;
            await trial.RunAsync(() => confirmed = provider.SignOwn(former));
            await trial.VerifyAsync(() =>
            {
                var found = StoredCredentials.Read(provider.Path, former);
                Assert.NotNull(found);
                Assert.Equal((confirmed ?? found).Text, found.Text);
            });
        },
        cutsPower);

    [Fact]
    [Trait("Group", "histories")]
    public async Task A_stored_certificate_with_a_wrong_bit_is_damaged_or_still_works()
    {
        await ReleasedVersion.All.Single(static one => one.Name == "0.4").UnpackAsync("data/consensus-and-certificates.tar.gz", _directory);
        var intact = StoredCredentials.Read(Path.Combine(_directory, "c2", "certificates", "c2.pem"))!;

        var changed = intact.Text.Select((letter, at) => intact.Text[..at] + (char)(letter ^ 1) + intact.Text[(at + 1)..]);

        Assert.All(changed.Select(StoredFile.ParseIntact).OfType<StoredFile>(), file => file.Material.Check("certificate", "key", "authority", intact.Lifetime.From));
    }

    [Theory]
    [MemberData(nameof(SmallFileDamage.Kinds), MemberType = typeof(SmallFileDamage))]
    public void A_damaged_development_authority_is_reported_and_replaced_and_its_key_is_kept(string kind)
    {
        var (files, log) = (new AuthorityFiles(_directory), new RecordingLogger());
        AuthorityStore.At(_directory);
        var key = File.ReadAllText(files.KeyPath);
        SmallFileDamage.Apply(files.TrustedPath, kind);

        var material = AuthorityStore.OpenForDevelopment(_directory, null, log).Issue("chirps", "n");

        Assert.True(material.IsTrustedAt(DateTimeOffset.UtcNow));
        Assert.Contains("ca.crt", Assert.Single(log.At(LogLevel.Warning)), StringComparison.Ordinal);
        Assert.Equal(key, File.ReadAllText(files.KeyPath + ".damaged"));
    }

    private static TlsMaterial Start(MeshOptions options, string data)
    {
        options.Mesh.DataDirectory = data;
        var credentials = NodeCredentials.Load(options, TimeProvider.System, NullLogger.Instance);
        credentials.Claim.Dispose();
        return credentials.Tls;
    }

    private CertificateProvider Signer(string data)
    {
        AuthorityStore.At(_directory);
        var options = new MeshOptions { Mesh = { DataDirectory = data }, Tls = { CaKeyPath = Path.Combine(_directory, "ca.key") } };
        return new CertificateProvider(options, MemberId.Parse("n"), TimeProvider.System, NullLogger.Instance);
    }
}
