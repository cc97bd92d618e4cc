namespace Chirps.Quic;

/// <summary>Whether an endpoint resumes earlier sessions.</summary>
public enum Resumption
{
    /// <summary>Every handshake is full: no tickets are issued or used.</summary>
    None,

    /// <summary>Tickets shorten handshakes; no data is sent before the handshake is done.</summary>
    Tickets,

    /// <summary>Tickets also allow data in the first flight, if it may be repeated (0-RTT).</summary>
    EarlyData,
}
