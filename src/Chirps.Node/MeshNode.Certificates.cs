using System.Diagnostics;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.State;
using Chirps.Node.Credentials;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <content>Certificates that the mesh signs: invitations, renewal, revocation.</content>
public sealed partial class MeshNode
{
    /// <summary>The reserved key under which a node announces that it signs certificates. The value is its <see cref="SigningAuthority.Mark"/>.</summary>
    internal const string SignsKey = "chirps/signs";

    /// <summary>Prefix of the reserved keys under which signing nodes publish revocations.</summary>
    internal const string RevokedPrefix = "chirps/revoked/";

    private const int InvitationIdBytes = 6;

    /// <summary>Requests and answers that are processed at a time. More are refused, and their senders try again.</summary>
    private const int CertificateMessagesMax = 16;

    /// <summary>How long after its start a node signs nothing for new nodes, unless it is the first node of the mesh: it must learn first which names are in use.</summary>
    private static readonly TimeSpan _acquaintance = TimeSpan.FromSeconds(5);

    private readonly Lock _replacing = new();
    private readonly CancellationTokenSource _endingCertificates = new();
    private readonly RevocationList _revocations;
    private CertificateIssuer? _issuer;
    private NewcomerPort? _newcomers;
    private CertificateRenewal? _renewal;
    private int _certificateMessages;

    /// <summary>Raised when the current certificates of a node were revoked. Handlers close what was opened with them.</summary>
    internal event Action<string>? NodeRevoked;

    /// <summary>Creates an invitation.</summary>
    /// <param name="names">The names that it allows; <c>*</c> and <c>?</c> are wildcards.</param>
    /// <param name="lifetime">How long it is valid; <see langword="null"/>: until it is revoked.</param>
    /// <param name="count">The maximum number of certificates that it grants; <see langword="null"/>: unlimited.</param>
    /// <param name="addresses">The addresses that the new node contacts; empty: this node's address.</param>
    /// <returns>The line for the new node, and the invitation's id.</returns>
    /// <exception cref="AuthorityException">This node cannot sign.</exception>
    internal (string Line, string Id) Invite(IReadOnlyList<string> names, TimeSpan? lifetime, int? count, IReadOnlyList<string> addresses)
    {
        var authority = Issuer().Authority;
        return Invite(authority, Cluster, names, lifetime, count, count is null ? "" : Membership.Self.Id.ToString(), addresses.Count > 0 ? addresses : [Membership.Self.Address.ToString()], _wallClock.GetUtcNow());
    }

    /// <inheritdoc cref="Invite(IReadOnlyList{string}, TimeSpan?, int?, IReadOnlyList{string})" />
    internal static (string Line, string Id) Invite(
        SigningAuthority authority, string cluster, IReadOnlyList<string> names, TimeSpan? lifetime, int? count, string counter, IReadOnlyList<string> addresses, DateTimeOffset now)
    {
        var invitation = new Invitation
        {
            Id = RandomNumberGenerator.GetHexString(InvitationIdBytes * 2, lowercase: true),
            Cluster = cluster,
            Names = names,
            From = now,
            Until = now + lifetime,
            Count = count,
            Counter = counter,
        };
        using var certificate = X509Certificate2.CreateFromPem(authority.Issuing.CertificatePem);
        var line = new InvitationLine(addresses, certificate.GetCertHashString(HashAlgorithmName.SHA256).ToLowerInvariant(), invitation.Sign(authority));
        return (line.ToText(), invitation.Id);
    }

    /// <summary>Signs the revocation of a node's current certificates. <see cref="RevokeAsync"/> applies it.</summary>
    /// <exception cref="AuthorityException">This node cannot sign, or is the node itself.</exception>
    internal (string What, string Statement) SignRevocation(MemberId node)
    {
        var issuer = Issuer();
        if (node != _claim.Self)
        {
            return _revocations.RevokeNode(issuer.Authority, node, _wallClock.GetUtcNow());
        }

        // The first members to apply it would disconnect this node, which could neither inform the others nor revoke anything else.
        string[] others = [.. PresentSigners().Where(signer => signer.Node != node).Select(static signer => signer.Node.ToString())];
        throw new AuthorityException($"'{node}' cannot revoke itself, because the others would disconnect it at once. " + (others.Length > 0
            ? $"Send the command to another node that signs certificates: {string.Join(" or ", others)}"
            : "It is the only node that signs certificates: start another one with Chirps:Tls:CaKeyPath, wait until it has joined, and send the command to that one"));
    }

    /// <summary>Signs the revocation of an invitation. <see cref="RevokeAsync"/> applies it.</summary>
    /// <exception cref="AuthorityException">This node cannot sign.</exception>
    internal (string What, string Statement) SignRevocation(string invitation) => _revocations.RevokeInvitation(Issuer().Authority, invitation, _wallClock.GetUtcNow());

