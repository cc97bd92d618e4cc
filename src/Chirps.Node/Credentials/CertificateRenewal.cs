using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>
/// Keeps the stored certificate of a running node valid. It is renewed well before it expires, and when the authority changes: a member that signs gets the request
/// over a connection that the current certificate has authenticated. A certificate that can no longer be used is replaced as at the start, see <see cref="CertificateProvider"/>.
/// </summary>
/// <remarks>
/// The node keeps its key until the next certificate is stored. Only a member with the authority's key can answer: the certificate must be for the key of the pending request, and lead to an
/// authority that this node already trusts. The authorities that come with it are therefore genuine too, and a change of the authority reaches the node in this way.
/// </remarks>
internal sealed partial class CertificateRenewal : IDisposable
{
    /// <summary>The fraction of remaining time at which a certificate is renewed.</summary>
    private const double RenewAt = 1.0 / 3;

    /// <summary>The fraction of the remaining time that may pass between two attempts.</summary>
    private const double RetryWithin = 1.0 / 8;

    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _retryMin = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _retryMax = TimeSpan.FromSeconds(30);

    /// <summary>How long a node must be alone before it suspects its certificate.</summary>
    private static readonly TimeSpan _aloneMax = TimeSpan.FromSeconds(5);

    private readonly MeshNode _node;
    private readonly MemberId _self;
    private readonly CertificateProvider _provider;
    private readonly RevocationList _revocations;
    private readonly DateTimeOffset _startedAt;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;

    // Guards the file, the pending key and the attempts: answers arrive beside the checks.
    private readonly Lock _lock = new();
    private volatile StoredFile _stored;
    private ECDsa? _pending;
    private (long At, TimeSpan Pause)? _attempt;

    private InvitationClient? _client;
    private string? _usedInvitation;
    private string? _refusedInvitation;
    private string? _problem;
    private bool _lacksSigner;
    private long _lastSawPeerAt;

    /// <param name="node">The node.</param>
    /// <param name="stored">The certificate with which it has started.</param>
    /// <param name="provider">Obtains and stores certificates.</param>
    /// <param name="revocations">The revoked nodes, which may include this one.</param>
    /// <param name="startedAt">When the node has started, in whole seconds like the times of revocations.</param>
    /// <param name="logger">Receives failures.</param>
    public CertificateRenewal(MeshNode node, StoredFile stored, CertificateProvider provider, RevocationList revocations, DateTimeOffset startedAt, ILogger logger)
    {
        (_node, _self, _stored, _provider, _revocations, _startedAt, _clock, _logger) = (node, node.Membership.Self.Id, stored, provider, revocations, startedAt, node.WallClock, logger);
        _lastSawPeerAt = _clock.GetTimestamp();
    }

    /// <summary>Checks the certificate until the node stops.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        while (true)
        {
            try
            {
                await CheckAsync(stopping).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is AuthorityException || IsFileProblem(exception))
            {
                LogNotRenewed(_self.ToString(), exception.Message);
            }

            await Task.Delay(_interval, _clock, stopping).ConfigureAwait(false);
        }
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
                if (material.ReadIdentity() != _stored.Material.ReadIdentity())
                {
                    // A member could have passed the request on as its own, and added an authority to the answer.
                    throw new TlsMaterialException("the certificate is for another node");
                }

                // With the new intermediate certificates, which may lead to a root that is trusted already.
                var presented = material with { CertificatePem = $"{material.CertificatePem}\n{material.AuthorityPem}", AuthorityPem = _stored.Material.AuthorityPem };
                if (!presented.IsTrustedAt(_clock.GetUtcNow()))
                {
                    throw new TlsMaterialException("the certificate was not issued by an authority that this node trusts");
                }

