using Chirps.Engine.Membership;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Credentials;

/// <summary>Certificates that a node creates for itself: valid for 30 days, from an authority that is valid for 365.</summary>
public sealed class DevelopmentCredentialsTests : IDisposable
{
    private readonly FakeTimeProvider _clock = new();
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-dev-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Certificates_are_kept_while_they_are_valid_long_enough()
    {
        var source = Make("a");
        var first = source.Material;

        _clock.Advance(TimeSpan.FromDays(19));

        Assert.Equal(first, source.Snapshot().Load());
    }

    [Fact]
    public void Certificates_are_renewed_before_they_expire()
    {
        var source = Make("a");
        var first = source.Material;

        _clock.Advance(TimeSpan.FromDays(21));
        var look = source.Snapshot();

        Assert.NotEqual(CredentialSnapshot.FingerprintOf(first), look.Fingerprint);
        Assert.Equal(first.ReadIdentity(), look.Load().ReadIdentity());
        Assert.True(CertificateText.Validity(look.Load().CertificatePem).Until > _clock.GetUtcNow() + TimeSpan.FromDays(29));
        Assert.Equal(look.Fingerprint, source.Snapshot().Fingerprint);
    }

    [Fact]
    public void A_running_node_renews_its_certificate_without_warnings()
    {
        using var files = new WatchedFiles(_clock);
        var source = Make("a");
        files.Watch(source, source.Material, TimeSpan.FromHours(4));

        files.Pass(TimeSpan.FromDays(90));

        Assert.Equal(4, files.Replaced.Count);
        Assert.Empty(files.Log.At(Microsoft.Extensions.Logging.LogLevel.Warning));
    }

    [Fact]
    public void When_the_authority_is_renewed_every_node_trusts_the_old_and_the_new_one()
    {
        var running = Make("a");
        _clock.Advance(TimeSpan.FromDays(336));
        running.Snapshot();
        var joiner = Make("b").Material;

        var material = running.Snapshot().Load();

        Assert.Equal(joiner.AuthorityPem, material.AuthorityPem);
        Assert.Equal(2, CertificateText.Split(material.AuthorityPem).Count);
        Assert.True((joiner with { AuthorityPem = material.AuthorityPem }).IsTrustedAt(_clock.GetUtcNow()));
    }

    [Fact]
    public void The_format_of_the_authorities_file_does_not_matter()
    {
        var trusted = Path.Combine(_directory, "ca.crt");
        var source = Make("a");
        var first = source.Material;
        File.WriteAllText(trusted, "words\r\n" + File.ReadAllText(trusted).Trim().ReplaceLineEndings("\r\n"));

        Assert.Equal(first, source.Snapshot().Load());
        Assert.Equal(first.AuthorityPem, Make("b").Material.AuthorityPem);
    }

    [Fact]
    public void An_emptied_directory_is_filled_again()
    {
        var source = Make("a");
        Directory.Delete(_directory, recursive: true);

        var material = source.Snapshot().Load();

        Assert.True(material.IsTrustedAt(_clock.GetUtcNow()));
    }

    [Fact]
    public void An_unusable_directory_is_reported_and_the_issued_certificate_is_kept()
    {
        var source = Make("a");
        var first = source.Material;
        Directory.Delete(_directory, recursive: true);
        File.WriteAllText(_directory, "in the way");

        var problem = Assert.Throws<TlsMaterialException>(() => source.Snapshot().Load());

        Assert.Contains(_directory, problem.Message, StringComparison.Ordinal);
        Assert.Equal(first, source.Material);
        File.Delete(_directory);
        Directory.CreateDirectory(_directory);
    }

    private DevelopmentCredentials Make(string node) => new(_directory, "chirps", MemberId.Parse(node), _clock, NullLogger.Instance);
}
