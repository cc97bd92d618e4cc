using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Chirps.Quic.SystemQuic;

namespace Chirps.Quic.Tcp;

/// <content>The handshake, from the dial to <see cref="ITransportHandler.Connected"/>.</content>
internal sealed partial class TcpConnection
{
    /// <summary>Minimum time that QUIC gets to answer after TCP has answered.</summary>
    private static readonly TimeSpan _grace = TimeSpan.FromMilliseconds(20);

    private readonly TlsPipe _pipe = new();
    private readonly long _startedAt = Environment.TickCount64;
    private Socket? _socket;
    private SslStream? _tls;
    private bool _isUnknown; // an incoming connection has not sent anything yet
    private bool _connecting;
    private bool _secured; // TLS is established, so a close can transmit its reason

    /// <summary>Whether the connection is still needed. Called on the endpoint's thread after the peer has answered a preamble, before the costly TLS handshake.</summary>
    internal Func<bool>? IsNeeded { get; init; }

    /// <summary>Releases the place of an incoming handshake when it ends.</summary>
    internal Action? Admitted { get; set; }

    /// <summary>Starts to connect.</summary>
    internal void Dial()
    {
        if (HasEnded)
        {
            return;
        }

        try
        {
            var bind = Options.Bind.Address;
            _socket = new Socket(RemoteEndPoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { Blocking = false, NoDelay = true };
            if (!bind.Equals(IPAddress.Any) && !bind.Equals(IPAddress.IPv6Any))
            {
                _socket.Bind(new IPEndPoint(bind, 0));
            }

            _connecting = true;
            _endpoint.Loop.Watch(_socket, this);
            _socket.Connect(RemoteEndPoint);
            BecameWritable(); // connected at once, which may happen within one machine
        }
        catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress or SocketError.IOPending)
        {
            // The loop reports the result.
        }
        catch (SocketException e)
        {
            EndBy(e);
        }
    }

    /// <summary>Starts the handshake on an accepted socket.</summary>
    /// <param name="preamble">Its first bytes, if they were read already.</param>
    internal void Accept(byte[]? preamble)
    {
        _isUnknown = preamble == null;
        _endpoint.Loop.Watch(_socket!, this);
        _ = SecureAsync(preamble);
    }

    /// <summary>Ends this object without closing its socket, and returns the socket. On the endpoint's thread.</summary>
    internal Socket Release()
    {
        var socket = _socket!;
        _endpoint.Loop.Forget(socket);
        _socket = null;
        HasEnded = true;
        EndAdmission();
        Dispose();
        return socket;
    }

    /// <summary>Reads the first byte without removing it. If it belongs to another protocol, the connection goes to the server that shares the port.</summary>
    /// <returns>Whether the connection was passed on.</returns>
    private bool TryHandOver()
    {
        Span<byte> first = stackalloc byte[1];
        if (_socket!.Receive(first, SocketFlags.Peek, out _) != first.Length)
        {
            return false; // nothing yet, or the peer has closed: the read that follows finds out
        }

        _isUnknown = false;
        if (first[0] == TcpPreamble.First[0] || _endpoint.HandlerOf(first[0]) is not { } take)
        {
            return false;
        }

        var socket = Release();
        socket.Blocking = true; // the mode of a socket from an ordinary listener
        take(socket);
        return true;
    }

