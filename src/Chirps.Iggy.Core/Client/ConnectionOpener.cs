using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>Opens the stream of a connection and detects the protocol of a server.</summary>
internal static class ConnectionOpener
{
    /// <summary>The response of a classic server to the first bytes of a VSR ping: invalid command.</summary>
    private static readonly byte[] _classicRefusal = [(byte)IggyStatus.InvalidCommand, 0, 0, 0, 0, 0, 0, 0];

    /// <summary>Connects without Nagle's algorithm and negotiates TLS if configured.</summary>
    /// <exception cref="IOException">The server cannot be reached.</exception>
    /// <exception cref="AuthenticationException">TLS failed.</exception>
    public static async Task<Stream> OpenAsync(IggyClientOptions options, CancellationToken cancellationToken)
        => (await OpenWithSourceAsync(options, cancellationToken).ConfigureAwait(false)).Stream;

    /// <inheritdoc cref="OpenAsync"/>
    public static async Task<(Stream Stream, SourceAddress? Source)> OpenWithSourceAsync(IggyClientOptions options, CancellationToken cancellationToken)
    {
        if (options.ConnectInProcess is { } connect)
        {
            return (connect() ?? throw new IOException($"{options} cannot be reached: the server of this process does not run"), null);
        }

        var socket = options.LocalAddress is { } local
            ? new Socket(local.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }
            : new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            if (options.LocalAddress is { } from)
            {
                socket.Bind(new IPEndPoint(from, 0));
            }

            await socket.ConnectAsync(options.Host, options.Port, cancellationToken).ConfigureAwait(false);
            var plain = new NetworkStream(socket, ownsSocket: true);
            return (options.UseTls ? await SecureAsync(plain, options, cancellationToken).ConfigureAwait(false) : plain, SourceAddress.Of(socket));
        }
        catch (SocketException failure)
        {
            socket.Dispose();
            throw new IOException($"{options} cannot be reached: {failure.Message}", failure);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Detects whether the server speaks VSR. Uses a separate connection, because a classic server reads a VSR ping as a series of small frames.</summary>
    public static async Task<bool> DetectAsync(IggyClientOptions options, CancellationToken cancellationToken)
        => DialectDetection.IsVsr(await PingAsync(options, cancellationToken).ConfigureAwait(false));

    /// <summary>Finds out why a reachable server does not understand this client: TLS is expected or not supported, or the dialect is wrong.</summary>
    /// <returns>The setting to change; <see langword="null"/> if the cause is another one.</returns>
    /// <exception cref="IOException">The server cannot be reached.</exception>
    public static async Task<string?> ExplainAsync(IggyClientOptions options, CancellationToken cancellationToken)
    {
        var plain = options with { UseTls = false };
        var answer = await PingAsync(plain, cancellationToken).ConfigureAwait(false);
        var isVsr = DialectDetection.IsVsr(answer);
        var isIggy = isVsr || answer.AsSpan().StartsWith(_classicRefusal);
        if (options.UseTls)
        {
            return isIggy ? $"{options.Host}:{options.Port} does not use TLS: write {IggyUrl.PlainScheme}:// instead of {IggyUrl.TlsScheme}://" : null;
        }

        if (isIggy)
        {
            return options.Dialect switch
            {
                IggyDialect.Classic when isVsr => $"{options} is Iggy 0.9 or later, and the dialect is set to Classic: set it to Auto or Vsr",
                IggyDialect.Vsr when !isVsr => $"{options} is Iggy 0.8 or earlier, and the dialect is set to Vsr: set it to Auto or Classic",
                _ => null,
            };
        }

        return await UsesTlsAsync(plain, cancellationToken).ConfigureAwait(false)
            ? $"{options.Host}:{options.Port} expects TLS: write {IggyUrl.TlsScheme}:// instead of {IggyUrl.PlainScheme}://"
            : null;
    }

    /// <summary>Sends a VSR ping.</summary>
    /// <returns>The first bytes of the response; all zero if there was none.</returns>
    private static async Task<byte[]> PingAsync(IggyClientOptions options, CancellationToken cancellationToken)
    {
        var stream = await OpenAsync(options, cancellationToken).ConfigureAwait(false);
        await using (stream.ConfigureAwait(false))
        {
            using var ping = new WireBuffer();
            var frames = VsrDialect.Instance.Frames;
            var mark = frames.BeginRequest(ping, IggyCommand.Ping, new WireSession(1));
            frames.EndRequest(ping, mark);
            using var timeout = new CancellationTokenSource(options.DetectionPatience, options.Time);
            using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            var answer = new byte[VsrFrames.HeaderBytes];
            var received = 0;
            try
            {
                await stream.WriteAsync(ping.Memory, either.Token).ConfigureAwait(false);
                do
                {
                    var read = await stream.ReadAsync(answer.AsMemory(received), either.Token).ConfigureAwait(false);
                    // A closed connection counts as a response that is not VSR, so the loop ends as if all bytes had arrived.
                    received = read == 0 ? answer.Length : received + read;
                }
                while (received < answer.Length && !answer.AsSpan(0, Math.Min(received, DialectDetection.BytesNeeded)).ContainsAnyExcept((byte)0));
            }
            catch (Exception failure) when (failure is IOException || (failure is OperationCanceledException && timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested))
            {
                return new byte[VsrFrames.HeaderBytes];
            }

            return answer;
        }
    }

    /// <summary>Whether a server presents a TLS certificate. Sends nothing but the handshake.</summary>
    private static async Task<bool> UsesTlsAsync(IggyClientOptions options, CancellationToken cancellationToken)
    {
        var stream = await OpenAsync(options, cancellationToken).ConfigureAwait(false);
        var isShown = false;
        using var secure = new SslStream(stream, leaveInnerStreamOpen: false);
        using var timeout = new CancellationTokenSource(options.DetectionPatience, options.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            await secure.AuthenticateAsClientAsync(
                new SslClientAuthenticationOptions { TargetHost = options.Host, RemoteCertificateValidationCallback = (_, certificate, _, _) => RecordAndRefuse(certificate is not null) },
                either.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or AuthenticationException or OperationCanceledException)
        {
            // The callback has already recorded the result.
        }

        return isShown;

        bool RecordAndRefuse(bool hasCertificate)
        {
            isShown = hasCertificate;
            return false;
        }
    }

    private static async Task<Stream> SecureAsync(NetworkStream plain, IggyClientOptions options, CancellationToken cancellationToken)
    {
        var secure = new SslStream(plain, leaveInnerStreamOpen: false);
        try
        {
            var settings = options.Tls?.Invoke() ?? new SslClientAuthenticationOptions();
            settings.TargetHost ??= options.Host;
            await secure.AuthenticateAsClientAsync(settings, cancellationToken).WithReasonAsync().ConfigureAwait(false);
            return secure;
        }
        catch
        {
            await secure.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
