namespace Chirps.Iggy.Protocol.Records;

/// <summary>A compression label stored with a topic. Servers never compress payloads.</summary>
public enum CompressionKind : byte
{
    /// <summary>No compression.</summary>
    None = 1,

    /// <summary>Gzip.</summary>
    Gzip = 2,
}
