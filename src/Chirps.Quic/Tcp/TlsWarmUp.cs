using System.Net.Security;
using System.Security.Authentication;
using Chirps.Quic.SystemQuic;

namespace Chirps.Quic.Tcp;

/// <summary>Runs one TLS handshake in memory, so that the first one over TCP finds the TLS code loaded.</summary>
/// <remarks>The first one loads the system's TLS library and its authorities. That takes most of the time in which a node that has lost UDP must refute its suspicion.</remarks>
internal static class TlsWarmUp
{
    private static int _started;

    /// <summary>Starts the warm-up on a separate thread, once for each process.</summary>
    public static void Start(Lazy<SystemCredentials> credentials, SslProtocols protocols)
    {
        if (Interlocked.Exchange(ref _started, 1) == 0)
        {
            new Thread(() => TryRun(credentials, protocols)) { IsBackground = true, Name = "chirps-tls-warm-up" }.UnsafeStart();
        }
    }

    /// <summary>Lets this node shake hands with itself.</summary>
    /// <returns>Whether both sides have completed the handshake.</returns>
    internal static bool TryRun(Lazy<SystemCredentials> credentials, SslProtocols protocols)
    {
        try
        {
            var own = credentials.Value;
            RemoteCertificateValidationCallback isOwn = (_, certificate, _, _) => own.Context.TargetCertificate.Equals(certificate);
            var (dialing, accepting) = (new TlsPipe(), new TlsPipe());
            using var client = new SslStream(dialing);
            using var server = new SslStream(accepting);
            var both = Task.WhenAll(
                client.AuthenticateAsClientAsync(TlsSides.Client(own, protocols, host: "", isOwn)),
                server.AuthenticateAsServerAsync(TlsSides.Server(own, protocols, isOwn)));
            while (!dialing.Outgoing.IsEmpty || !accepting.Outgoing.IsEmpty)
            {
                Deliver(dialing, accepting);
                Deliver(accepting, dialing);
            }

            dialing.End();
            accepting.End();
            both.GetAwaiter().GetResult();
            return true;
        }
        catch (Exception)
        {
            // QUIC works without this. A real handshake over TCP meets the same problem, and reports it.
            return false;
        }
    }

    private static void Deliver(TlsPipe from, TlsPipe to)
    {
        if (from.Outgoing.Length is > 0 and var bytes)
        {
            from.Outgoing.CopyTo(to.Room(bytes));
            from.Sent(bytes);
            to.Received(bytes);
        }
    }
}
