using Chirps.Quic.SystemQuic;

namespace Chirps.Quic;

/// <content>How connections end. The first reason wins.</content>
internal abstract partial class ManagedConnection
{
    /// <summary>QUIC carries TLS alerts as 0x100 plus the alert (RFC 9001 section 4.8).</summary>
    protected const ulong CryptoErrorBase = 0x100;

    protected const ulong NoApplicationProtocol = CryptoErrorBase + 120; // RFC 8446 section 6.2
    protected const string Silent = "nothing was heard from the peer";

    /// <summary>How long a close waits for the peer to read the last message. Closing earlier would discard what is still in flight.</summary>
    protected const int CloseFrameMilliseconds = 500;

    private int _closeRequested; // 1 once a close was requested; the endpoint's thread then ends the connection

    /// <summary>Whether the connection is closed, or about to be. Any thread.</summary>
    internal bool IsEnding => Volatile.Read(ref _closeRequested) != 0;

    /// <summary>Whether the endpoint's thread has ended the connection.</summary>
    internal bool HasEnded { get; private protected set; }

    public void Close(ulong code, string reason)
    {
        ArgumentNullException.ThrowIfNull(reason);
        RequestClose(new CloseRequest(code & QuicConnection.CodeMax, reason, IsTransport: false));
    }

    /// <summary>Ends the connection because its endpoint stops.</summary>
    internal void ShutDown() => EndAndTell(CloseKind.EndpointClosed, ControlFrameKind.Closed, 0, "endpoint closed");

    /// <summary>Handles an exception from the handler, which ends only its connection.</summary>
    internal void HandlerFailed(Exception exception)
    {
        const ulong InternalError = 1; // RFC 9000 section 20.1
        endpoint.LogHandlerFailed(this, exception);
        RequestClose(new CloseRequest(InternalError, $"handler failed: {exception.GetType().Name}", IsTransport: true));
    }

    protected CloseInfo Info(CloseKind kind, ulong code, string reason) => new(kind, code, reason, PeerRefusal.None, Verification.Peer);

    /// <summary>Ends the connection, and gives the handler and the peer the same code and reason.</summary>
    protected void EndAndTell(CloseKind kind, ControlFrameKind frame, ulong code, string reason) => End(Info(kind, code, reason), new ControlFrame(frame, code, reason));

    protected void EndLocally(CloseRequest request) => EndAndTell(CloseKind.Local, request.IsTransport ? ControlFrameKind.Failed : ControlFrameKind.Closed, request.Code, request.Reason);

    /// <summary>Ends the connection after the peer's last message.</summary>
    protected void EndByPeer(ControlFrame frame) => End(
        frame.Kind switch
        {
            ControlFrameKind.Closed => Info(CloseKind.Peer, frame.Code, frame.Text),
            ControlFrameKind.Idle => Info(CloseKind.IdleTimeout, frame.Code, frame.Text),
            ControlFrameKind.Refused => RefusalInfo(CloseKind.PeerRefusedUs, frame),
            _ => Info(CloseKind.Transport, frame.Code, frame.Text),
        },
        null);

    /// <summary>Returns the message that tells the peer why its certificate is refused.</summary>
    protected ControlFrame Refusal() => new(ControlFrameKind.Refused, (ulong)Verification.Refusal, $"{Verification.Refusal}: {Verification.Detail}");

    protected void RefusePeer()
    {
        var frame = Refusal();
        End(RefusalInfo(CloseKind.PeerRefused, frame), frame);
    }

    /// <summary>Ends the connection: counts that, reports it to the handler once, and releases the resources.</summary>
    /// <param name="info">How the connection ended.</param>
    /// <param name="closeFrame">The last message to the peer, if it can be sent; null for none.</param>
    protected void End(CloseInfo info, ControlFrame? closeFrame)
    {
        if (HasEnded)
        {
            return;
        }

        HasEnded = true;
        Volatile.Write(ref _closeRequested, 1);
        EndAdmission();
        endpoint.Counters.Ended(info, WasConnected);
        endpoint.LogEnd(this, info);
        EndStreams();

        // The handler knows no incoming connection that never connected. It is told of refusals all the same, because an operator may have to act.
        if (IsOutgoing || WasConnected || info.Refusal != PeerRefusal.None)
        {
            InvokeHandler((handler, connection) => handler.Closed(connection, info));
        }

        Leave(closeFrame);
    }

    /// <summary>Makes the endpoint's thread call <see cref="EndLocally"/>. Called at most once, on any thread.</summary>
    protected abstract void PostClose(CloseRequest request);

    /// <summary>Closes all streams, and ends every wait for their data.</summary>
    protected abstract void EndStreams();

    /// <summary>Starts to send the last message if there is one, and releases the resources after it.</summary>
    protected abstract void Leave(ControlFrame? closeFrame);

    private CloseInfo RefusalInfo(CloseKind kind, ControlFrame frame)
    {
        // A newer peer may have more reasons.
        var reason = frame.Code < (ulong)Enum.GetValues<PeerRefusal>().Length ? (PeerRefusal)frame.Code : PeerRefusal.UntrustedAuthority;
        return Info(kind, CryptoErrorBase + PeerVerifier.AlertFor(reason), frame.Text) with { Refusal = reason };
    }

    private void RequestClose(CloseRequest request)
    {
        if (Interlocked.Exchange(ref _closeRequested, 1) == 0)
        {
            PostClose(request);
        }
    }
}
