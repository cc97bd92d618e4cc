using System.Net.Quic;
using System.Net.Sockets;
using System.Security.Authentication;
using NetConnection = System.Net.Quic.QuicConnection;
using NetStream = System.Net.Quic.QuicStream;

namespace Chirps.Quic.SystemQuic;

/// <content>The handshake, from the dial to <see cref="ITransportHandler.Connected"/>.</content>
internal sealed partial class SystemConnection
{
    private NetStream? _control;
    private bool _handshakePending;

    /// <summary>Starts the handshake of the dialing side. On the loop.</summary>
    internal void Dial()
    {
        if (!HasEnded)
        {
            _ = WatchHandshakeAsync();
            _ = DialAsync();
        }
    }

    /// <summary>Counts an incoming handshake that has begun, and limits its duration. On the loop.</summary>
    internal void AwaitHandshake()
    {
        _handshakePending = true;
        _ = WatchHandshakeAsync();
    }

    /// <summary>Continues when the TLS handshake of an incoming connection is done. On the loop.</summary>
    internal void Accept(NetConnection net)
    {
        _net = net;
        if (HasEnded)
        {
            _ = LeaveAsync(null, 0);
        }
        else
        {
            _ = AcceptAsync();
        }
    }

    private async Task DialAsync()
    {
        try
        {
            _net = await NetConnection.ConnectAsync(_endpoint.ClientOptions(this), _lifetime.Token).ConfigureAwait(true);
            if (HasEnded)
            {
                await LeaveAsync(null, 0).ConfigureAwait(true);
                return;
            }

            // The control stream is the first one that the accepting side opens. Streams of the owners follow once both sides are connected.
            _control = await _net.AcceptInboundStreamAsync().ConfigureAwait(true);
            await ExchangeVerificationsAsync().ConfigureAwait(true);
        }
        catch (Exception e) when (IsExpected(e))
        {
            EndBy(e);
        }
    }

    private async Task AcceptAsync()
    {
        try
        {
            _control = await _net!.OpenOutboundStreamAsync(QuicStreamType.Bidirectional).ConfigureAwait(true);
            await ExchangeVerificationsAsync().ConfigureAwait(true);
        }
        catch (Exception e) when (IsExpected(e))
        {
            EndBy(e);
        }
    }

    /// <summary>Exchanges the verdicts about the certificates. The accepting side begins; the dialing side answers when it has been accepted.</summary>
    private async Task ExchangeVerificationsAsync()
    {
        //   accepting side                  dialing side
        //   sends Accepted              ->  reads it
        //   reads it, and is connected  <-  sends Accepted, and is connected
        if (HasEnded)
        {
            return;
        }

        if (Verification.Refusal != PeerRefusal.None)
        {
            if (!IsOutgoing)
            {
                await RefuseClientAsync().ConfigureAwait(true);
            }
            else
            {
                RefusePeer();
            }

            return;
        }

        if (!IsOutgoing)
        {
            await SendControlAsync(ControlFrameKind.Accepted).ConfigureAwait(true);
        }

        var answer = await ControlFrame.ReadAsync(_control!).ConfigureAwait(true);
        if (HasEnded || !HandleControlFrame(answer))
        {
            return;
        }

        if (IsOutgoing)
        {
            await SendControlAsync(ControlFrameKind.Accepted).ConfigureAwait(true);
        }

        if (!HasEnded)
        {
            ReportConnected();
            OpenWaiting();
            _ = AcceptStreamsAsync();
            await ListenToControlAsync().ConfigureAwait(true);
        }
    }

    /// <summary>Refuses a client. If each side refuses the other, both report the client's refusal, as in TLS, where it comes first.</summary>
    private async Task RefuseClientAsync()
    {
        ControlFrame? answer = null;
        try
        {
            await _control!.WriteAsync(Refusal().Encode()).ConfigureAwait(true);
            answer = await ControlFrame.ReadAsync(_control).ConfigureAwait(true);
        }
        catch (Exception e) when (IsExpected(e))
        {
            // The client has read the refusal and closed the connection.
        }

        if (!HasEnded && (answer?.Kind != ControlFrameKind.Refused || HandleControlFrame(answer)))
        {
            RefusePeer();
        }
    }

    private async Task SendControlAsync(ControlFrameKind kind) => await _control!.WriteAsync(new ControlFrame(kind, 0, string.Empty).Encode()).ConfigureAwait(true);

    private async Task ListenToControlAsync()
    {
        while (!HasEnded && HandleControlFrame(await ControlFrame.ReadAsync(_control!).ConfigureAwait(true)))
        {
        }
    }

    /// <summary>Handles a message from the peer.</summary>
    /// <returns><see langword="false"/> when it is the last one.</returns>
    private bool HandleControlFrame(ControlFrame? frame)
    {
        switch (frame)
        {
            case { Kind: ControlFrameKind.Accepted }:
                return true;
            case { Kind: ControlFrameKind.Refused } when !WasConnected:
            case { Kind: ControlFrameKind.Closed or ControlFrameKind.Failed }:
                EndByPeer(frame.Value);
                return false;
            default:
                return false; // AcceptStreamsAsync reports how the connection ends
        }
    }

    protected override void EndAdmission()
    {
        if (_handshakePending)
        {
            _handshakePending = false;
            _endpoint.Counters.HandshakePending(-1);
        }
    }

    private async Task WatchHandshakeAsync()
    {
        try
        {
            await Task.Delay(Options.HandshakeTimeout, _lifetime.Token).ConfigureAwait(true);
        }
        catch (OperationCanceledException)
        {
            return;
        }

        if (_control != null && Verification.Refusal != PeerRefusal.None)
        {
            RefusePeer(); // it has not left after the refusal
        }
        else if (!WasConnected)
        {
            End(Info(CloseKind.HandshakeTimeout, 0, "the handshake took too long"), null);
        }
    }

    /// <summary>Whether an exception is a regular way for a connection or stream to end.</summary>
    internal static bool IsExpected(Exception exception)
        => exception is QuicException or AuthenticationException or SocketException or OperationCanceledException or ObjectDisposedException or IOException;
}
