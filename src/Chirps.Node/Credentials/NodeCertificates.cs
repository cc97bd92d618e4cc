using System.Diagnostics;
using System.Net;
using System.Text;
using System.Threading.Channels;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.State;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Credentials;

/// <summary>The certificates of a running node: those in use, invitations, renewal and revocation. Thread-safe.</summary>
internal sealed partial class NodeCertificates : IAsyncDisposable
{
    /// <summary>How many messages may wait. More are refused, and their senders try again.</summary>
    private const int MessagesMax = 256;

    /// <summary>How many revocations a log line names.</summary>
    private const int RevocationsNamed = 3;

    /// <summary>How long after its start a node signs nothing, unless it is the first node of the mesh: it must learn first which names are in use, and which are revoked.</summary>
    private static readonly TimeSpan _signingDelay = TimeSpan.FromSeconds(5);

    /// <summary>After an authority was removed: how long a peer has to connect again before its byte streams are closed, and how long that is checked.</summary>
    private static readonly (TimeSpan Grace, TimeSpan End) _reconnect = (TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(30));

    private readonly MeshNode _node;
    private readonly MeshOptions _options;
    private readonly MemberId _self;
    private readonly NodeCredentials _credentials;
    private readonly RevocationList _revocations;
    private readonly TimeProvider _clock;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly long _started = Stopwatch.GetTimestamp();
    private readonly DateTimeOffset _startedAt;
    private readonly Channel<(MemberId From, Action Process)> _messages = Channel.CreateBounded<(MemberId, Action)>(MessagesMax);
    private readonly Lock _replacing = new();
    private readonly ChangeSignal _peerConnected = new();
    private readonly CancellationTokenSource _stopping = new();
    private readonly List<Task> _loops = [];
    private volatile TlsMaterial _material;
    private long _authorityRemoved;
    private CredentialWatcher? _watcher;
    private RevocationSync? _sync;
    private CertificateIssuer? _issuer;
    private InvitationServer? _invitations;
    private CertificateRenewal? _renewal;

    /// <summary>Reads the stored revocations. The rest of the node is not used before <see cref="Start"/>.</summary>
    public NodeCertificates(MeshNode node, MeshOptions options, NodeCredentials credentials, TimeProvider clock, ILoggerFactory loggers)
    {
        (_node, _options, _self, _credentials, _clock, _loggers) = (node, options, credentials.Claim.Self, credentials, clock, loggers);
        _logger = loggers.CreateLogger<CertificateIssuer>();
        _startedAt = DateTimeOffset.FromUnixTimeSeconds(clock.GetUtcNow().ToUnixTimeSeconds());
        _revocations = new RevocationList(options.Mesh.DataDirectory, _self, options.Mesh.Cluster, CertificateText.Split(credentials.Tls.AuthorityPem), loggers.CreateLogger<MeshNode>());
        _material = credentials.Tls with { Revoked = _revocations.Nodes };
        StateSigner = new CertificateSigner(_material, options.Mesh.Cluster, options.State.DeadGrace, clock);
    }

    /// <summary>Raised when the current certificates of a node were revoked. Handlers close what was opened with them.</summary>
    public event Action<string>? NodeRevoked;

    /// <summary>The certificate, key and authorities in use.</summary>
    public TlsMaterial Material => _material;

    /// <summary>Signs and verifies key-values.</summary>
    public CertificateSigner StateSigner { get; }

    private CertificateIssuer Issuer => _issuer ?? throw new AuthorityException($"'{_self}' does not sign certificates. Use a node that has the key of the authority (Chirps:Tls:CaKeyPath)");

    private TimeSpan SinceAuthorityRemoved => Volatile.Read(ref _authorityRemoved) is var at and not 0 ? Stopwatch.GetElapsedTime(at) : TimeSpan.MaxValue;

