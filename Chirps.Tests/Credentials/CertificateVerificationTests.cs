using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Engine.Membership;
using Chirps.Iggy.Embedded;
using Chirps.Node;
using Chirps.Node.Credentials;
using Chirps.Quic;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Chirps.Tests.Quic;
using Chirps.Tests.Transport;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Credentials;

/// <summary>One table of certificates. Every transport, the durable server and invitations give the same verdict and reason.</summary>
public sealed class CertificateVerificationTests
{
    private const string Accepted = "accepted";
    private const string Untrusted = "UntrustedAuthority: the chain does not lead to a trusted authority";
    private const string Weak = $"WeakCertificate: {ChainStrength.Problem}";
    private const string WrongPurpose = "WrongPurpose: the certificate may not be used by a peer";

    private static readonly CompanyAuthority _root = new("root");
    private static readonly CompanyAuthority _team = new("team", _root);
    private static readonly CompanyAuthority _limitedRoot = new("limited root", cluster: "elsewhere");
    private static readonly CompanyAuthority _belowLimited = new("below", _limitedRoot);
    private static readonly CompanyAuthority _limitedTeam = new("limited team", _root, cluster: "elsewhere");

    private static readonly Dictionary<string, Case> _cases = new()
    {
        ["root"] = new(_root, Peer(_root), Accepted),
        ["lone intermediate"] = new(_team, Peer(_team), Accepted),
        ["lone intermediate, whole chain presented"] = new(_team, With(Peer(_team), _team, _root), Accepted),
        ["root, intermediate presented"] = new(_root, With(Peer(_team), _team), Accepted),
        ["root, intermediate missing"] = new(_root, Peer(_team), Untrusted),
        ["another intermediate of the root"] = Of(new("other", _root), other => new(_team, With(Peer(other), other, _root), Untrusted)),
        ["another key under the name of the intermediate"] = new(_team, Peer(new("team", _root)), Untrusted),
        ["expired intermediate"] = Of(new("old", _root, days: -1), old => new(old, Peer(old), "Expired: an authority of the chain has expired")),
        ["within the name constraints"] = Of(new("fitting", cluster: TestPki.Cluster), fitting => new(fitting, Peer(fitting), Accepted)),
        ["outside the root's constraints"] = new(_limitedRoot, With(Peer(_belowLimited), _belowLimited), Untrusted),
        ["outside the root's constraints, intermediate trusted too"] = new(_belowLimited, Peer(_belowLimited), Accepted) { AlsoTrusted = _limitedRoot.Pem },
        ["outside the root's constraints, intermediate trusted, whole chain presented"] = new(_belowLimited, With(Peer(_belowLimited), _belowLimited, _limitedRoot), Accepted),
        ["outside the intermediate's constraints"] = new(_limitedTeam, Peer(_limitedTeam), Untrusted),
        ["outside the intermediate's constraints, root trusted too"] = new(_limitedTeam, Peer(_limitedTeam), Untrusted) { AlsoTrusted = _root.Pem },
        ["P-384"] = new(_root, Peer(_root, ECDsa.Create(ECCurve.NamedCurves.nistP384)), Accepted),
        ["P-521"] = Of(new("large", key: ECDsa.Create(ECCurve.NamedCurves.nistP521)), large => new(large, Peer(large, ECDsa.Create(ECCurve.NamedCurves.nistP521)), Accepted)),
        ["RSA-2048"] = Of(new("rsa", key: RSA.Create(2048)), rsa => new(rsa, Peer(rsa, RSA.Create(2048)), Accepted)),
        ["root that has signed itself with SHA-1"] = Of(new("aged", sha1: true), aged => new(aged, Peer(aged), Accepted)),
        ["authority with RSA-1024"] = Of(new("short", key: RSA.Create(1024)), weak => new(weak, Peer(weak), Weak)),
        ["any purpose"] = new(_root, _root.Issue(TestPki.Cluster, "peer", more: new X509EnhancedKeyUsageExtension([new Oid("2.5.29.37.0")], false)), WrongPurpose),
    };

    /// <summary>OpenSSL refuses to present these, so only another program could.</summary>
    private static readonly Dictionary<string, Case> _unpresentable = new()
    {
        ["SHA-1"] = new(_root, _root.Issue(TestPki.Cluster, "peer", sha1: true), Weak),
        ["intermediate with SHA-1"] = Of(new("sha1", _root, sha1: true), weak => new(_root, With(Peer(weak), weak), Weak)),
        ["RSA-1024"] = new(_root, Peer(_root, RSA.Create(1024)), Weak),
    };