    /// <summary>Applies a revocation that this node has signed, and publishes it to all members.</summary>
    /// <exception cref="AuthorityException">There is no room for it.</exception>
    internal async Task RevokeAsync((string What, string Statement) revocation)
    {
        if (await SetReservedAsync(RevokedPrefix + revocation.What, Encoding.UTF8.GetBytes(revocation.Statement), CancellationToken.None).ConfigureAwait(false) == StateWriteResult.OverQuota)
        {
            throw new AuthorityException("the key-values of this node have no room for more revocations: replace the authority with 'chirps certs rotate --authority'");
        }

        // Applied here as well: the watch would apply it a moment later, but callers rely on it when this method returns.
        Revoke(revocation.What, revocation.Statement);
    }

    /// <summary>Applies a revocation that a member has sent, if an authority has signed it.</summary>
    /// <returns>Whether it is in force.</returns>
    internal bool TakeRevocation(MemberId from, string what, string statement)
    {
        if (Revoke(what, statement))
        {
            LogRevoked(_loggers.CreateLogger<CertificateIssuer>(), what, from.ToString());
            if (_issuer is not null)
            {
                // Every signing node publishes all revocations, so that none is lost with the node that made it.
                _loop.TryPost((engine, now) => engine.Set(now, RevokedPrefix + what, Encoding.UTF8.GetBytes(statement)));
            }
        }

        return _revocations.Has(what, statement);
    }

    /// <summary>Returns whether a member signs certificates, as far as this node knows.</summary>
    internal bool Signs(MemberId node) => ClusterState.Of(node)?.Find(SignsKey) is not null;

    /// <summary>Returns whether a member is disconnected because of its revocation, and only waits to be declared dead. One that has returned with a new certificate is not.</summary>
    internal bool IsCutOff(Member member)
        => member.Generation.Value / 1000 <= (ulong?)_revocations.TimeOf(member.Id)?.ToUnixTimeSeconds() && Link(member.Id) is not { Connected: true };

    private CertificateIssuer Issuer() => _issuer ?? throw new AuthorityException(
        $"'{Membership.Self.Id}' does not sign certificates. Use a node that has the key of the authority (Chirps:Tls:CaKeyPath)");

    private void BeginCertificates(NodeCredentials credentials, ILogger logger)
    {
        _connections.IsRevoked = peer => _revocations.Nodes.ContainsKey(peer.ToString());
        _ = _subscribers.Take(Topics.Certificates, message => TakeCertificateMessage(message, logger));
        _ = LoopGuard.RunAsync("Watching for revoked nodes", WatchRevocationsAsync, logger, _wallClock, _endingCertificates.Token);
        if (_options.Tls.CaKeyPath.Length > 0)
        {
            var isFirst = _options.Mesh.Seeds.Nodes.Count == 0 && _known.Read().Count == 0;
            _issuer = new CertificateIssuer(
                _options,
                _claim.Self,
                id => Membership.TryGet(id, out var member) && member.IsPresent,
                () => isFirst || Stopwatch.GetElapsedTime(_started) > _acquaintance,
                _revocations,
                _metrics,
                _wallClock,
                logger);
            _newcomers = new NewcomerPort(_issuer, () => _material, _endpoint, _udp?.LocalEndPoint ?? _endpoint.LocalEndPoint, _metrics, logger);
            _ = LoopGuard.RunAsync("Announcing the authority", stopping => AnnounceAuthorityAsync(_issuer, logger, stopping), logger, _wallClock, _endingCertificates.Token);
            foreach (var (what, statement) in _revocations.Statements)
            {
                _loop.TryPost((engine, now) => engine.Set(now, RevokedPrefix + what, Encoding.UTF8.GetBytes(statement)));
            }
        }

        if (credentials.Source is StoredCredentials stored)
        {
            _renewal = new CertificateRenewal(
                _options, _claim.Self, stored.Name, () => _material, _revocations, FindSigners, (signer, request) => _ = SendAsync(signer, request, Profile.Control, Topics.Certificates).AsTask(), _wallClock, logger);
        }
    }

    private void EndCertificates()
    {
        _endingCertificates.Cancel();
        _newcomers?.Dispose();
        _renewal?.Dispose();
    }

    private CertificateRenewal.Signers FindSigners()
    {
        var signers = PresentSigners();
        return signers.Length == 0 ? default : new(signers[Random.Shared.Next(signers.Length)].Node, signers.All(one => one.Mark == signers[0].Mark) ? signers[0].Mark : null);
    }

    /// <summary>Returns the present members that sign certificates, each with the <see cref="SigningAuthority.Mark"/> of its authority.</summary>
    private (MemberId Node, string? Mark)[] PresentSigners() =>
    [
        .. ClusterState
            .Where(state => Membership.TryGet(state.Owner, out var member) && member.IsPresent)
            .Select(static state => (state.Owner, Mark: state.Find(SignsKey) is { } entry ? Encoding.UTF8.GetString(entry.Value.Span) : null))
            .Where(static one => one.Mark is not null),
    ];