    /// <summary>Returns whether a key-value belongs to this class.</summary>
    public static bool IsReserved(string key) => key == Signers.Key || key.StartsWith(RevocationSync.Prefix, StringComparison.Ordinal);

    /// <summary>Starts watching the credentials and serving other nodes.</summary>
    /// <param name="address">The address at which the mesh listens.</param>
    /// <param name="isFirst">Whether the node has neither seeds nor former members.</param>
    public void Start(IPEndPoint address, bool isFirst)
    {
        var sync = _sync = new RevocationSync(_node, _revocations, Apply, isFirst, _credentials.Source is DevelopmentCredentials);
        _watcher = new CredentialWatcher(_credentials.Source, _credentials.Tls, UseCredentials, _options.Tls.ReloadInterval, _node.Counters, _clock, _loggers.CreateLogger<CredentialWatcher>());
        _node.Connections.IsRevoked = peer => _revocations.Nodes.ContainsKey(peer.ToString()) || (SinceAuthorityRemoved > _reconnect.Grace && IsUnverified(peer));
        if (_options.Tls.CaKeyPath.Length > 0)
        {
            bool IsUpToDate() => (isFirst || Stopwatch.GetElapsedTime(_started) > _signingDelay) && !sync.IsBehind;
            _issuer = new CertificateIssuer(_options, _self, id => _node.Membership.TryGet(id, out var member) && member.IsPresent, IsUpToDate, _revocations, _node.Counters, _clock, _logger);

            // With membership over UDP, the transport has another port.
            var isShared = _options.Backends.Quic.Provider is TransportProvider.Auto or TransportProvider.Tcp && _node.Transport.LocalEndPoint.Port == address.Port;
            _invitations = new InvitationServer(_issuer, () => _material, isShared ? _node.Transport : null, address, _node.Counters, _logger);
            Run("Announcing the authority", AnnounceAuthorityAsync);
        }

        if (_credentials.Issued is var (provider, stored))
        {
            _renewal = new CertificateRenewal(_node, stored, provider, _revocations, _startedAt, _logger);
            Run("Renewing the certificate", _renewal.RunAsync);
        }

        _ = _node.Subscribers.Take(Topics.Certificates, message => Enqueue(message, CertificateHandlerFor(message.From)));
        Run("Processing certificate messages", ProcessMessagesAsync);
        Run("Watching for revoked nodes", sync.WatchAsync);
        Run("Exchanging revocations", sync.RunAsync);
        if (_credentials.Source is not DevelopmentCredentials)
        {
            Run("Fetching the first revocations", new EarlyRevocationFetch(_node.Connections, _peerConnected, sync.Transfer, Apply).RunAsync);
        }
    }

    /// <summary>Called when a connection has begun to carry the messages of a peer.</summary>
    public void PeerConnected() => _peerConnected.Raise();

    /// <summary>Takes a message of <see cref="Topics.Revocations"/>. Peers ask as soon as they are connected, so it may have to wait for <see cref="Start"/>.</summary>
    public RefusalReason? ReceiveRevocations(InboundMessage message) => Enqueue(message, (from, bytes) => _sync!.Transfer.Take(from, bytes));

    /// <summary>Returns the checks that have something to report.</summary>
    public IEnumerable<HealthCheck> Health()
    {
        if (CertificateProvider.IsRevoked(_material, _revocations.TimeOf(_self)))
        {
            yield return new("revocations", false, "the certificate of this node was revoked");
        }
        else if (_node.Joined.IsCompleted && _sync?.HasCaughtUp() == false)
        {
            yield return new("revocations", false, "the node is still learning from the other members which certificates are revoked");
        }

        if (_watcher?.Authority?.HealthAt(_clock.GetUtcNow()) is { } authority)
        {
            yield return authority;
        }
    }