    public static TheoryData<string> Cases => [.. _cases.Keys];

    public static TheoryData<string> Unpresentable => [.. _unpresentable.Keys];

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task All_ways_to_connect_agree(string name)
    {
        var one = _cases[name];
        var verdicts = new Dictionary<string, string>();
        foreach (var provider in Enum.GetValues<TransportProvider>().Where(QuicTransport.IsProviderSupported))
        {
            verdicts[$"{provider}, as client"] = await OverTransportAsync(provider, one, peerIsClient: true);
            verdicts[$"{provider}, as server"] = await OverTransportAsync(provider, one, peerIsClient: false);
        }

        verdicts["durable server"] = await AtDurableServerAsync(one);
        verdicts["invitation"] = await AtInvitedNodeAsync(one);

        Assert.All(verdicts, verdict => Assert.Equal(one.Verdict, verdict.Value.Replace("a client", "a peer", StringComparison.Ordinal).Replace("a server", "a peer", StringComparison.Ordinal)));
    }

    [Theory]
    [MemberData(nameof(Unpresentable))]
    public void A_node_does_not_start_with_a_weak_chain_and_refuses_one_over_TLS(string name)
    {
        var one = _unpresentable[name];
        var options = StreamTls.ForServer(one.Verifier);
        var presented = Parse(one.Peer);
        using var chain = new X509Chain { ChainPolicy = options.CertificateChainPolicy! };
        chain.ChainPolicy.ExtraStore.AddRange(presented);
        chain.Build(presented[0]);

        var refused = Assert.Throws<AuthenticationException>(() => options.RemoteCertificateValidationCallback!(this, presented[0], chain, SslPolicyErrors.None));
        var unusable = Assert.Throws<TlsMaterialException>(() => (one.Peer with { AuthorityPem = one.Trusted.Pem }).Check("node.crt", "node.key", "ca.crt", DateTimeOffset.UtcNow));

        Assert.Equal(Weak, refused.Message);
        Assert.Equal($"node.crt: {ChainStrength.Problem}.", unusable.Message);
    }

    [Theory]
    [NeedsQuic]
    [MemberData(nameof(Unpresentable))]
    public void The_native_library_refuses_a_weak_chain(string name)
    {
        var one = _unpresentable[name];
        using var identity = new TlsIdentity(Pair.Options(one.Verifier), new EndpointCounters());
        byte[] chain = [.. Parse(one.Peer).SelectMany(static certificate => BitConverter.GetBytes(certificate.RawData.Length).Concat(certificate.RawData))];
        var credentials = identity.Acquire();

        var verdict = PeerVerifier.Verify(chain, credentials, peerIsClient: true, identity.Identity, expectedNode: null);

        credentials.Release();
        Assert.Equal(Weak, $"{verdict.Refusal}: {verdict.Detail}");
    }

    private static async Task<string> OverTransportAsync(TransportProvider provider, Case one, bool peerIsClient)
    {
        var (peer, verifier) = (Pair.Options(one.Presenter), Pair.Options(one.Verifier));
        using var pair = peerIsClient ? new Pair($"{provider}", verifier, peer) : new Pair($"{provider}", peer, verifier);
        var verifying = peerIsClient ? pair.Server : pair.Client;

        pair.Dial(expectedNode: null);

        await pair.Until(() => !verifying.Connections.IsEmpty || !verifying.Closes.IsEmpty, "there is a verdict");
        return verifying.Connections.IsEmpty ? verifying.Closes.First().Reason : Accepted;
    }

