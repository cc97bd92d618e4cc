using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Node.Metrics;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Links;

/// <summary>Opens connections: one handshake per address at a time, after failures with backoff. Any thread.</summary>
internal sealed partial class Dialer(MeshOptions options, IPeerEvents events, MeshMetrics metrics, ILogger logger)
{
    /// <summary>How many unanswered dials to a connected member cause a warning.</summary>
    public const int UnansweredMax = 2;

    /// <summary>With so many handshakes in progress, a probe starts no other in a large mesh.</summary>
    private const int ProbeDialsMax = 12;

    /// <summary>The <see cref="ITransportConnection.State"/> of the connections that <see cref="TryEndCheck"/> has closed.</summary>
    public static readonly object CheckedAddress = new();

    /// <summary>An older handshake probably has no peer, and does not hold up others.</summary>
    private static readonly TimeSpan _countedAge = TimeSpan.FromSeconds(2);

    // The handshakes in progress, by the address dialed.
    private readonly ConcurrentDictionary<MemberAddress, Dial> _dials = new();
    private readonly DeadSeeds _deadSeeds = new();
    private ITransportEndpoint? _endpoint;
    private Action<MemberAddress, byte[]> _seedRedial = static (_, _) => { };
    private volatile bool _stopping;

    /// <summary>Which side refused the other, and why, when a certificate last prevented a connection to a seed.</summary>
    public string? SeedRefusal { get; private set; }

    /// <summary>The number of handshakes in progress, without those that probably have no peer.</summary>
    public int Handshakes => _dials.Count(one => one.Value.Age < _countedAge * events.Slowdown);

    /// <param name="endpoint">Opens the connections.</param>
    /// <param name="seedRedial">Contacts a seed whose last dial failed in another way, see <see cref="SeedRedial"/>.</param>
    public void Start(ITransportEndpoint endpoint, Action<MemberAddress, byte[]> seedRedial)
    {
        _seedRedial = seedRedial;
        Volatile.Write(ref _endpoint, endpoint);
    }

    public void Stop() => _stopping = true;

    /// <summary>Connects to a peer unless it is already connected, being dialed, or in backoff.</summary>
    /// <param name="link">The link to the peer.</param>
    /// <param name="early">Whether to send replay-safe messages with the first flight.</param>
    public void Connect(PeerLink link, bool early = true)
    {
        if (link.Connection is not { IsOpen: true })
        {
            Redial(link, early);
        }
    }

    /// <summary>Connects to the node at an address, whatever its name is.</summary>
    public void ConnectTo(MemberAddress address) => Begin(address, link: null);

    /// <summary>Dials a peer even if it is connected. The new connection replaces the old one.</summary>
    /// <inheritdoc cref="Connect" />
    public void Redial(PeerLink link, bool early = true)
    {
        if (events.TryGetAddress(link.Peer, out var address))
        {
            Begin(address, link, early);
        }
    }

    /// <summary>Like <see cref="Redial"/>, over QUIC and TCP at once.</summary>
    public void RedialOverBoth(PeerLink link)
    {
        if (events.TryGetAddress(link.Peer, out var address))
        {
            StartDial(new Dial(address, link, metrics) { IsOverBoth = true }, early: false);
        }
    }

    /// <summary>Checks that a connected peer answers at an address. The connection in use stays, see <see cref="TryEndCheck"/>.</summary>
    /// <returns>Whether a handshake was started.</returns>
    public bool TryBeginCheck(PeerLink link, MemberAddress address) => !IsDialing(address) && StartDial(new Dial(address, link, metrics) { IsCheck = true }, early: false) is not null;

