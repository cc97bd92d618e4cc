using System.Net.Sockets;
using System.Security.Authentication;
using Chirps.Quic.SystemQuic;

namespace Chirps.Quic.Tcp;

/// <content>How connections end. On the endpoint's thread.</content>
internal sealed partial class TcpConnection
{
    private TimeSpan _idle;
    private bool _gone;
    private long _closeDeadline;

    /// <summary>Checks the timeouts. Called a few times within each of them.</summary>
    internal void Tick()
    {
        var now = Environment.TickCount64;
        if (HasEnded)
        {
            if (now >= _closeDeadline)
            {
                Dispose();
            }

            return;
        }

        if (!WasConnected)
        {
            if (now - _startedAt >= Options.HandshakeTimeout.TotalMilliseconds)
            {
                End(Info(CloseKind.HandshakeTimeout, 0, "the handshake took too long"), null);
            }

            return;
        }

        if (now - _lastReceivedAt >= _idle.TotalMilliseconds)
        {
            // With a message: the peer's timeout expires a moment later, and it would otherwise only see a broken connection.
            EndAndTell(CloseKind.IdleTimeout, ControlFrameKind.Idle, 0, Silent);
        }
        else if (Options.KeepAlive > TimeSpan.Zero && now - Math.Max(_lastReceivedAt, _lastSentAt) >= Options.KeepAlive.TotalMilliseconds)
        {
            Ping();
            Send();
        }
    }

    /// <summary>Ends the connection after an error of the socket or of TLS.</summary>
    private void EndBy(Exception exception) => End(
        exception switch
        {
            SocketException { SocketErrorCode: not SocketError.ConnectionReset } when _connecting => Info(CloseKind.HandshakeTimeout, 0, exception.Message),
            AuthenticationException => Info(CloseKind.Transport, CryptoErrorBase, exception.GetBaseException().Message),
            _ => Info(CloseKind.Transport, 0, exception.Message),
        },
        null);

    /// <summary>Handles the peer's last message.</summary>
    private void TakeClose(ReadOnlySpan<byte> content)
    {
        if (ControlFrame.TryRead(content, out var frame))
        {
            EndByPeer(frame);
        }
        else
        {
            End(Info(CloseKind.Transport, 0, "the peer ended the connection"), null);
        }
    }

    protected override void EndStreams()
    {
        Volatile.Write(ref _unansweredSince, 0);
        CloseAllStreams();
        EndConfirmations();
        _endpoint.Windows.Return(_windowsGrown);
    }

    protected override void Leave(ControlFrame? closeFrame)
    {
        if (closeFrame is not { } frame || !_secured)
        {
            Dispose();
            return;
        }

        _closeDeadline = Environment.TickCount64 + CloseFrameMilliseconds;
        QueueControlFrame(TcpFrameKind.Close, frame.Encode());
        Send();
    }

    /// <summary>Ends sending after the last message. The peer closes its side when it has read it.</summary>
    private void EndSending()
    {
        try
        {
            _socket!.Shutdown(SocketShutdown.Send);
        }
        catch (SocketException)
        {
            Dispose();
        }
    }

    /// <summary>Closes the socket without a message to the peer.</summary>
    public void Dispose()
    {
        if (_gone)
        {
            return;
        }

        _gone = true;
        if (_socket != null)
        {
            _endpoint.Loop.Forget(_socket);
            _socket.Dispose();
        }

        _pipe.End(); // a pending read gets the end of the stream
        _tls?.Dispose();
        _endpoint.Forget(this);
    }
}
