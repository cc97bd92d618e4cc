namespace Chirps.Quic;

/// <summary>When a client must validate its address before the server keeps any state for its handshake (RFC 9000 section 8.1).</summary>
public enum AddressValidation
{
    /// <summary>Only while pending handshakes use at least a quarter of their limit.</summary>
    UnderLoad,

    /// <summary>Always. A client without a valid token pays one more round trip.</summary>
    Always,
}