    /// <summary>Closes a new connection if it only checked an address. No hello is sent on it, so the peer does not use it either.</summary>
    /// <returns>Whether the connection was closed.</returns>
    public bool TryEndCheck(ITransportConnection connection, MemberAddress address)
    {
        if (!connection.IsOutgoing || !_dials.TryGetValue(address, out var dial) || dial is not { IsCheck: true, Link.Session: { Connection.IsOpen: true } inUse })
        {
            return false;
        }

        inUse.Link.ReachedAt = new ProcessAddress(inUse.Generation, address);
        _dials.TryRemove(address, out _);
        dial.Fail();

        // The attempt over the other transport must end too: if it connected later, it would replace the connection in use.
        foreach (var attempt in (ITransportConnection?[])[connection, dial.Connection])
        {
            attempt?.State = CheckedAddress;
            attempt?.Close(PeerLink.CloseReplaced, "the address was checked");
        }

        return true;
    }

    /// <summary>Dials an address, and sends a best-effort datagram as soon as the connection is up.</summary>
    /// <returns>Whether the datagram was sent or queued. <see langword="false"/> also if the handshake has just completed.</returns>
    public bool TrySend(MemberAddress address, PeerLink? link, ReadOnlySpan<byte> datagram, bool urgent)
    {
        if (link is null && _deadSeeds.Contains(address))
        {
            _seedRedial(address, datagram.ToArray());
        }

        // In a large mesh, each node would otherwise dial all members that have just failed or returned. Gossip is repeated, and probes have helpers.
        var isLimited = link is not null && events.SizeFactor > 1 && PeerConnections.IsMembership(datagram) && !IsDialing(address);
        if (isLimited && Handshakes >= (urgent ? ProbeDialsMax : 1))
        {
            return false;
        }

        return Begin(address, link) is { } dial && dial.TrySend(datagram, urgent);
    }

    public bool IsDialing(MemberAddress address) => _dials.ContainsKey(address);

    /// <summary>Returns whether a dial of <see cref="TryBeginCheck"/> is in progress.</summary>
    public bool IsChecking(MemberAddress address) => _dials.GetValueOrDefault(address) is { IsCheck: true };

    /// <summary>Ends the dial of a connection that is up, and sends what waited for it.</summary>
    public void Connected(ITransportConnection connection, MemberAddress address)
    {
        _deadSeeds.Remove(address);
        if (connection.IsOutgoing && _dials.TryRemove(address, out var dial))
        {
            foreach (var (bytes, urgent) in dial.Take())
            {
                connection.TrySendDatagram(bytes, default, urgent ? DatagramClass.Probe : DatagramClass.Data);
            }
        }
    }

    /// <summary>Ends a dial that has failed.</summary>
    public void Failed(MemberAddress address, in CloseInfo info)
    {
        metrics.DialFailed();
        LogDialFailed(address.ToString(), info.Kind, info.Refusal, info.Reason);
        if (!_dials.TryRemove(address, out var dial))
        {
            return;
        }

        dial.Fail();
        if (dial.Link is { } link)
        {
            Delay(link);
            link.DialRefusal = info.Refusal is PeerRefusal.None or PeerRefusal.WrongNode ? null : (info.Kind, info.Refusal);

            // A proxy without a node behind it accepts the connection, and then closes it.
            if (info.Kind == CloseKind.HandshakeTimeout || (dial.IsCheck && info.Kind == CloseKind.Transport))
            {
                WarnOfSilence(link, address);
            }
        }
        else
        {
            // No node answers at this address, or this node itself does. The next datagram for the seed also takes another way, see SeedRedial.
            _deadSeeds.Add(address);
            if (info.Refusal != PeerRefusal.None)
            {
                SeedRefusal = $"{(info.Kind == CloseKind.PeerRefusedUs ? $"{address} refused this node" : $"this node refused {address}")} ({MetricTable.Label(info.Refusal.ToString())})";
            }
        }
    }

    /// <summary>Extends the backoff of a peer.</summary>
    public void Delay(PeerLink link)
    {
        lock (link.Backoff)
        {
            link.Backoff.Failed(MeshLoop.Now(), options.Backends.Quic.ReconnectFirst, options.Backends.Quic.ReconnectMax, Random.Shared.NextDouble());
        }
    }