    /// <summary>Creates an invitation.</summary>
    /// <param name="names">The names that it allows; <c>*</c> and <c>?</c> are wildcards.</param>
    /// <param name="lifetime">How long it is valid; <see langword="null"/>: until it is revoked.</param>
    /// <param name="count">The maximum number of certificates that it grants; <see langword="null"/>: unlimited.</param>
    /// <param name="addresses">The addresses that the new node contacts; empty: this node's address.</param>
    /// <returns>The line for the new node, and the invitation's id.</returns>
    /// <exception cref="AuthorityException">This node cannot sign.</exception>
    public (string Line, string Id) Invite(IReadOnlyList<string> names, TimeSpan? lifetime, int? count, IReadOnlyList<string> addresses)
    {
        var counter = count is null ? "" : _self.ToString();
        var contacts = addresses.Count > 0 ? addresses : [_node.Membership.Self.Address.ToString()];
        return InvitationLine.Create(Issuer.Authority, _options.Mesh.Cluster, names, lifetime, count, counter, contacts, _clock.GetUtcNow());
    }

    /// <summary>Signs the revocation of a node's current certificates. <see cref="RevokeAsync"/> applies it.</summary>
    /// <exception cref="AuthorityException">This node cannot sign, or is the node itself.</exception>
    public Revocation SignRevocation(MemberId node)
    {
        var authority = Issuer.Authority;
        if (node != _self)
        {
            return _revocations.Sign(authority, Revocation.OfNode(node), _clock.GetUtcNow());
        }

        // The first members to apply it would disconnect this node, which could neither inform the others nor revoke anything else.
        MemberId[] others = [.. Signers.Of(_node).All.Where(signer => signer != node)];
        throw new AuthorityException($"'{node}' cannot revoke itself, because the others would disconnect it at once. " + (others.Length > 0
            ? $"Send the command to another node that signs certificates: {string.Join(" or ", others)}"
            : "It is the only node that signs certificates: start another one with Chirps:Tls:CaKeyPath, wait until it has joined, and send the command to that one"));
    }

    /// <summary>Signs the revocation of an invitation. <see cref="RevokeAsync"/> applies it.</summary>
    /// <exception cref="AuthorityException">This node cannot sign.</exception>
    public Revocation SignRevocation(string invitation) => _revocations.Sign(Issuer.Authority, Revocation.OfInvitation(invitation), _clock.GetUtcNow());

    /// <summary>Applies a revocation that this node has signed, and publishes it to all members.</summary>
    /// <exception cref="AuthorityException">There is no room for it.</exception>
    public async Task RevokeAsync(Revocation revocation)
    {
        if (await _node.SetReservedAsync(RevocationSync.Prefix + revocation.What, Encoding.UTF8.GetBytes(revocation.Statement), CancellationToken.None)
            .ConfigureAwait(false) == StateWriteResult.OverQuota)
        {
            throw new AuthorityException($"the key-values of this node have no room for more revocations: replace the authority with '{AuthorityExpiry.Rotate}'");
        }

        // Applied here as well: the watch would apply it a moment later, but callers rely on it when this method returns.
        Enforce([revocation]);
    }

    /// <summary>Applies a revocation that a member has sent, if an authority has signed it.</summary>
    /// <returns>Whether it is in force.</returns>
    public bool TakeRevocation(MemberId from, Revocation revocation)
    {
        Apply(from, [revocation]);
        return _revocations.Has(revocation);
    }

    /// <summary>Returns whether a member signs certificates, as far as this node knows.</summary>
    public bool Signs(MemberId node) => _node.ClusterState.Of(node)?.Find(Signers.Key) is not null;

    /// <summary>Returns whether a member is disconnected because of its revocation, and only waits to be declared dead. One that has returned with a new certificate is not.</summary>
    public bool IsCutOff(Member member)
        => member.Generation.Value / 1000 <= (ulong?)_revocations.TimeOf(member.Id)?.ToUnixTimeSeconds() && _node.Link(member.Id) is not { Connected: true };

