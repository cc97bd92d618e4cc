namespace Chirps.Quic;

/// <summary>The classes of datagrams on one connection, in the order in which they are sent.</summary>
public enum DatagramClass
{
    /// <summary>Health probes, sent before everything else.</summary>
    Probe,

    /// <summary>Application data, sent after probes and streams of level 0, and before other streams, which keep a fifth of the bytes while they wait.</summary>
    Data,
}
