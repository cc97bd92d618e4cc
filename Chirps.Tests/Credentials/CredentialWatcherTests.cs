using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Credentials;

public sealed class CredentialWatcherTests : IDisposable
{
    private const string Reloaded = "chirps_tls_reloads_total{result=\"ok\"}";
    private const string NotReloaded = "chirps_tls_reloads_total{result=\"failed\"}";

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(10);

    /// <summary>Long enough for a check and the second one that confirms it.</summary>
    private static readonly TimeSpan _twoChecks = 2 * _interval;

    private readonly FakeTimeProvider _clock = new();
    private readonly WatchedFiles _files;

    public CredentialWatcherTests()
    {
        _files = new WatchedFiles(_clock);
        _files.Write(_files.First);
        _files.Watch(_interval);
    }

    public void Dispose() => _files.Dispose();

    [Fact]
    public void Files_that_do_not_change_are_left_alone()
    {
        _files.Pass(_interval * 50);

        Assert.Empty(_files.Replaced);
        Assert.Equal((0, 0), (_files.Metric(Reloaded), _files.Metric(NotReloaded)));
    }

    [Fact]
    public void A_new_certificate_and_key_take_effect()
    {
        var next = _files.Issue(days: 200);
        _files.Write(next);

        _files.Pass(_twoChecks);

        Assert.Equal(next, Assert.Single(_files.Replaced));
        Assert.Equal((1, 0), (_files.Metric(Reloaded), _files.Metric(NotReloaded)));
        Assert.InRange(_files.Metric("chirps_tls_certificate_expiry_seconds"), TimeSpan.FromDays(199).TotalSeconds, TimeSpan.FromDays(200).TotalSeconds);
    }

    [Fact]
    public void Files_replaced_one_after_the_other_take_effect_once_they_match()
    {
        var next = _files.Issue();
        File.WriteAllText(_files.Files.CertPath, next.CertificatePem);
        _files.Pass(_interval);
        File.WriteAllText(_files.Files.KeyPath, next.KeyPem);
        _files.Pass(_twoChecks);

        Assert.Equal(next, Assert.Single(_files.Replaced));
        Assert.Empty(_files.Log.At(LogLevel.Warning));
    }

    [Fact]
    public void A_mismatching_set_has_no_effect_and_is_reported_once()
    {
        File.WriteAllText(_files.Files.CertPath, _files.Issue().CertificatePem);

        _files.Pass(_interval * 20);

        Assert.Empty(_files.Replaced);
        var warning = Assert.Single(_files.Log.At(LogLevel.Warning));
        Assert.Contains(_files.Files.KeyPath, warning, StringComparison.Ordinal);
        Assert.Equal(1, _files.Metric(NotReloaded));
    }

    [Fact]
    public void Each_invalid_state_is_reported_and_its_correction_takes_effect()
    {
        var next = _files.Issue();
        File.WriteAllText(_files.Files.KeyPath, "nonsense");
        _files.Pass(_twoChecks);
        File.Delete(_files.Files.CaPath);
        _files.Pass(_twoChecks);
        _files.Write(next);
        _files.Pass(_twoChecks);

        Assert.Equal(next, Assert.Single(_files.Replaced));
        Assert.Collection(
            _files.Log.At(LogLevel.Warning),
            first => Assert.Contains(_files.Files.KeyPath, first, StringComparison.Ordinal),
            second => Assert.Contains(_files.Files.CaPath, second, StringComparison.Ordinal));
    }

    [Fact]
    public void A_reverted_mistake_needs_no_reload()
    {
        File.WriteAllText(_files.Files.CertPath, "nonsense");
        _files.Pass(_twoChecks);
        _files.Write(_files.First);
        _files.Pass(_twoChecks);

        Assert.Empty(_files.Replaced);
        Assert.Contains("match the certificates in use again", Assert.Single(_files.Log.At(LogLevel.Information)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_truncated_list_of_authorities_has_no_effect()
    {
        var both = _files.First.AuthorityPem + _files.Issue(_files.MakeAuthority("second")).AuthorityPem;
        File.WriteAllText(_files.Files.CaPath, both[..^40]);
        _files.Pass(_twoChecks);

        Assert.Empty(_files.Replaced);
        Assert.Contains($"{_files.Files.CaPath}: ends in the middle", Assert.Single(_files.Log.At(LogLevel.Warning)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("other", WatchedFiles.Node, "chirps://other/node-1")]
    [InlineData(WatchedFiles.Cluster, "node-2", "chirps://test/node-2")]
    public void A_certificate_of_another_name_is_refused_with_that_reason(string cluster, string node, string named)
    {
        _files.Write(_files.Issue(cluster: cluster, node: node));
        _files.Pass(_twoChecks);

        Assert.Empty(_files.Replaced);
        var warning = Assert.Single(_files.Log.At(LogLevel.Warning));
        Assert.Contains($"{named}, but this node is chirps://test/node-1", warning, StringComparison.Ordinal);
    }

    [Fact]
    public void A_certificate_of_a_new_authority_waits_until_that_authority_is_trusted()
    {
        var next = _files.Issue(_files.MakeAuthority("second"));
        _files.Write(next with { AuthorityPem = _files.First.AuthorityPem });
        _files.Pass(_twoChecks);
        Assert.Empty(_files.Replaced);
        Assert.Contains("leads to none of the authorities", Assert.Single(_files.Log.At(LogLevel.Warning)), StringComparison.Ordinal);

        File.WriteAllText(_files.Files.CaPath, _files.First.AuthorityPem + next.AuthorityPem);
        _files.Pass(_twoChecks);

        Assert.Equal(next.CertificatePem, Assert.Single(_files.Replaced).CertificatePem);
    }

    [Fact]
    public void An_authority_stays_trusted_while_it_is_the_issuer_of_the_nodes_certificate()
    {
        File.WriteAllText(_files.Files.CaPath, _files.Issue(_files.MakeAuthority("second")).AuthorityPem);
        _files.Pass(_twoChecks);

        Assert.Empty(_files.Replaced);
        Assert.Contains("leads to none of the authorities", Assert.Single(_files.Log.At(LogLevel.Warning)), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Group", "waits")]
    public void A_certificate_that_is_not_valid_yet_takes_effect_when_it_becomes_valid()
    {
        var next = _files.Issue(clock: new FakeTimeProvider(_clock.GetUtcNow().AddHours(2)));
        _files.Write(next);
        _files.Pass(_twoChecks);
        Assert.Contains("not valid before", Assert.Single(_files.Log.At(LogLevel.Warning)), StringComparison.Ordinal);

        _files.Pass(TimeSpan.FromHours(3));

        Assert.Equal(next, Assert.Single(_files.Replaced));
        Assert.Single(_files.Log.At(LogLevel.Warning));
    }
}