    /// <summary>Stops all work. No file is written after this has returned.</summary>
    public async ValueTask DisposeAsync()
    {
        _watcher?.Dispose();
        _invitations?.Dispose();
        await _stopping.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_loops).ConfigureAwait(false);
        _renewal?.Dispose();
    }

    private void Run(string name, Func<CancellationToken, Task> loop) => _loops.Add(Task.Run(() => LoopGuard.RunAsync(name, loop, _logger, _clock, _stopping.Token)));

    /// <summary>Gives the transport a new certificate, key and authorities.</summary>
    private void UseCredentials(TlsMaterial material)
    {
        lock (_replacing)
        {
            var (former, authorities) = (CertificateText.Split(_material.AuthorityPem), CertificateText.Split(material.AuthorityPem));
            Install(material);
            if (former.Except(authorities).Any())
            {
                _revocations.Retain(authorities);
                Install(material);

                // The key of the removed authority may be stolen, so every peer must prove itself again. No Control message is lost.
                Volatile.Write(ref _authorityRemoved, Stopwatch.GetTimestamp());
                foreach (var link in _node.Connections.Links)
                {
                    link.Abandon("an authority is no longer trusted");
                }
            }

            if (!former.SequenceEqual(authorities))
            {
                _sync!.AuthoritiesChanged();
            }
        }
    }

    private void Install(TlsMaterial material)
    {
        material = material with { Revoked = _revocations.Nodes };

        // The endpoint comes first: if it rejects the material, nothing has changed.
        _node.Transport.ReplaceCredentials(material);
        _node.Streams.ReplaceCredentials(material);
        StateSigner.Use(material);
        _material = material;
    }

    /// <summary>Returns whether a peer has not proven itself since an authority was removed a moment ago.</summary>
    private bool IsUnverified(MemberId peer)
        => SinceAuthorityRemoved < _reconnect.End && !(_node.Connections.TryGetLink(peer, out var link) && link.Connection is { IsOpen: true, HasCurrentCredentials: true });

    /// <summary>Applies the revocations of a member.</summary>
    private void Apply(MemberId from, IReadOnlyList<Revocation> revocations)
    {
        var added = Enforce(revocations);
        if (added.Count == 0)
        {
            return;
        }

        var named = string.Join(", ", added.Take(RevocationsNamed).Select(static revocation => revocation.What));
        LogRevoked(_logger, added.Count > RevocationsNamed ? $"{named} and {added.Count - RevocationsNamed} more" : named, from.ToString());
        foreach (var node in _issuer?.FindWronglySigned(_startedAt) ?? [])
        {
            RevokeAgain(node);
        }
    }

    /// <summary>Revokes a certificate that this node has signed while it lacked a revocation. The certificate is newer than that one, so all members would accept it.</summary>
    private void RevokeAgain(MemberId node)
    {
        try
        {
            Enforce([SignRevocation(node)]);
            LogRevokedAgain(_logger, node.ToString());
        }
        catch (AuthorityException exception)
        {
            LogNotRevokedAgain(_logger, node.ToString(), exception.Message);
        }
    }

    /// <summary>Puts revocations in force. They are when this method returns, even if another thread received them first.</summary>
    /// <returns>Those that are genuine and new.</returns>
    private IReadOnlyList<Revocation> Enforce(IReadOnlyList<Revocation> revocations)
    {
        lock (_replacing)
        {
            var added = _revocations.Add(revocations, CertificateText.Split(_material.AuthorityPem));
            MemberId[] nodes = [.. added.Select(static revocation => revocation.Node).OfType<MemberId>().Where(node => node != _self)];
            if (nodes.Length > 0)
            {
                // The order matters: new connections, resumed ones included, must be refused before the current one closes. A node with a newer certificate reconnects, and no message is lost.
                Install(_material);
            }

            foreach (var node in nodes)
            {
                if (_node.Connections.TryGetLink(node, out var link))
                {
                    link.Abandon("its certificate was revoked");
                }

                NodeRevoked?.Invoke(node.ToString());
            }

            if (added.Count > 0)
            {
                _sync?.ListChanged();
            }

            return added;
        }
    }

    /// <summary>Announces that this node signs certificates, and each change of its authority, after which members request new certificates.</summary>
    private async Task AnnounceAuthorityAsync(CancellationToken stopping)
    {
        var (announced, problem) = ("", "");
        while (true)
        {
            try
            {
                var mark = Issuer.Authority.Mark;
                if (mark != announced)
                {
                    await _node.SetReservedAsync(Signers.Key, Encoding.UTF8.GetBytes(mark), stopping).ConfigureAwait(false);
                }

                (announced, problem) = (mark, "");
            }
            catch (AuthorityException exception)
            {
                // The files are replaced one after the other, so the problem may last for a moment only. A repeated one is logged once.
                if (exception.Message != problem)
                {
                    problem = exception.Message;
                    LogNoAuthority(_logger, problem);
                }
            }

            await Task.Delay(_options.Tls.ReloadInterval, _clock, stopping).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Returns the handler of a signing request (DER, which begins with 0x30) or of the answer to one (JSON). Called when the message arrives, because the authorities may change while it waits.
    /// </summary>
    private Action<MemberId, byte[]> CertificateHandlerFor(MemberId sender)
    {
        var (trusted, isVerified) = (_material.AuthorityPem, !IsUnverified(sender));
        return (from, bytes) =>
        {
            if (bytes is [(byte)'{', ..])
            {
                _renewal?.Take(from, InvitationProtocol.Decode<CertificateAnswer>(bytes));
            }
            else if (isVerified && _issuer?.Renew(from, bytes, CertificateText.Split(trusted)) is { } answer)
            {
                _ = _node.SendAsync(from, InvitationProtocol.Encode(answer), Profile.Control, Topics.Certificates, new SendSettings { IsAnswer = true }).AsTask();
            }
        };
    }

    /// <summary>Takes a message off the transport's thread, because its handler signs or writes files.</summary>
    private RefusalReason? Enqueue(InboundMessage message, Action<MemberId, byte[]> handler)
    {
        using var owned = message;
        if (message.Payload.Length > RevocationTransfer.PageBytesMax)
        {
            return RefusalReason.SubscriberFull;
        }

        var (from, bytes) = (message.From, message.Payload.ToArray());
        return _messages.Writer.TryWrite((from, () => handler(from, bytes))) ? null : RefusalReason.SubscriberFull;
    }

    private async Task ProcessMessagesAsync(CancellationToken stopping)
    {
        while (true)
        {
            var (from, process) = await _messages.Reader.ReadAsync(stopping).ConfigureAwait(false);
            try
            {
                process();
            }
            catch (Exception exception)
            {
                LogCertificateMessage(_logger, from.ToString(), exception.Message);
            }
        }
    }

    [LoggerMessage(2324, LogLevel.Warning, "This node cannot sign certificates until the files of its authority are valid: {Problem}")]
    private static partial void LogNoAuthority(ILogger logger, string problem);

    [LoggerMessage(2322, LogLevel.Warning, "Applied a revocation from {Member}: {What}")]
    private static partial void LogRevoked(ILogger logger, string what, string member);

    [LoggerMessage(2323, LogLevel.Warning, "Could not process a certificate message from {Member}: {Problem}")]
    private static partial void LogCertificateMessage(ILogger logger, string member, string problem);

    [LoggerMessage(2328, LogLevel.Warning, "Revoked {Node} again: this node had signed a certificate for it before it learned of an earlier revocation")]
    private static partial void LogRevokedAgain(ILogger logger, string node);

    [LoggerMessage(2329, LogLevel.Error, "This node has signed a certificate for {Node} before it learned of an earlier revocation, and cannot revoke it: {Problem}")]
    private static partial void LogNotRevokedAgain(ILogger logger, string node, string problem);
}