    /// <summary>Starts a handshake, or returns the one in progress.</summary>
    /// <returns><see langword="null"/> during the backoff of the peer, when the node stops, or if the address cannot be dialed.</returns>
    private Dial? Begin(MemberAddress address, PeerLink? link, bool early = true)
    {
        var dial = _dials.GetValueOrDefault(address) ?? StartDial(new Dial(address, link, metrics), early);
        dial?.IsCheck = false;
        return dial;
    }

    /// <inheritdoc cref="Begin" />
    private Dial? StartDial(Dial dial, bool early)
    {
        var (address, link) = (dial.Address, dial.Link);
        if (_stopping || address.IsDefault || Volatile.Read(ref _endpoint) is not { } endpoint || IsDelayed(link))
        {
            return null;
        }

        if (!_dials.TryAdd(address, dial))
        {
            return _dials.GetValueOrDefault(address);
        }

        try
        {
            var (remote, name) = (address.ToIPEndPoint(), link?.Peer.ToString());
            var connection = dial.IsOverBoth ? endpoint.ConnectOverBoth(remote, name) : endpoint.Connect(remote, name);
            dial.Connection = connection;
            if (early && link is not null && connection.CanSendEarly)
            {
                BeginEarly(connection, link, dial);
            }

            return dial;
        }
        catch (Exception exception) when (exception is ArgumentException or ObjectDisposedException)
        {
            // The peer announced an unusable address, for example of the other family, or the endpoint is closing.
            // Closed is never called for a connection that was not created, so clean up here.
            _dials.TryRemove(address, out _);
            LogNotDialled(address.ToString(), exception.Message);
            if (link is not null)
            {
                Delay(link);
            }

            return null;
        }
    }

    private static bool IsDelayed(PeerLink? link)
    {
        if (link is null)
        {
            return false;
        }

        lock (link.Backoff)
        {
            return !link.Backoff.IsOver(MeshLoop.Now());
        }
    }

    /// <summary>Sends replay-safe data with the first flight of a resumed connection.</summary>
    private void BeginEarly(ITransportConnection connection, PeerLink link, Dial dial)
    {
        // Connected may run on the transport's thread at the same time, and creates a session too.
        lock (connection)
        {
            if (!connection.CanSendEarly || connection.State is not null)
            {
                return; // the handshake was faster
            }

            dial.IsEarly = true;
            link.BeginEarly(new PeerSession(connection, link.Peer, link, options.Limits.FrameBytesMax));
        }
    }

    /// <summary>Reports a member that connects to this node but does not answer dials: it announces a wrong address, or a firewall blocks it.</summary>
    private void WarnOfSilence(PeerLink link, MemberAddress address)
    {
        var isHeard = link.Connection is { IsOpen: true, IsOutgoing: false, Unacknowledged.Ticks: 0 };
        link.UnansweredDials = isHeard ? link.UnansweredDials + 1 : 0;
        if (link.UnansweredDials == UnansweredMax)
        {
            LogSilentAddress(link.Peer.ToString(), address.ToString());
        }

        if (link.UnansweredDials >= UnansweredMax)
        {
            events.AddressSilent(link.Peer);
        }
    }

    [LoggerMessage(2103, LogLevel.Debug, "Could not connect to {Address}: {Kind}, {Refusal}, {Reason}")]
    private partial void LogDialFailed(string address, CloseKind kind, PeerRefusal refusal, string reason);

    [LoggerMessage(2105, LogLevel.Debug, "Cannot dial {Address}: {Problem}")]
    private partial void LogNotDialled(string address, string problem);

    [LoggerMessage(
        2111,
        LogLevel.Warning,
        "{Peer} does not answer at its announced address {Address}, although it is connected to this node: check its Chirps:Mesh:AdvertiseAddress, and that firewalls allow UDP")]
    private partial void LogSilentAddress(string peer, string address);
}
