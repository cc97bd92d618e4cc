using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>
/// Renews a certificate that the mesh has signed, well before it expires, and when the authority changes. Requests the next one from a member that signs, over the connection that the current certificate has authenticated,
/// and stores the answer. Only one check runs at a time; answers arrive on any thread.
/// </summary>
/// <remarks>
/// The node keeps its key until the next certificate is stored. Only a member with the authority's key can answer: the certificate must be for the key of the pending request, and lead to an authority that this
/// node already trusts. The authorities that come with it are therefore genuine too, and a change of the authority reaches the node in this way.
/// </remarks>
internal sealed partial class CertificateRenewal : IDisposable
{
    /// <summary>The fraction of remaining time at which a certificate is renewed.</summary>
    public const double RenewAt = 1.0 / 3;

    private static readonly TimeSpan _look = TimeSpan.FromSeconds(1);

    /// <summary>How long an answer may take before the node asks again, perhaps another member.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    private readonly MeshOptions _options;
    private readonly MemberId _self;
    private readonly string _path;
    private readonly Func<TlsMaterial> _material;
    private readonly RevocationList _revocations;
    private readonly Func<Signers> _findSigners;
    private readonly Action<MemberId, byte[]> _ask;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private readonly Lock _lock = new();
    private ECDsa? _pending;
    private bool _isTold;
    private long? _askedAt;
    private (string Certificate, string Authorities, string Mark) _marked = ("", "", "");

    /// <param name="options">The options of the node.</param>
    /// <param name="self">The node.</param>
    /// <param name="path">See <see cref="StoredCredentials"/>.</param>
    /// <param name="material">Returns the credentials in use.</param>
    /// <param name="revocations">The revoked nodes, see <see cref="IssueOwn"/>.</param>
    /// <param name="findSigners">Finds the members that sign.</param>
    /// <param name="ask">Sends a signing request to a member.</param>
    /// <param name="clock">The clock for validity and the timer.</param>
    /// <param name="logger">Receives failures.</param>
    public CertificateRenewal(MeshOptions options, MemberId self, string path, Func<TlsMaterial> material, RevocationList revocations, Func<Signers> findSigners, Action<MemberId, byte[]> ask, TimeProvider clock, ILogger logger)
    {
        (_options, _self, _path, _material, _revocations, _findSigners, _ask, _clock, _logger) = (options, self, path, material, revocations, findSigners, ask, clock, logger);
        _timer = clock.CreateTimer(static state => ((CertificateRenewal)state!).Look(), this, TimeSpan.Zero, _look);
    }

    /// <summary>Signs this node's own certificate, with a new key.</summary>
    /// <param name="options">The options of the node.</param>
    /// <param name="self">The node.</param>
    /// <param name="revocations">The revoked nodes: this one may be among them, and its next certificate must be accepted.</param>
    /// <param name="now">The current time.</param>
    /// <exception cref="AuthorityException">The authority cannot be used.</exception>
    public static TlsMaterial IssueOwn(MeshOptions options, MemberId self, RevocationList revocations, DateTimeOffset now)
    {
        var authority = SigningAuthority.Load(options.Tls.CaKeyPath, options.Tls.AuthorityPath);
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var certificate = authority.Issue(new TransportIdentity(options.Mesh.Cluster, self.ToString()), new PublicKey(key), now, options.Tls.CertificateLifetime, revocations.TimeOf(self));
        return new TlsMaterial(certificate, key.ExportPkcs8PrivateKeyPem(), authority.TrustedPem);
    }

    /// <summary>Processes the answer of a member.</summary>
    public void Take(MemberId from, CertificateAnswer answer)
    {
        lock (_lock)
        {
            if (_pending is not { } key)
            {
                return; // another answer was faster
            }

            try
            {
                var material = new TlsMaterial(answer.Certificate ?? throw new TlsMaterialException(answer.Problem), key.ExportPkcs8PrivateKeyPem(), answer.Authorities ?? "");
                material.Check("certificate", "key", "authorities", _clock.GetUtcNow());
                if (!CertificateText.IsTrustedByItsOwn(material with { AuthorityPem = _material().AuthorityPem }, _clock.GetUtcNow()))
                {
                    throw new TlsMaterialException("the certificate was not issued by an authority that this node trusts");
                }

                StoredCredentials.Write(_path, material);
                _pending = null;
                key.Dispose();
            }
            catch (Exception exception) when (exception is TlsMaterialException or IOException or UnauthorizedAccessException or CryptographicException)
            {
                LogNotRenewed(from.ToString(), exception.Message);
            }
        }
    }

    public void Dispose()
    {
        _timer.Dispose();
        lock (_lock)
        {
            _pending?.Dispose();
            _pending = null;
        }
    }

    /// <summary>The members that sign.</summary>
    /// <param name="Any">One of them, chosen at random; <see langword="null"/> if there is none.</param>
    /// <param name="Mark">The <see cref="SigningAuthority.Mark"/> of all; <see langword="null"/> while they differ, because not all have the new files yet.</param>
    public readonly record struct Signers(MemberId? Any, string? Mark);

    private void Look()
    {
        try
        {
            var (from, until) = CertificateText.Validity(_material().CertificatePem);
            var left = new CertificateLifetime(from, until).Left(_clock.GetUtcNow());
            var signers = _findSigners();
            if (left >= RenewAt && (signers.Mark is null || signers.Mark == OwnMark()))
            {
                (_isTold, _askedAt) = (false, null);
            }
            else if (_askedAt is { } asked && _clock.GetElapsedTime(asked) < _patience)
            {
                return; // the answer is on its way, or the new file was not checked yet
            }
            else if (_options.Tls.CaKeyPath.Length > 0)
            {
                _askedAt = _clock.GetTimestamp();
                StoredCredentials.Write(_path, IssueOwn(_options, _self, _revocations, _clock.GetUtcNow()));
            }
            else if (left > 0 && signers.Any is { } signer)
            {
                _askedAt = _clock.GetTimestamp();
                _ask(signer, Request());
            }
            else if (!_isTold && left < RenewAt)
            {
                _isTold = true;
                LogNoSigner(until, left > 0 ? "It tries again" : $"It needs a new invitation: chirps certs invite --names {_self}");
            }
        }
        catch (Exception exception)
        {
            // Catches everything: an exception on a timer would end the process.
            LogNotRenewed(_self.ToString(), exception.Message);
        }
    }

    /// <summary>Returns the mark of this node's certificate. Computed once for each certificate, because it takes a signature check.</summary>
    private string OwnMark()
    {
        var material = _material();
        if (_marked.Certificate != material.CertificatePem || _marked.Authorities != material.AuthorityPem)
        {
            _marked = (material.CertificatePem, material.AuthorityPem, SigningAuthority.MarkOf(material));
        }

        return _marked.Mark;
    }

    private byte[] Request()
    {
        lock (_lock)
        {
            _pending ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
            return new CertificateRequest($"CN={_self}", _pending, HashAlgorithmName.SHA256).CreateSigningRequest();
        }
    }

    [LoggerMessage(2318, LogLevel.Warning, "The certificate of this node was not renewed by {Member}: {Problem}")]
    private partial void LogNotRenewed(string member, string problem);

    [LoggerMessage(2319, LogLevel.Warning, "Cannot renew the certificate of this node, which expires at {Until:u}: no member that signs certificates (Chirps:Tls:CaKeyPath) is present. {Advice}")]
    private partial void LogNoSigner(DateTimeOffset until, string advice);
}
