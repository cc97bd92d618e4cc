namespace Chirps.Quic;

/// <summary>The kind of a completed handshake.</summary>
public enum HandshakeKind
{
    /// <summary>Both certificates were exchanged and verified.</summary>
    Full,

    /// <summary>A session was resumed with a ticket, without early data.</summary>
    Resumed,

    /// <summary>A session was resumed with a ticket, and its early data was accepted (0-RTT).</summary>
    Early,

    /// <summary>As <see cref="Full"/>, but over TCP.</summary>
    Tcp,
}
