using System.Diagnostics.Metrics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Tests.Fakes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Credentials.Invitations;

/// <summary>Which requests get a certificate, and what the log says about refused ones.</summary>
public sealed class CertificateIssuerTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-issuer-").FullName;
    private readonly RecordingLogger _log = new();
    private readonly StepClock _clock = new();
    private readonly HashSet<string> _present = ["node-1"];
    private readonly MeshOptions _options = new();
    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly MeshMetrics _metrics;
    private readonly RevocationList _revocations;
    private CertificateIssuer? _issuer;

    public CertificateIssuerTests()
    {
        _metrics = new MeshMetrics(_services.GetRequiredService<IMeterFactory>());
        AuthorityStore.Create(_directory, "root", TimeSpan.FromDays(3650), replace: false);
        _options.Mesh.Cluster = "prod";
        _options.Mesh.DataDirectory = _directory;
        _options.Tls.CaKeyPath = Path.Combine(_directory, "ca.key");
        _revocations = new RevocationList(_directory, MemberId.Parse("node-1"), "prod", Authority.Trusted, _log);
    }

    private SigningAuthority Authority => SigningAuthority.Load(_options.Tls.CaKeyPath, _options.Tls.AuthorityPath);

    public void Dispose()
    {
        _metrics.Dispose();
        _services.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public void The_certificate_names_the_node_and_lasts_as_long_as_configured()
    {
        var answer = Ask(Secret(), "worker-1", Request());

        var (from, until) = CertificateText.Validity(answer.Certificate!);
        Assert.Equal(new("prod", "worker-1"), new Chirps.Quic.TlsMaterial(answer.Certificate!, "", "").ReadIdentity());
        Assert.Equal(_options.Tls.CertificateLifetime + TimeSpan.FromMinutes(5), until - from);
        Assert.Equal(Authority.TrustedPem, answer.Authorities);
    }

    [Fact]
    public void An_expired_invitation_is_refused()
    {
        var secret = Secret();
        _clock.Now += TimeSpan.FromHours(1);

        AssertRefused(CertificateRefusal.Expired, Ask(secret, "worker-1", Request()), "the invitation expired at");
    }

    [Fact]
    public void A_forged_invitation_is_refused()
    {
        AuthorityStore.Create(Path.Combine(_directory, "other"), "root", TimeSpan.FromDays(3650), replace: false);
        var other = SigningAuthority.Load(Path.Combine(_directory, "other", "ca.key"), Path.Combine(_directory, "other", "ca.crt"));
        var (genuine, more) = (Secret(), Secret(names: ["*"]));

        AssertRefused(CertificateRefusal.Forged, Ask(Secret(authority: other), "worker-1", Request()), "was not signed by the authority");
        // The conditions of one with the signature of another.
        AssertRefused(CertificateRefusal.Forged, Ask($"{more.Split('.')[0]}.{genuine.Split('.')[1]}", "worker-1", Request()), "was not signed by the authority");
        AssertRefused(CertificateRefusal.Forged, Ask("nonsense", "worker-1", Request()), "was not signed by the authority");
    }

    [Fact]
    public void The_count_of_an_invitation_holds_across_restarts()
    {
        var (secret, first) = (Secret(count: 2), Request());

        Assert.NotNull(Ask(secret, "worker-1", first).Certificate);
        Assert.NotNull(Ask(secret, "worker-1", first).Certificate); // the response was lost: a repeated request counts once
        Assert.NotNull(Ask(secret, "worker-2", Request()).Certificate);
        _issuer = null;
        AssertRefused(CertificateRefusal.Used, Ask(secret, "worker-3", Request()), "been used 2 times");
    }

    [Fact]
    public void An_invitation_with_a_count_is_only_accepted_by_the_counting_node()
        => AssertRefused(CertificateRefusal.Unavailable, Ask(Secret(count: 2, counter: "node-2"), "worker-1", Request()), "only 'node-2' accepts this invitation");

    [Theory]
    [InlineData("db-1")]
    [InlineData("Worker-1")]
    [InlineData("worker-1/..")]
    [InlineData("")]
    public void Names_that_are_not_invited_are_refused(string name) => AssertRefused(CertificateRefusal.WrongName, Ask(Secret(), name, Request()), "the invitation is for worker-*");

    [Fact]
    public void The_names_of_live_members_and_of_recent_certificates_are_refused()
    {
        _present.Add("worker-1");
        AssertRefused(CertificateRefusal.NameInUse, Ask(Secret(), "worker-1", Request()), "a live member has the name 'worker-1'");

        Assert.NotNull(Ask(Secret(), "worker-2", Request()).Certificate);
        AssertRefused(CertificateRefusal.NameInUse, Ask(Secret(), "worker-2", Request()), "a live member has the name 'worker-2'");

        // The node never joined, so another machine may get the name.
        _clock.Now += TimeSpan.FromMinutes(1);
        Assert.NotNull(Ask(Secret(), "worker-2", Request()).Certificate);
    }

    [Theory]
    [InlineData(14, 0)]
    [InlineData(15, 1)]
    [InlineData(600, 0)] // another wait
    public void A_name_in_use_is_a_warning_only_if_the_node_has_to_wait_long(int seconds, int warnings)
    {
        _present.Add("worker-1");
        Ask(Secret(), "worker-1", Request());

        _clock.Now += TimeSpan.FromSeconds(seconds);
        Ask(Secret(), "worker-1", Request());

        Assert.Equal(warnings, _log.At(LogLevel.Warning).Count);
    }

    [Fact]
    public void A_revoked_node_needs_an_invitation_that_was_made_later()
    {
        var former = Secret();
        _clock.Now += TimeSpan.FromMinutes(1);
        Revoke(Revocation.OfNode(MemberId.Parse("worker-1")), _clock.Now);

        AssertRefused(CertificateRefusal.Revoked, Ask(former, "worker-1", Request()), "needs a new one");
        Assert.NotNull(Ask(former, "worker-2", Request()).Certificate);
        var next = Ask(Secret(), "worker-1", Request());

        // Backdated like other certificates, it would already be revoked.
        Assert.Equal(_revocations.Nodes["worker-1"], CertificateText.Validity(next.Certificate!).From);
    }

    [Fact]
    public void A_node_that_signs_its_own_certificate_is_accepted_right_after_its_revocation()
    {
        var self = MemberId.Parse("node-1");
        Revoke(Revocation.OfNode(self), _clock.Now);
        _clock.Now += TimeSpan.FromSeconds(18);

        var issued = new CertificateProvider(_options, self, _clock, _log).SignOwn(former: null).Material;

        Assert.Equal(_revocations.Nodes["node-1"], CertificateText.Validity(issued.CertificatePem).From);
    }

    [Fact]
    public void A_revocation_replaces_one_of_a_node_whose_clock_is_ahead()
    {
        var ahead = Revoke("node/worker-1", _clock.Now.AddMinutes(2));

        var next = _revocations.Sign(Authority, ahead.What, _clock.Now);

        Assert.False(_revocations.Has(next));
        Assert.Single(_revocations.Add([next], Authority.Trusted));
        Assert.True(_revocations.Has(next) && _revocations.Has(ahead));
    }

    [Fact]
    public void A_revoked_invitation_is_refused()
    {
        var secret = Secret();
        Assert.True(Invitation.TryRead(secret, out var invitation));
        Revoke(Revocation.OfInvitation(invitation.Id.ToUpperInvariant()), _clock.Now);

        AssertRefused(CertificateRefusal.Revoked, Ask(secret, "worker-1", Request()), "the invitation was revoked");
    }

    [Fact]
    public void A_member_cannot_keep_the_node_busy_with_renewals()
    {
        _issuer = Issuer();

        Assert.NotNull(_issuer.Renew(MemberId.Parse("worker-1"), Request(), Authority.Trusted)!.Certificate);
        Assert.Equal(CertificateRefusal.Overloaded, _issuer.Renew(MemberId.Parse("worker-1"), Request(), Authority.Trusted)!.Refusal);
        Assert.NotNull(_issuer.Renew(MemberId.Parse("worker-2"), Request(), Authority.Trusted)!.Certificate);
        _clock.Now += TimeSpan.FromSeconds(2);
        Assert.NotNull(_issuer.Renew(MemberId.Parse("worker-1"), Request(), Authority.Trusted)!.Certificate);
        Assert.Empty(_log.At(LogLevel.Warning));
        Assert.Contains("chirps_tls_certificate_requests_total{refusal=\"overloaded\"} 1", _metrics.Table.ToPrometheusText(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_request_without_the_private_key_is_refused()
    {
        var damaged = Request();
        damaged[^1] ^= 1;

        AssertRefused(CertificateRefusal.Malformed, Ask(Secret(), "worker-1", damaged), "cannot be read");
        AssertRefused(CertificateRefusal.Malformed, Ask(Secret(), "worker-1", []), "cannot be read");
    }

    [Fact]
    public void A_member_whose_authority_was_removed_gets_no_certificate_of_the_new_one()
    {
        var stolen = Authority.Trusted;
        AuthorityStore.Create(_directory, "next", TimeSpan.FromDays(3650), replace: true);

        Assert.Null(Issuer().Renew(MemberId.Parse("thief"), Request(), stolen));
    }

    [Fact]
    public void A_renewal_is_wrong_only_if_an_unknown_revocation_preceded_the_start()
    {
        var issuer = Issuer();
        Revoke("node/invited-again", _clock.Now.AddDays(-1));
        Array.ForEach(["thief", "invited-again", "revoked-later"], name => issuer.Renew(MemberId.Parse(name), Request(), Authority.Trusted));

        Revoke("node/thief", _clock.Now.AddDays(-1));
        Revoke("node/revoked-later", _clock.Now);

        Assert.Equal([MemberId.Parse("thief")], issuer.FindWronglySigned(startedAt: _clock.Now));
        Assert.Empty(issuer.FindWronglySigned(startedAt: _clock.Now));
    }

    [Fact]
    public void A_certificate_for_two_minutes_is_new_when_it_is_signed()
    {
        _options.Tls.CertificateLifetime = TimeSpan.FromMinutes(2);

        var stored = new CertificateProvider(_options, MemberId.Parse("node-1"), _clock, _log).SignOwn(former: null);

        Assert.Equal(0.5, stored.Lifetime.Left(_clock.Now.AddMinutes(1)), precision: 1);
    }

    private Revocation Revoke(string what, DateTimeOffset at) => Assert.Single(_revocations.Add([_revocations.Sign(Authority, what, at)], Authority.Trusted));

    private string Secret(IReadOnlyList<string>? names = null, int? count = null, string counter = "node-1", SigningAuthority? authority = null)
        => InvitationLine.Create(authority ?? Authority, "prod", names ?? ["worker-*"], TimeSpan.FromHours(1), count, count is null ? "" : counter, ["node-1:42000"], _clock.Now).Line.Split('/')[2];

    private CertificateAnswer Ask(string secret, string node, byte[] request) => (_issuer ??= Issuer()).Invite(new CertificateRequestMessage(secret, "prod", node, request), "10.0.0.7");

    private CertificateIssuer Issuer() => new(_options, MemberId.Parse("node-1"), id => _present.Contains(id.ToString()), static () => true, _revocations, _metrics, _clock, _log);

    private static byte[] Request()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest("CN=anything", key, HashAlgorithmName.SHA256).CreateSigningRequest();
    }

    private void AssertRefused(CertificateRefusal refusal, CertificateAnswer answer, string words)
    {
        Assert.Equal((refusal, null), (answer.Refusal, answer.Certificate));
        Assert.Contains(words, answer.Problem, StringComparison.Ordinal);
        var logged = _log.At(answer.IsTemporary ? LogLevel.Information : LogLevel.Warning)[^1];
        Assert.Contains($"at 10.0.0.7 ({refusal}, invitation ", logged, StringComparison.Ordinal);
        Assert.EndsWith(answer.Problem, logged, StringComparison.Ordinal);
    }

    private sealed class StepClock : TimeProvider
    {
        public DateTimeOffset Now { get; set; } = DateTimeOffset.FromUnixTimeSeconds(DateTimeOffset.UtcNow.ToUnixTimeSeconds());

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override DateTimeOffset GetUtcNow() => Now;

        public override long GetTimestamp() => Now.Ticks;
    }
}
