using System.Net.Quic;
using System.Net.Sockets;
using System.Security.Authentication;
using NetStream = System.Net.Quic.QuicStream;

namespace Chirps.Quic.SystemQuic;

/// <content>How connections end. On the loop.</content>
internal sealed partial class SystemConnection
{
    private const ulong ConnectionRefused = 2; // RFC 9000 section 20.1

    /// <summary>After the end: completes when the library has released the connection.</summary>
    internal Task Released { get; private set; } = Task.CompletedTask;

    protected override void PostClose(CloseRequest request) => Post(() => EndLocally(request));

    protected override void Leave(ControlFrame? closeFrame)
    {
        _lifetime.Cancel();
        Released = LeaveAsync(closeFrame, (long)(closeFrame?.Code ?? 0));
    }

    /// <summary>Ends the connection after an exception from the library.</summary>
    private void EndBy(Exception exception) => End(
        exception switch
        {
            QuicException { QuicError: QuicError.ConnectionAborted } e => Info(CloseKind.Peer, (ulong)(e.ApplicationErrorCode ?? 0), string.Empty),
            QuicException { QuicError: QuicError.ConnectionIdle } when WasConnected => Info(CloseKind.IdleTimeout, 0, Silent),
            QuicException { QuicError: QuicError.ConnectionIdle or QuicError.ConnectionTimeout } or SocketException
                => Info(CloseKind.HandshakeTimeout, 0, exception.Message),
            QuicException { QuicError: QuicError.ConnectionRefused } => Info(CloseKind.Transport, ConnectionRefused, exception.Message),
            QuicException e => Info(CloseKind.Transport, (ulong)(e.TransportErrorCode ?? 0), e.Message),
            AuthenticationException when !WasConnected => Info(CloseKind.Transport, NoApplicationProtocol, exception.Message),
            _ => Info(CloseKind.Transport, 0, exception.Message),
        },
        null);

    /// <summary>Sends the last message, then releases the library's objects.</summary>
    private async Task LeaveAsync(ControlFrame? closeFrame, long code)
    {
        if (_net is { } net)
        {
            if (closeFrame is { } words && _control is { } control)
            {
                await SendControlAsync(control, words).ConfigureAwait(true);
            }

            try
            {
                await net.CloseAsync(code).ConfigureAwait(true);
            }
            catch (Exception e) when (IsExpected(e))
            {
                // The peer has already closed the connection.
            }

            await net.DisposeAsync().ConfigureAwait(true);
            await DisposeStreamsAsync().ConfigureAwait(true);
        }

        _endpoint.Forget(this);
    }

    /// <summary>Sends the last message and waits until the peer has read it, which it shows by closing the connection.</summary>
    private static async Task SendControlAsync(NetStream control, ControlFrame words)
    {
        using var timeout = new CancellationTokenSource(CloseFrameMilliseconds);
        try
        {
            await control.WriteAsync(words.Encode(), completeWrites: true, timeout.Token).ConfigureAwait(true);
            await control.ReadsClosed.WaitAsync(timeout.Token).ConfigureAwait(true);
        }
        catch (Exception e) when (IsExpected(e) || e is InvalidOperationException)
        {
            // The peer has already closed the connection, or does not read the message; this side closes it anyway.
        }
    }
}