                Store(material);
            }
            catch (Exception exception) when (IsFileProblem(exception))
            {
                LogNotRenewed(from.ToString(), exception.Message);
            }
        }
    }

    /// <summary>Call it after <see cref="RunAsync"/> has ended.</summary>
    public void Dispose()
    {
        _pending?.Dispose();
        _client?.Dispose();
    }

    private static bool IsFileProblem(Exception exception) => exception is TlsMaterialException or IOException or UnauthorizedAccessException or CryptographicException;

    private async Task CheckAsync(CancellationToken stopping)
    {
        var isMissing = !ReadFile();
        var (stored, revoked, signers) = (_stored, _revocations.TimeOf(_self), Signers.Of(_node));
        var problem = _provider.ProblemOf(stored, revoked);
        if (_provider.SignsItself)
        {
            // Signing again at once would undo the revocation, so that takes a restart.
            var isLockedOut = revoked >= _startedAt && CertificateProvider.IsRevoked(stored.Material, revoked) && !_provider.IsAuthorityReplaced(stored);
            if (!isLockedOut && (problem is not null || isMissing || IsDue(stored, signers)))
            {
                SignOwn();
            }

            return;
        }

        problem ??= SuspectWhileAlone(stored, isMissing);
        if (problem is not null)
        {
            await UseInvitationAsync(stored, revoked, problem, stopping).ConfigureAwait(false);
        }
        else if (isMissing || IsDue(stored, signers))
        {
            AskMember(stored, signers);
        }
        else
        {
            (_problem, _lacksSigner) = (null, false);
        }
    }

    /// <returns>Whether the file exists, and is not known to be damaged.</returns>
    private bool ReadFile()
    {
        lock (_lock)
        {
            try
            {
                var file = StoredCredentials.Read(_provider.Path, _stored);
                _stored = file ?? _stored;
                return file is not null;
            }
            catch (TlsMaterialException)
            {
                return true; // the watcher reports it, and the next renewal replaces it
            }
        }
    }

    private bool IsDue(StoredFile stored, Signers signers)
    {
        // A node that signs announces its own mark only now and then, so its files may be newer.
        var isOutdated = signers.Mark is { } mark && mark != stored.Mark && (!_provider.SignsItself || mark == _provider.ReadOwnMark());

        // No certificate outlasts its authority, so renewing one that ends with it would gain nothing.
        return isOutdated || (stored.Lifetime.Left(_clock.GetUtcNow()) < RenewAt && !stored.EndsWithAuthority);
    }

    /// <summary>Others may refuse a certificate without this node knowing why: it may have been revoked, or its authority rotated, while the node was away. A newer invitation repairs both.</summary>
    /// <returns>The reason to use the invitation; <see langword="null"/> if there is none.</returns>
    private string? SuspectWhileAlone(StoredFile stored, bool isMissing)
    {
        if (_node.Membership.Members.Any(member => member.IsPresent && member.Id != _self))
        {
            _lastSawPeerAt = _clock.GetTimestamp();
        }

        if (_clock.GetElapsedTime(_lastSawPeerAt) < _aloneMax)
        {
            return null;
        }

        if (isMissing)
        {
            return $"{_provider.Path}: is missing or damaged";
        }

        if (_provider.FindInvitation() is not { } invitation || invitation.Secret == _usedInvitation || invitation.Secret == _refusedInvitation)
        {
            return null;
        }

        return invitation.Terms.From > stored.Lifetime.From && !stored.HasRetired(invitation) ? "this node reaches no member" : null;
    }

    private async Task UseInvitationAsync(StoredFile stored, DateTimeOffset? revoked, string problem, CancellationToken stopping)
    {
        InvitationLine? invitation = null;
        try
        {
            invitation = _provider.InvitationFor(stored, revoked, problem);
            if (invitation.Secret == _refusedInvitation)
            {
                return;
            }

            _client ??= _provider.CreateClient();
            if (await _client.TryJoinAsync(invitation, stopping).ConfigureAwait(false) is { } material)
            {
                Store(material);
                _client.Dispose();
                (_client, _usedInvitation) = (null, invitation.Secret);
            }
        }
        catch (MeshConfigurationException exception)
        {
            _refusedInvitation = invitation?.Secret;
            var text = exception.Problems[0].Problem;
            if (text != _problem)
            {
                _problem = text;
                LogNoCertificate(text);
            }
        }
    }

    private void AskMember(StoredFile stored, Signers signers)
    {
        if (signers.Any is not { } signer)
        {
            if (!_lacksSigner)
            {
                _lacksSigner = true;
                LogNoSigner(stored.Lifetime.Until, "It tries again");
            }

            return;
        }

        lock (_lock)
        {
            if (stored == _stored && TryBeginAttempt())
            {
                _pending ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
                var request = new CertificateRequest($"CN={_self}", _pending, HashAlgorithmName.SHA256).CreateSigningRequest();
                _ = _node.SendAsync(signer, request, Profile.Control, Topics.Certificates).AsTask();
            }
        }
    }

    private void SignOwn()
    {
        lock (_lock)
        {
            if (TryBeginAttempt())
            {
                _stored = _provider.SignOwn(_stored);
                _attempt = (_clock.GetTimestamp(), _retryMin);
            }
        }
    }

    private void Store(TlsMaterial material)
    {
        lock (_lock)
        {
            _stored = _provider.Store(material, _stored);
            _pending?.Dispose();
            (_pending, _attempt) = (null, (_clock.GetTimestamp(), _retryMin));
        }
    }

    /// <summary>Spaces the attempts. The pause doubles, but stays short enough for several more before the certificate expires.</summary>
    private bool TryBeginAttempt()
    {
        if (_attempt is { } last && _clock.GetElapsedTime(last.At) < last.Pause)
        {
            return false;
        }

        var left = _stored.Lifetime.Until - _clock.GetUtcNow();
        var longest = left > TimeSpan.Zero ? Math.Clamp((left * RetryWithin).Ticks, _retryMin.Ticks, _retryMax.Ticks) : _retryMax.Ticks;
        var backoff = new Backoff(_retryMin, TimeSpan.FromTicks(longest));
        _attempt = (_clock.GetTimestamp(), backoff.Next(_attempt?.Pause ?? TimeSpan.Zero));
        return true;
    }

    [LoggerMessage(2318, LogLevel.Warning, "The certificate of this node was not renewed by {Member}: {Problem}")]
    private partial void LogNotRenewed(string member, string problem);

    [LoggerMessage(2319, LogLevel.Warning, "Cannot renew the certificate of this node, which expires at {Until:u}: no member that signs certificates (Chirps:Tls:CaKeyPath) is present. {Advice}")]
    private partial void LogNoSigner(DateTimeOffset until, string advice);

    [LoggerMessage(2327, LogLevel.Warning, "This node needs a new invitation: {Problem}")]
    private partial void LogNoCertificate(string problem);
}