    private static async Task<string> AtDurableServerAsync(Case one)
    {
        const string Refused = "A connection failed during setup: ";
        var (log, directory) = (new RecordingLogger(), Directory.CreateTempSubdirectory("chirps-verdict-"));
        using var loggers = new LoggerFactory([new SingleLoggerProvider(log)], new LoggerFilterOptions { MinLevel = LogLevel.Debug });
        try
        {
            var options = new EmbeddedIggyOptions
            {
                DataDirectory = directory.FullName,
                Password = "secret",
                Endpoint = new IPEndPoint(IPAddress.Loopback, 0),
                Tls = () => StreamTls.ForServer(one.Verifier),
            };
            await using var server = await EmbeddedIggyServer.StartAsync(options, TimeProvider.System, loggers);
            using var socket = new TcpClient();
            await socket.ConnectAsync(server.LocalEndPoint);
            await using var secured = new SslStream(socket.GetStream());
            await secured.AuthenticateAsClientAsync(StreamTls.ForClient(one.Presenter, "127.0.0.1", "verifier"));

            // A ping of the classic protocol. A server that has accepted the certificate answers it.
            _ = await Record.ExceptionAsync(() => secured.WriteAsync(new byte[] { 4, 0, 0, 0, 1, 0, 0, 0 }).AsTask());
            if (await Record.ExceptionAsync(() => secured.ReadExactlyAsync(new byte[1]).AsTask().WaitAsync(MeshFixture.WaitTimeout)) is null)
            {
                return Accepted;
            }

            string? Refusal() => log.At(LogLevel.Debug).FirstOrDefault(static line => line.StartsWith(Refused, StringComparison.Ordinal));
            await MeshFixture.Eventually("the refusal is logged", () => Refusal() is not null);
            return Refusal()![Refused.Length..];
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    /// <summary>The peer is the node that signs. An invited node that accepts it sends its request.</summary>
    private static async Task<string> AtInvitedNodeAsync(Case one)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var authority = new SigningAuthority(new DevelopmentAuthority(one.Trusted.Pem, one.Trusted.KeyPem), [one.Trusted.Pem]);
        Assert.True(
            InvitationLine.TryParse(InvitationLine.Create(authority, TestPki.Cluster, ["new"], null, null, "", [listener.LocalEndpoint.ToString()!], DateTimeOffset.UtcNow).Line, out var line));
        var (log, options) = (new RecordingLogger(), new MeshOptions());
        options.Mesh.Cluster = TestPki.Cluster;
        using var client = new InvitationClient(options, MemberId.Parse("new"), TimeProvider.System, log);
        var joining = client.TryJoinAsync(line, CancellationToken.None);

        await using var plain = new NetworkStream(await listener.AcceptSocketAsync().WaitAsync(MeshFixture.WaitTimeout), ownsSocket: true);
        await plain.ReadExactlyAsync(new byte[InvitationProtocol.Preamble.Length]);
        await InvitationProtocol.WriteAsync(plain, InvitationProtocol.Encode(InvitationProtocol.Prove(authority, one.Peer.CertificatePem)), CancellationToken.None);
        await using var secured = new SslStream(plain);
        var failure = await Record.ExceptionAsync(async () =>
        {
            await secured.AuthenticateAsServerAsync(StreamTls.ForNewcomers(one.Presenter));
            await InvitationProtocol.ReadAsync(secured, CancellationToken.None);
        });

        plain.Close();
        await joining;
        return failure is null ? Accepted : Assert.Single(log.At(LogLevel.Information)).Split('(')[1].TrimEnd(')');
    }

    private static TlsMaterial Peer(CompanyAuthority issuer, AsymmetricAlgorithm? key = null) => issuer.Issue(TestPki.Cluster, "peer", key);

    private static TlsMaterial With(TlsMaterial material, params CompanyAuthority[] chain)
        => material with { CertificatePem = material.CertificatePem + string.Concat(chain.Select(static one => one.Pem)) };

    private static Case Of(CompanyAuthority authority, Func<CompanyAuthority, Case> make) => make(authority);

    private static X509Certificate2Collection Parse(TlsMaterial material)
    {
        var certificates = new X509Certificate2Collection();
        certificates.ImportFromPem(material.CertificatePem);
        return certificates;
    }

    /// <param name="Trusted">The only authority that the verifying side trusts.</param>
    /// <param name="Peer">The certificate that is verified.</param>
    /// <param name="Verdict">The expected result.</param>
    private sealed record Case(CompanyAuthority Trusted, TlsMaterial Peer, string Verdict)
    {
        /// <summary>The peer, which accepts the verifying side in every case.</summary>
        public TlsMaterial Presenter => Peer with { AuthorityPem = TestPki.Authority.CertificatePem };

        public string AlsoTrusted { get; init; } = "";

        public TlsMaterial Verifier => field ??= TestPki.Node("verifier") with { AuthorityPem = AlsoTrusted + Trusted.Pem };
    }
}
