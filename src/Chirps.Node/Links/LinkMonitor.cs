using System.Diagnostics;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Links;

/// <summary>
/// Replaces open connections that no longer serve: those that have stalled, whose certificates are outdated, or whose node was revoked. Also checks the addresses and
/// clocks of the peers. Used by the node's ticker only.
/// </summary>
internal sealed partial class LinkMonitor(Dialer dialer, MeshOptions options, IPeerEvents events, MeshMetrics metrics, TimeProvider wallClock, ILogger logger)
{
    /// <summary>Close code of a connection whose certificate has expired and was not renewed in time.</summary>
    private const ulong CloseExpired = 5;

    /// <summary>Close code of a connection whose certificate may be revoked.</summary>
    private const ulong CloseRevoked = 6;

    /// <summary>The reason for that. Only the next handshake shows whether the peer is refused.</summary>
    public const string Recheck = "the certificate must be checked again after a revocation or a change of the authority";

    /// <summary>How often an address is checked for one connection, whatever the results are.</summary>
    private const int AddressChecksMax = 4;

    /// <summary>The smallest clock difference that is reported. Smaller ones are harmless, because certificates are backdated by some minutes.</summary>
    private static readonly TimeSpan _clockGap = TimeSpan.FromMinutes(1);

    /// <summary>Checks one link.</summary>
    /// <param name="link">The link.</param>
    /// <param name="isRevoked">Tells whether certificates of a node were revoked.</param>
    public void Check(PeerLink link, Func<MemberId, bool> isRevoked)
    {
        if (link.Session is not { IsConfirmed: true, Connection.IsOpen: true } session)
        {
            return;
        }

        CheckStall(link, session);
        if (!session.Connection.HasCurrentCredentials && isRevoked(link.Peer))
        {
            // The handshake was checked before the revocation, and may have completed after it. A node with a newer certificate reconnects.
            session.Connection.Close(CloseRevoked, Recheck);
            return;
        }

        CheckAddress(link, session);
        CheckClock(link, session);
        Renew(link, session);
    }

    /// <summary>
    /// Dials a peer whose connection has stalled. The old connection keeps retransmitting until the new one has replaced it, so nothing is lost
    /// if the peer does not answer at all.
    /// </summary>
    private void CheckStall(PeerLink link, PeerSession session)
    {
        // How long sent data has gone unacknowledged, see AckWatch.
        var silence = session.Connection.Unacknowledged;
        var roundTrip = silence == TimeSpan.Zero ? TimeSpan.Zero : session.Connection.GetStatistics().SmoothedRtt; // too costly to read for each idle link

        // In an overloaded mesh, most connections look stalled, and dialing them all would keep it overloaded.
        // And all nodes find a paused member stalled at once, so those without messages for it wait longer.
        var factor = silence > TimeSpan.Zero && link.Pending == 0 ? events.SizeFactor : 1;
        if (session.Stall.Check(silence / events.Slowdown / factor, roundTrip) && session != link.KeptSession)
        {
            RedialStalled(link, session, silence);
        }
        else if (link.TakeDelivered() || (silence == TimeSpan.Zero && Stopwatch.GetElapsedTime(session.ConfirmedAt) > options.Backends.Quic.ReconnectMax))
        {
            // A link without messages counts as working once its connection has lasted this long.
            lock (link.Backoff)
            {
                link.Backoff.Delivered();
            }
        }
    }

    private void RedialStalled(PeerLink link, PeerSession session, TimeSpan silence)
    {
        lock (link.Backoff)
        {
            if (!link.Backoff.IsOver(MeshLoop.Now()) || !events.TryGetAddress(link.Peer, out var address) || dialer.IsDialing(address))
            {
                return;
            }
        }

        if (!session.IsStallLogged)
        {
            session.IsStallLogged = true;
            metrics.ConnectionStalled();
            LogStalled(link.Peer.ToString(), silence.TotalSeconds);
        }

        dialer.Redial(link);
        dialer.Delay(link);
    }

    /// <summary>
    /// Checks the address that a peer announces by dialing it, once for each of its processes, if the peer connected from another one.
    /// If it is wrong, the peer is unreachable once this connection is lost.
    /// </summary>
    private void CheckAddress(PeerLink link, PeerSession session)
    {
        if (session.Connection.IsOutgoing || !events.TryGetAddress(link.Peer, out var address) || session.RemoteAddress == address)
        {
            return;
        }

        if (link.ReachedAt is { } reached && reached.Generation == session.Generation && reached.Address == address)
        {
            return;
        }

        if (session.AddressChecks == 0)
        {
            link.UnansweredDials = 0;
        }

        // A single unanswered dial proves little, so dials are repeated. The backoff sets the pace.
        var isDue = session.AddressChecks < AddressChecksMax && link.UnansweredDials < Dialer.UnansweredMax;
        if (isDue && dialer.TryBeginCheck(link, address))
        {
            session.AddressChecks++;
        }
    }

    private void CheckClock(PeerLink link, PeerSession session)
    {
        if (session.ClockAhead.Duration() >= _clockGap && !link.IsClockSkewLogged)
        {
            link.IsClockSkewLogged = true;
            LogClock(link.Peer.ToString(), session.ClockAhead.Duration().TotalMinutes, session.ClockAhead > TimeSpan.Zero ? "ahead of" : "behind");
        }
    }

    /// <summary>Replaces a connection whose certificates are outdated. The side that dialed dials again.</summary>
    private void Renew(PeerLink link, PeerSession session)
    {
        var connection = session.Connection;
        var step = session.Renewal.Next(wallClock.GetUtcNow(), connection.ValidUntil, connection.HasCurrentCredentials, options.Tls.RenewWithin, Random.Shared.NextDouble());
        if (step == RenewalStep.Close)
        {
            connection.Close(CloseExpired, "a certificate of the connection has expired");
        }
        else if (step == RenewalStep.Renew && !connection.IsOutgoing && session.TryAskToRenew())
        {
            // The peer dials. If it has not by the next step, the request was lost and this node dials.
        }
        else if (step == RenewalStep.Renew || session.TakeRenewWanted())
        {
            LogRenewing(link.Peer.ToString());
            dialer.Redial(link);
        }
    }

    [LoggerMessage(2106, LogLevel.Information, "Dialing {Peer} again: the certificates of its connection are outdated")]
    private partial void LogRenewing(string peer);

    [LoggerMessage(2108, LogLevel.Information, "Dialing {Peer} again: data on its connection has been unacknowledged for {Seconds:F1} s")]
    private partial void LogStalled(string peer, double seconds);

    [LoggerMessage(2112, LogLevel.Warning, "The clock of {Peer} is {Minutes:F0} minutes {Direction} this machine's. Certificates may be refused, and stored messages may expire too early or too late")]
    private partial void LogClock(string peer, double minutes, string direction);
}
