using System.Net;
using System.Security.Cryptography.X509Certificates;
using Chirps.Quic.SystemQuic;

namespace Chirps.Quic;

/// <summary>The life cycle of a connection on the TLS of .NET: over TCP, or on System.Net.Quic. Its state belongs to the endpoint's thread; other threads post work to it.</summary>
/// <remarks>Neither library transmits why a certificate is refused or a connection is closed, so both send that in a <see cref="ControlFrame"/>.</remarks>
internal abstract partial class ManagedConnection(IManagedEndpoint endpoint, bool isOutgoing, IPEndPoint remote, string? expectedNode) : ITransportConnection
{
    private DateTimeOffset _peerValidUntil = DateTimeOffset.MaxValue;
    private volatile bool _wasConnected;

    public long Id { get; } = ConnectionNumber.Next();

    public bool IsOutgoing => isOutgoing;

    public IPEndPoint RemoteEndPoint { get; protected set; } = remote;

    public TransportIdentity Peer { get; private set; }

    public object? State { get; set; }

    public bool IsOpen => _wasConnected && !IsEnding;

    public bool CanSendEarly => false;

    public DateTimeOffset ValidUntil => _peerValidUntil < Credentials.ValidUntil ? _peerValidUntil : Credentials.ValidUntil;

    public abstract HandshakeKind Handshake { get; }

    public abstract bool HasCurrentCredentials { get; }

    public abstract int MaxDatagramSize { get; }

    public virtual TimeSpan Unacknowledged => TimeSpan.Zero;

    internal abstract SystemCredentials Credentials { get; }

    protected QuicEndpointOptions Options { get; } = endpoint.Options;

    protected ITransportHandler Handler { get; } = endpoint.Handler;

    protected DatagramQueue ProbeQueue { get; } = new(endpoint.Options.DatagramQueueMax);

    protected DatagramQueue DataQueue { get; } = new(endpoint.Options.DatagramQueueMax);

    /// <summary>The verdict on the peer's certificate. Any thread may write it during the TLS handshake.</summary>
    protected PeerVerification Verification { get; private set; } = new(PeerRefusal.NoCertificate, null, "no certificate was presented");

    /// <summary>Whether the handshake has succeeded. Stays set after the end.</summary>
    protected bool WasConnected => _wasConnected;

    public abstract ITransportStream OpenStream(int priority, bool early = false);

    public abstract void Wake();

    public abstract ConnectionStatistics GetStatistics();

    public virtual Task ConfirmAsync() => Task.CompletedTask;

    public bool TrySendDatagram(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, DatagramClass datagramClass)
    {
        var length = head.Length + body.Length;
        if (length == 0 || length > MaxDatagramSize)
        {
            return false;
        }

        (datagramClass == DatagramClass.Probe ? ProbeQueue : DataQueue).Enqueue(head, body);
        PostDatagrams();
        return true;
    }

    /// <summary>Verifies the peer's certificate during the TLS handshake.</summary>
    /// <returns>Always true: a refusal is sent after the handshake, with its reason. Until then the peer is ignored.</returns>
    internal bool VerifyCertificate(X509Certificate2? certificate, X509Chain? chain)
    {
        if (certificate != null)
        {
            _peerValidUntil = certificate.NotAfter.ToUniversalTime();
        }

        Verification = ChainVerifier.Verify(certificate, chain, DateTimeOffset.UtcNow, peerIsClient: !IsOutgoing, endpoint.Identity, expectedNode, Credentials.Revoked);
        return true;
    }

    /// <summary>Notifies the handler that a batch of work has ended.</summary>
    internal void EndBatch()
    {
        if (IsOpen)
        {
            InvokeHandler(static (handler, connection) => handler.BatchEnded(connection));
        }
    }

    internal void InvokeHandler(Action<ITransportHandler, ManagedConnection> call)
    {
        try
        {
            call(Handler, this);
        }
        catch (Exception e)
        {
            HandlerFailed(e);
        }
    }

    /// <summary>Opens the connection, after each side has accepted the other.</summary>
    protected void ReportConnected()
    {
        Peer = Verification.Peer!.Value;
        EndAdmission();
        endpoint.Counters.HandshakeCompleted(Handshake);
        endpoint.LogConnected(this);
        _wasConnected = true;
        if (!IsEnding)
        {
            InvokeHandler(static (handler, connection) => handler.Connected(connection));
        }
    }

    /// <summary>Makes the endpoint's thread send the queued datagrams. Any thread.</summary>
    protected abstract void PostDatagrams();

    /// <summary>Releases the place of an incoming handshake, if the connection still has one.</summary>
    protected abstract void EndAdmission();
}
