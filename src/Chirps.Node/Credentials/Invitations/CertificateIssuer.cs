using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chirps.Engine.Membership;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>Decides which nodes get a certificate from this node: invited nodes, and members whose certificates expire. Thread-safe.</summary>
internal sealed partial class CertificateIssuer
{
    /// <summary>How long a name counts as taken after its certificate was issued, although no member has it yet.</summary>
    private static readonly TimeSpan _reservationTime = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan _renewalPause = TimeSpan.FromSeconds(1);

    private readonly MeshOptions _options;
    private readonly MemberId _self;
    private readonly Func<MemberId, bool> _isPresent;
    private readonly Func<bool> _isUpToDate;
    private readonly RevocationList _revocations;
    private readonly MeshMetrics _metrics;
    private readonly TimeProvider _clock;
    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private readonly InvitationUses _uses;
    private readonly CertificateWaits _waits;
    private readonly Dictionary<MemberId, (string Key, long At)> _reserved = [];
    private readonly Dictionary<MemberId, long> _renewed = [];
    private readonly HashSet<Grant> _grants = [];

    /// <param name="options">The options of the node.</param>
    /// <param name="self">The node.</param>
    /// <param name="isPresent">Returns whether a live member has a name.</param>
    /// <param name="isUpToDate">Returns whether <paramref name="isPresent"/> and <paramref name="revocations"/> are complete, which they are not right after the start of the node.</param>
    /// <param name="revocations">The revoked nodes and invitations.</param>
    /// <param name="metrics">Counts requests.</param>
    /// <param name="clock">The clock for validity.</param>
    /// <param name="logger">Receives each certificate and each refusal.</param>
    public CertificateIssuer(
        MeshOptions options,
        MemberId self,
        Func<MemberId, bool> isPresent,
        Func<bool> isUpToDate,
        RevocationList revocations,
        MeshMetrics metrics,
        TimeProvider clock,
        ILogger logger)
    {
        (_options, _self, _isPresent, _isUpToDate, _revocations, _metrics, _clock, _logger) = (options, self, isPresent, isUpToDate, revocations, metrics, clock, logger);
        _uses = new InvitationUses(options.Mesh.DataDirectory, self);
        _waits = new CertificateWaits(clock);
    }

    /// <summary>The authority of this node.</summary>
    /// <exception cref="AuthorityException">The authority cannot be used.</exception>
    public SigningAuthority Authority => SigningAuthority.Load(_options.Tls.CaKeyPath, _options.Tls.AuthorityPath);

    /// <summary>Answers a node that has no certificate yet.</summary>
    /// <param name="request">The request.</param>
    /// <param name="address">The address of the node, for the log.</param>
    public CertificateAnswer Invite(CertificateRequestMessage request, string address)
    {
        var id = "-";
        var isStarting = !_isUpToDate();
        var answer = Guard(() => Decide(request, out id))!;
        _metrics.CertificateAsked(answer.Refusal);
        if (answer.Refusal == CertificateRefusal.None)
        {
            _waits.End(request.Node);
            LogInvited(id, request.Node, address, CertificateText.Validity(answer.Certificate!).Until);
        }
        else if (isStarting && answer.Refusal == CertificateRefusal.Unavailable)
        {
            LogPostponed(address, answer.Problem);
        }
        else
        {
            // The name is logged only if it is a valid one: anyone can send a request.
            var name = MemberId.TryParse(request.Node, out var node) ? node.ToString() : "?";
            var isUsualWait = answer.IsTemporary && _waits.TryExtend(name);
            Action<string, string, CertificateRefusal, string, string> log = isUsualWait ? LogNotYet : LogRefused;
            log(name, address, answer.Refusal, id, answer.Problem);
        }

        return answer;
    }

    /// <summary>Answers a member that requests its next certificate. Its connection has proven its name.</summary>
    /// <param name="member">The member.</param>
    /// <param name="request">The signing request.</param>
    /// <param name="verifiedBy">The authorities by which its connection was verified.</param>
    /// <returns><see langword="null"/> if this node cannot decide yet. The member asks again; one of 0.3.0 would take a refusal for a failure.</returns>
    public CertificateAnswer? Renew(MemberId member, byte[] request, IReadOnlyList<string> verifiedBy)
    {
        var answer = Guard(() => DecideRenewal(member, request, verifiedBy));
        if (answer is null)
        {
            LogPostponed(member.ToString(), $"'{_self}' has just started, or its authority has just changed");
            return null;
        }

        _metrics.CertificateAsked(answer.Refusal);
        if (answer.Refusal == CertificateRefusal.None)
        {
            LogRenewed(member.ToString(), CertificateText.Validity(answer.Certificate!).Until);
        }
        else if (answer.Refusal == CertificateRefusal.Overloaded)
        {
            // Normal while this node is slow: the member has repeated its request, and gets the answer to the first one.
            LogPostponed(member.ToString(), answer.Problem);
        }
        else
        {
            LogNotRenewed(member.ToString(), answer.Problem);
        }

        return answer;
    }

