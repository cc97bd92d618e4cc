using System.Security.Cryptography.X509Certificates;
using Chirps.Node.Credentials;
using Chirps.Silo.Http;
using Chirps.Tests.Iggy.Backend;

namespace Chirps.Tests.Silo;

public sealed class HttpsCertificateTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-").FullName;
    private readonly WarningLog _log = new();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Temporarily_missing_files_are_reported_once_and_then_loaded()
    {
        var store = AuthorityStore.Create(_directory, "root", TimeSpan.FromDays(3650), replace: false);
        var files = store.IssueFiles("chirps", "a");
        var certificate = new HttpsCertificate("key", files.CertPath, files.KeyPath, new LateTime(), _log);
        var first = certificate.Current();

        File.Delete(files.CertPath);
        var kept = new[] { certificate.Current(), certificate.Current(), certificate.Current() };
        store.IssueFiles("chirps", "a");
        using var expected = X509CertificateLoader.LoadCertificateFromFile(files.CertPath);

        Assert.All(kept, one => Assert.Same(first, one));
        Assert.Equal(1, _log.Count(LogEvent.HttpsCertificateUnusable));
        Assert.Equal(expected.Thumbprint, certificate.Current().TargetCertificate.Thumbprint);
    }

    /// <summary>A clock that advances by a minute with each reading.</summary>
    private sealed class LateTime : TimeProvider
    {
        private long _now;

        public override long GetTimestamp() => _now += 60 * TimestampFrequency;
    }
}