    /// <summary>Runs the TLS handshake, then reads until the connection ends. Each step runs on the endpoint's thread, when its bytes have arrived.</summary>
    private async Task SecureAsync(byte[]? preamble = null)
    {
        try
        {
            if (!await ExchangePreambleAsync(preamble).ConfigureAwait(false))
            {
                return;
            }

            _tls = new SslStream(_pipe);
            var shaking = ShakeHandsAsync(_tls);
            Send();
            await shaking.ConfigureAwait(false);
            await _endpoint.Loop.ReturnAsync();
            if (HasEnded)
            {
                return;
            }

            _secured = true;
            if (IsOutgoing)
            {
                SendHello();
            }

            await ReadAllAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (IsExpected(e))
        {
            await _endpoint.Loop.ReturnAsync();
            EndBy(e);
        }
    }

    /// <summary>Exchanges the first bytes, which shows whether the peer is there.</summary>
    /// <returns>Whether to continue. Returns on the endpoint's thread.</returns>
    /// <remarks>A busy peer answers late on both ports. So QUIC gets as much time again as this answer took; if it is still silent, the network drops its packets.</remarks>
    private async Task<bool> ExchangePreambleAsync(byte[]? preamble)
    {
        var since = Stopwatch.GetTimestamp();
        if (IsOutgoing)
        {
            _pipe.Write(_endpoint.Preamble);
            Send();
        }

        var word = preamble ?? new byte[TcpPreamble.First.Length];
        if (preamble == null)
        {
            await _pipe.ReadExactlyAsync(word).ConfigureAwait(false);
            await _endpoint.Loop.ReturnAsync();
        }

        if (IsOutgoing ? !_endpoint.Preamble.SequenceEqual(word) : !TcpPreamble.First.SequenceEqual(word) && !TcpPreamble.Second.SequenceEqual(word))
        {
            EndBy(new IOException("the peer does not use the protocol of a mesh"));
        }
        else if (!IsOutgoing && _endpoint.TryHandOver(this, word))
        {
            return false;
        }
        else if (!IsOutgoing)
        {
            _pipe.Write(word);
            Send();
        }
        else if (IsNeeded != null)
        {
            var took = Stopwatch.GetElapsedTime(since);
            await _endpoint.Loop.DelayAsync(took > _grace ? took : _grace).ConfigureAwait(false);
            if (!HasEnded && !IsNeeded())
            {
                End(Info(CloseKind.Local, 0, "QUIC has answered"), null);
            }
        }

        return !HasEnded;
    }

    private Task ShakeHandsAsync(SslStream tls)
    {
        RemoteCertificateValidationCallback verify = (_, certificate, chain, _) => VerifyCertificate(certificate as X509Certificate2, chain);
        return IsOutgoing
            ? tls.AuthenticateAsClientAsync(TlsSides.Client(Credentials, Options.TcpTls, RemoteEndPoint.Address.ToString(), verify, Options.PresentCertificate))
            : tls.AuthenticateAsServerAsync(TlsSides.Server(Credentials, Options.TcpTls, verify));
    }

    /// <summary>Sends the hello, or the reason of a refusal.</summary>
    private void SendHello()
    {
        if (Verification.Refusal == PeerRefusal.None)
        {
            QueueControlFrame(TcpFrameKind.Hello, TcpHello.Of(Options, _endpoint.LocalEndPoint.Port).Encode());
            Send();
        }
        else
        {
            RefusePeer();
        }
    }

    /// <summary>Handles the peer's first frame. If each side refuses the other, the dialing side's verdict counts, as in TLS, where it comes first.</summary>
    private void TakeHello(ReadOnlySpan<byte> content)
    {
        if (Verification.Refusal != PeerRefusal.None)
        {
            RefusePeer();
            return;
        }

        if (!TcpHello.TryRead(content, out var hello) || hello.Protocol != Options.Alpn)
        {
            EndAndTell(CloseKind.Transport, ControlFrameKind.Failed, NoApplicationProtocol, "no common application protocol");
            return;
        }

        if (!IsOutgoing)
        {
            SendHello();
            RemoteEndPoint = new IPEndPoint(RemoteEndPoint.Address, hello.Port);
        }

        _peerStreamWindow = hello.StreamWindow;
        _sendMax = hello.ConnectionWindow;
        _openMax = hello.Streams;
        _idle = TimeSpan.FromMilliseconds(Math.Min(_idle.TotalMilliseconds, hello.IdleMilliseconds));
        _granted = Options.ConnectionWindowBytes;
        _peerOpenMax = Options.StreamsPerPeerMax;
        _lastReceivedAt = _lastSentAt = Environment.TickCount64;
        QueueControlFrame(TcpFrameKind.Provider, (ulong)Options.UdpProvider); // only now: a peer that is not connected accepts no other frame than the hello
        ReportConnected();
        Signal(); // sends what was written before
    }

    protected override void EndAdmission()
    {
        Admitted?.Invoke();
        Admitted = null;
    }
}
