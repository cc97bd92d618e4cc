using Chirps.Engine.Carrier;

namespace Chirps.Node;

/// <summary>Section <c>Chirps:Udp</c>: membership over plain UDP, used when <see cref="SwimOptions.Carrier"/> is <c>Udp</c>.</summary>
public sealed class UdpOptions
{
    /// <summary>The file with the keys that all members share. Create and change it with <c>chirps keys</c>.</summary>
    /// <remarks>Only its owner and its group may have access to it. Anyone with a key can impersonate any member in membership: declare members dead and invent others. Messages stay
    /// protected by the certificates. If empty, a node on loopback creates <c>membership.keys</c> in its data directory. Beyond loopback, a file is required.</remarks>
    /// <value>Empty by default.</value>
    public string KeyPath { get; set; } = "";

    /// <summary>How often the key file is checked for changes, which take effect without a restart.</summary>
    /// <remarks>Changes that the system reports are noticed at once; the interval is for other file systems.</remarks>
    /// <value>10 seconds by default; 100 milliseconds to 1 day.</value>
    [Between("100ms", "1d")]
    public TimeSpan KeyReloadInterval { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>The UDP port of QUIC, on the IP address of <see cref="NodeOptions.ListenAddress"/>. 0 selects a free one.</summary>
    /// <remarks>The port of <see cref="NodeOptions.ListenAddress"/> is that of membership. Other nodes learn the QUIC port automatically, but a firewall needs a fixed one.</remarks>
    /// <value>0 by default; up to 65535.</value>
    [Between(0, 65535)]
    public int QuicPort { get; set; }

    /// <summary>The largest UDP payload that is sent and accepted, including header, authentication tag and checksum. Must be the same on all nodes.</summary>
    /// <remarks>1,200 bytes fit every path (RFC 9000, section 14). A larger value saves packets if the path is known to carry them.</remarks>
    /// <value>1,200 by default; 642 to 65,507.</value>
    [Between(PacketLimits.PacketBytesLeast, 65507)]
    public int PacketBytesMax { get; set; } = 1200;

    /// <summary>The number of packets accepted per second from all members together.</summary>
    /// <remarks>Further ones are dropped and counted. Ten per second from each member are normal, and the start of a whole cluster needs more. A lower limit bounds the cost of a flood.
    /// Unknown addresses share a separate allowance of a quarter of this.</remarks>
    /// <value>4,000 by default; up to 1,000,000.</value>
    [Between(1, 1_000_000)]
    public int PacketsPerSecond { get; set; } = 4000;

    /// <summary>The number of packets from all members together that may arrive at once.</summary>
    /// <remarks>Further ones are dropped until <see cref="PacketsPerSecond"/> allows more.</remarks>
    /// <value>8,000 by default; up to 1,000,000.</value>
    [Between(1, 1_000_000)]
    public int Burst { get; set; } = 8000;

    /// <summary>The number of packets accepted per second from one member.</summary>
    /// <remarks>Further ones are dropped and counted, so that one member cannot use up <see cref="PacketsPerSecond"/>.</remarks>
    /// <value>250 by default; up to 1,000,000.</value>
    [Between(1, 1_000_000)]
    public int PeerPacketsPerSecond { get; set; } = 250;

    /// <summary>The number of packets from one member that may arrive at once.</summary>
    /// <remarks>Further ones are dropped until <see cref="PeerPacketsPerSecond"/> allows more. The table of a thousand members takes about forty packets.</remarks>
    /// <value>500 by default; up to 1,000,000.</value>
    [Between(1, 1_000_000)]
    public int PeerBurst { get; set; } = 500;

    /// <summary>Returns the limits, with room for twice as many senders as members, because senders come and go.</summary>
    internal PacketLimits ToLimits(int membersMax) => new(PacketBytesMax, PacketsPerSecond, Burst, PeerPacketsPerSecond, PeerBurst, 2 * membersMax);
}