    /// <summary>Finds the nodes that got a certificate although they or their invitation had been revoked before this node started. Each is returned once.</summary>
    /// <remarks>A node that was restored from a backup learns of such revocations late if it reaches no member at first.</remarks>
    public IReadOnlyList<MemberId> FindWronglySigned(DateTimeOffset startedAt)
    {
        lock (_lock)
        {
            Grant[] wrong = [.. _grants.Where(IsWrong)];
            _grants.ExceptWith(wrong);
            return [.. wrong.Select(static grant => grant.Node).Distinct()];
        }

        bool IsWrong(Grant grant)
        {
            var revoked = _revocations.TimeOf(grant.Node);
            return (grant.Since < revoked && revoked < startedAt) || (grant.Invitation is { } id && _revocations.TimeOf(Revocation.OfInvitation(id)) < startedAt);
        }
    }

    private CertificateAnswer? DecideRenewal(MemberId member, byte[] request, IReadOnlyList<string> verifiedBy)
    {
        // A thief of a removed authority's key is connected until this node has loaded the new files.
        var authority = Authority;
        if (!_isUpToDate() || verifiedBy.Except(authority.Trusted).Any())
        {
            return null;
        }

        if (!IsRenewalDue(member))
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Overloaded, "it received one less than a second ago");
        }

        if (!TryReadKey(request, out var key))
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Malformed, "the request cannot be read");
        }

        lock (_lock)
        {
            if (!_grants.Any(grant => grant.Node == member))
            {
                Remember(new Grant(member, null, _revocations.TimeOf(member) ?? DateTimeOffset.MinValue));
            }
        }

        return Issue(authority, member, key);
    }

    private void Remember(Grant grant)
    {
        // The first ones matter: by the time of later ones, this node has long met the other members.
        if (_grants.Count < RevocationList.Max)
        {
            _grants.Add(grant);
        }
    }

    private CertificateAnswer Decide(CertificateRequestMessage request, out string id)
    {
        id = "-";
        var authority = Authority;
        if (!Invitation.TryVerify(request.Invitation, authority.Trusted, out var invitation))
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Forged, "the invitation was not signed by the authority of this cluster");
        }

        id = invitation.Id;
        var now = _clock.GetUtcNow();
        if (_revocations.TimeOf(Revocation.OfInvitation(id)) is not null)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Revoked, "the invitation was revoked");
        }

        if (invitation.Until <= now)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Expired, $"the invitation expired at {invitation.Until:u}");
        }

        if (invitation.Cluster != _options.Mesh.Cluster || request.Cluster != invitation.Cluster)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.WrongName, $"the invitation is for the cluster '{invitation.Cluster}'");
        }

        if (!MemberId.TryParse(request.Node, out var node) || !invitation.Covers(request.Node))
        {
            return CertificateAnswer.Refuse(CertificateRefusal.WrongName, $"the invitation is for {string.Join(", ", invitation.Names)}");
        }

        if (invitation.From < _revocations.TimeOf(node))
        {
            // A thief of the node's key may also have its invitation.
            return CertificateAnswer.Refuse(CertificateRefusal.Revoked, $"'{node}' was revoked after the invitation was created; it needs a new one");
        }

        return TryReadKey(request.Request, out var key) ? Issue(authority, invitation, node, key, now) : CertificateAnswer.Refuse(CertificateRefusal.Malformed, "the request cannot be read");
    }

    private CertificateAnswer Issue(SigningAuthority authority, Invitation invitation, MemberId node, PublicKey key, DateTimeOffset now)
    {
        if (invitation.Count is not null && invitation.Counter != _self.ToString())
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, $"only '{invitation.Counter}' accepts this invitation, because it counts its uses");
        }

        if (!_isUpToDate())
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, $"'{_self}' has just started and does not know yet which names are in use or revoked");
        }

        var hash = Convert.ToHexString(SHA256.HashData(key.ExportSubjectPublicKeyInfo()));
        lock (_lock)
        {
            foreach (var (name, _) in _reserved.Where(one => _clock.GetElapsedTime(one.Value.At) > _reservationTime).ToArray())
            {
                _reserved.Remove(name);
            }

            if (_isPresent(node) || (_reserved.TryGetValue(node, out var reservation) && reservation.Key != hash))
            {
                return CertificateAnswer.Refuse(CertificateRefusal.NameInUse, $"a live member has the name '{node}'");
            }

            if (invitation.Count is { } count && !_uses.TryAdd(invitation, hash, now))
            {
                return CertificateAnswer.Refuse(CertificateRefusal.Used, $"the invitation has been used {count} times, which is its limit");
            }

            _reserved[node] = (hash, _clock.GetTimestamp());
            Remember(new Grant(node, invitation.Id, invitation.From));
        }

        return Issue(authority, node, key);
    }

    private CertificateAnswer Issue(SigningAuthority authority, MemberId node, PublicKey key)
    {
        var identity = new TransportIdentity(_options.Mesh.Cluster, node.ToString());
        return new CertificateAnswer(
            authority.Issue(identity, key, _clock.GetUtcNow(), _options.Tls.CertificateLifetime, _revocations.TimeOf(node)),
            authority.TrustedPem,
            CertificateRefusal.None,
            "");
    }

    /// <summary>Limits the renewals of each member, so that no member can keep this node busy with signing.</summary>
    private bool IsRenewalDue(MemberId member)
    {
        lock (_lock)
        {
            foreach (var (name, _) in _renewed.Where(one => _clock.GetElapsedTime(one.Value) > _renewalPause).ToArray())
            {
                _renewed.Remove(name);
            }

            return _renewed.TryAdd(member, _clock.GetTimestamp());
        }
    }

    private static CertificateAnswer? Guard(Func<CertificateAnswer?> work)
    {
        try
        {
            return work();
        }
        catch (Exception exception) when (exception is AuthorityException or IOException or UnauthorizedAccessException)
        {
            return CertificateAnswer.Refuse(CertificateRefusal.Unavailable, exception.Message);
        }
    }

    /// <summary>Reads the public key of a signing request. Everything else in it is ignored: the node does not choose what its certificate says.</summary>
    private static bool TryReadKey(byte[] request, out PublicKey key)
    {
        key = null!;
        try
        {
            // Verifies the signature, which proves that the node has the private key.
            key = CertificateRequest.LoadSigningRequest(request, HashAlgorithmName.SHA256).PublicKey;
            using var curve = key.GetECDsaPublicKey();
            return curve is { KeySize: 256 };
        }
        catch (Exception exception) when (exception is CryptographicException or ArgumentException)
        {
            return false;
        }
    }

    [LoggerMessage(2310, LogLevel.Information, "Invitation {Invitation} gave {Node} at {Address} a certificate that is valid until {Until:u}")]
    private partial void LogInvited(string invitation, string node, string address, DateTimeOffset until);

    [LoggerMessage(2311, LogLevel.Warning, "Refused a certificate to {Node} at {Address} ({Refusal}, invitation {Invitation}): {Problem}")]
    private partial void LogRefused(string node, string address, CertificateRefusal refusal, string invitation, string problem);

    [LoggerMessage(2312, LogLevel.Information, "Renewed the certificate of {Node}, which is valid until {Until:u}")]
    private partial void LogRenewed(string node, DateTimeOffset until);

    [LoggerMessage(2313, LogLevel.Warning, "The certificate of {Node} was not renewed: {Problem}")]
    private partial void LogNotRenewed(string node, string problem);

    [LoggerMessage(2326, LogLevel.Debug, "The node at {Address} must ask for its certificate again: {Problem}")]
    private partial void LogPostponed(string address, string problem);

    [LoggerMessage(2330, LogLevel.Information, "No certificate yet for {Node} at {Address} ({Refusal}, invitation {Invitation}): {Problem}")]
    private partial void LogNotYet(string node, string address, CertificateRefusal refusal, string invitation, string problem);

    /// <summary>Why a node got a certificate.</summary>
    /// <param name="Node">The node.</param>
    /// <param name="Invitation">The id of its invitation; <see langword="null"/> for a renewal.</param>
    /// <param name="Since">A revocation of the node after this time would have prevented it.</param>
    private readonly record struct Grant(MemberId Node, string? Invitation, DateTimeOffset Since);
}
