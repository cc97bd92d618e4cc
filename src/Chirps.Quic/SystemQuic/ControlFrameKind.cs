namespace Chirps.Quic.SystemQuic;

/// <summary>The kinds of <see cref="ControlFrame"/>; the values are part of the protocol.</summary>
internal enum ControlFrameKind : byte
{
    /// <summary>The sender accepts the receiver's certificate.</summary>
    Accepted = 1,

    /// <summary>The sender refuses the receiver's certificate; the code is the <see cref="PeerRefusal"/>.</summary>
    Refused = 2,

    /// <summary>The application closes the connection.</summary>
    Closed = 3,

    /// <summary>The transport closes the connection, with a code of RFC 9000 section 20.1.</summary>
    Failed = 4,

    /// <summary>No data arrived within the idle timeout. Over TCP only.</summary>
    Idle = 5,
}