    /// <summary>Announces that this node signs certificates, and each change of its authority, after which members request new certificates.</summary>
    private async Task AnnounceAuthorityAsync(CertificateIssuer issuer, ILogger logger, CancellationToken stopping)
    {
        for (var (told, problem) = ("", ""); ; await Task.Delay(_options.Tls.ReloadInterval, _wallClock, stopping).ConfigureAwait(false))
        {
            try
            {
                if (issuer.Authority.Mark is var mark && mark != told)
                {
                    await SetReservedAsync(SignsKey, Encoding.UTF8.GetBytes(mark), stopping).ConfigureAwait(false);
                    told = mark;
                }

                problem = "";
            }
            catch (AuthorityException exception)
            {
                // The files are replaced one after the other, so the problem may last for a moment only. A repeated one is logged once.
                if (exception.Message != problem)
                {
                    LogNoAuthority(logger, problem = exception.Message);
                }
            }
        }
    }

    /// <summary>Processes a signing request (DER, which begins with 0x30) or the answer to one (JSON).</summary>
    private RefusalReason? TakeCertificateMessage(InboundMessage message, ILogger logger)
    {
        if (Interlocked.Increment(ref _certificateMessages) > CertificateMessagesMax)
        {
            Interlocked.Decrement(ref _certificateMessages);
            message.Dispose();
            return RefusalReason.SubscriberFull;
        }

        // Not on the transport's thread, because this signs or writes files.
        _ = Task.Run(async () =>
        {
            using var owned = message;
            var bytes = message.Payload.ToArray();
            try
            {
                if (bytes is [(byte)'{', ..])
                {
                    _renewal?.Take(message.From, NewcomerProtocol.Decode<CertificateAnswer>(bytes));
                }
                else if (_issuer is { } issuer)
                {
                    await SendAsync(message.From, NewcomerProtocol.Encode(issuer.Renew(message.From, bytes)), Profile.Control, Topics.Certificates).ConfigureAwait(false);
                }
            }
            catch (Exception exception)
            {
                LogCertificateMessage(logger, message.From.ToString(), exception.Message);
            }
            finally
            {
                Interlocked.Decrement(ref _certificateMessages);
            }
        });
        return null;
    }

    private async Task WatchRevocationsAsync(CancellationToken stopping)
    {
        using var feed = WatchState(RevokedPrefix);
        LearnAll();
        await foreach (var record in feed.Changes.ReadAllAsync(stopping).ConfigureAwait(false))
        {
            if (record.MissedBefore)
            {
                LearnAll();
            }
            else if (record.Change.Kind == StateChangeKind.Set)
            {
                Learn(record.Change.Owner, record.Change.Key, record.Change.Value);
            }
        }

        void LearnAll()
        {
            foreach (var state in ClusterState)
            {
                foreach (var entry in state.Entries.Where(static entry => entry.Key.StartsWith(RevokedPrefix, StringComparison.Ordinal)).Take(RevocationList.Max))
                {
                    Learn(state.Owner, entry.Key, entry.Value);
                }
            }
        }

        void Learn(MemberId owner, string key, ReadOnlyMemory<byte> value) => TakeRevocation(owner, key[RevokedPrefix.Length..], Encoding.UTF8.GetString(value.Span));
    }

    /// <summary>Applies a revocation. It is in force when this method returns, even if another thread received it first.</summary>
    /// <returns>Whether it is genuine and new.</returns>
    private bool Revoke(string what, string statement)
    {
        lock (_replacing)
        {
            if (!_revocations.TryAdd(what, statement, CertificateText.Split(_material.AuthorityPem)))
            {
                return false;
            }

            if (RevocationList.NodeOf(what) is { } node && node != _claim.Self)
            {
                // The order matters: new connections, resumed ones included, must be refused before the current one closes. A node with a newer certificate reconnects, and no message is lost.
                ReplaceCredentials(null);
                if (_connections.TryGetLink(node, out var link))
                {
                    link.Abandon("its certificate was revoked");
                }

                NodeRevoked?.Invoke(node.ToString());
            }

            return true;
        }
    }

    [LoggerMessage(2324, LogLevel.Warning, "This node cannot sign certificates until the files of its authority are valid: {Problem}")]
    private static partial void LogNoAuthority(ILogger logger, string problem);

    [LoggerMessage(2322, LogLevel.Warning, "Applied a revocation from {Member}: {What}")]
    private static partial void LogRevoked(ILogger logger, string what, string member);

    [LoggerMessage(2323, LogLevel.Warning, "Could not process a certificate message from {Member}: {Problem}")]
    private static partial void LogCertificateMessage(ILogger logger, string member, string problem);
}
