using System.Diagnostics;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Links;

/// <summary>
/// Moves a node whose UDP has become blocked to TCP before the others declare it dead. They cannot tell it from a paused one, and must not all dial it. But the node itself can tell,
/// because it hears no member. It first dials a few, and all others once one of these has answered over TCP. Thread-safe.
/// </summary>
/// <param name="links">All links, at the time of each enumeration.</param>
/// <param name="period">The time between two probes.</param>
/// <param name="dialer">Opens the connections.</param>
/// <param name="events">Knows the members.</param>
/// <param name="logger">The log.</param>
internal sealed partial class BlockedUdpWatch(IEnumerable<PeerLink> links, TimeSpan period, Dialer dialer, IPeerEvents events, ILogger logger)
{
    /// <summary>One silent member has probably failed itself.</summary>
    private const int SilentMin = 2;
    private const int FirstDials = 3;
    private const int TrialsMax = 3 * FirstDials;
    private const int RoundTrips = 4;

    /// <summary>One thread runs all handshakes over TCP. While it does, this node answers no probe on the connections that it already has.</summary>
    private const int HandshakesMax = 4;

    private readonly Lock _gate = new();
    private readonly HashSet<PeerLink> _dialed = [];
    private volatile bool _hasHeard;
    private bool _hasTcpAnswered;
    private TimeSpan _checkedAt;
    private TimeSpan _silence;

    private bool IsTrialDue => _dialed.Count < TrialsMax && _silence > period * Math.Max(events.Slowdown, _dialed.Count);

    /// <summary>Called for each membership datagram.</summary>
    public void Heard(ITransportConnection connection)
    {
        if (connection.Handshake != HandshakeKind.Tcp)
        {
            _hasHeard = true;
        }
    }

    /// <summary>Called for each new connection.</summary>
    public void Connected(PeerLink link, ITransportConnection connection)
    {
        Heard(connection);
        lock (_gate)
        {
            // Not left to the next check: a node that hears no member probes rarely.
            if (!_hasHeard && _dialed.Contains(link))
            {
                _hasTcpAnswered = true;
                DialNext();
            }
        }
    }

    /// <summary>Called whenever a probe or its answer is sent.</summary>
    public void Check(TimeSpan now)
    {
        lock (_gate)
        {
            if (_hasHeard)
            {
                (_hasHeard, _hasTcpAnswered, _checkedAt, _silence) = (false, false, now, TimeSpan.Zero);
                _dialed.Clear();
            }

            if (now - _checkedAt < period / 8)
            {
                return;
            }

            // A pause of this process counts little, because answers may still wait to be read.
            _silence += TimeSpan.FromTicks(Math.Min((now - _checkedAt).Ticks, period.Ticks / 2));
            _checkedAt = now;
            if (_hasTcpAnswered)
            {
                DialNext();
            }
            else if (IsTrialDue && Undialed().Where(IsSilent).Take(FirstDials).ToArray() is { Length: >= SilentMin } silent)
            {
                LogSilent(logger);
                Dial(silent);
            }
        }
    }

    private void DialNext() => Dial([.. Undialed().Take(HandshakesMax - dialer.Handshakes)]);

    private void Dial(PeerLink[] next)
    {
        _dialed.UnionWith(next);
        Array.ForEach(next, dialer.RedialOverBoth);
    }

    /// <summary>Returns the members that are still connected over QUIC. A young connection must wait, because both sides would keep it and close the one over TCP.</summary>
    private IEnumerable<PeerLink> Undialed() => links.Except(_dialed).Where(link
        => link.Session is { IsConfirmed: true, Connection: { IsOpen: true, Handshake: not HandshakeKind.Tcp } } session
            && Stopwatch.GetElapsedTime(session.ConfirmedAt) > ConnectionTieBreak.SimultaneousWithin
            && events.IsPresent(link.Peer, session.Generation));

    private bool IsSilent(PeerLink link)
        => link.Connection is { } connection && connection.Unacknowledged > period / 2 && connection.Unacknowledged > connection.GetStatistics().SmoothedRtt * RoundTrips;

    [LoggerMessage(2116, LogLevel.Information, "No member answers over UDP, so this node also tries TCP")]
    private static partial void LogSilent(ILogger logger);
}
