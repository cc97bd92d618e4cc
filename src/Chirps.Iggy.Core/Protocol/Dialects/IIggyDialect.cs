namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>
/// One of the wire protocols of Iggy's servers: everything that differs between them. Clients and servers use the same object; it
/// is stateless and thread-safe.
/// </summary>
internal interface IIggyDialect
{
    /// <summary>The kind of dialect.</summary>
    IggyDialect Kind { get; }

    /// <summary>The protocol version, packed like <see cref="VsrDialect.ProtocolVersion"/>; 0 if the dialect has none.</summary>
    uint Version { get; }

    /// <summary>The Iggy version whose servers speak the dialect. An embedded server reports it, because some clients depend on it.</summary>
    string ServerVersion { get; }

    /// <summary>The codec of frame headers.</summary>
    IFrameCodec Frames { get; }

    /// <summary>The codec of payloads.</summary>
    IBodyCodec Bodies { get; }

    /// <summary>The codec of messages.</summary>
    IMessageCodec Messages { get; }
}
