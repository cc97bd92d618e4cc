namespace Chirps.Iggy.Protocol.Records;

/// <summary>The settings of a topic. In responses, defaults are replaced by their actual values.</summary>
public sealed record TopicSettings
{
    /// <summary>Settings that leave everything at the server's defaults.</summary>
    public static TopicSettings Default { get; } = new();

    /// <summary>A label that tells how producers compress payloads. The server does not compress.</summary>
    /// <value>None by default.</value>
    public CompressionKind Compression { get; init; } = CompressionKind.None;

    /// <summary>How long messages are retained, in microseconds.</summary>
    /// <value>0, the server's default, by default; <see cref="IggyLimits.Unlimited"/> to retain messages indefinitely.</value>
    public ulong ExpiryMicroseconds { get; init; }

    /// <summary>Maximum size of the topic, in bytes.</summary>
    /// <value>0, the server's default, by default; <see cref="IggyLimits.Unlimited"/> for no limit.</value>
    public ulong SizeBytesMax { get; init; }

    /// <summary>Number of replicas. Classic servers ignore it; VSR does not send it.</summary>
    /// <value>0, the server's default, by default.</value>
    public byte ReplicationFactor { get; init; }

    /// <summary>Additional options, encoded like user headers with text keys. VSR only. Servers reject options they do not know.</summary>
    /// <value>None by default.</value>
    public ReadOnlyMemory<byte> Options { get; init; }

    /// <summary>In responses: the options that were not set explicitly, with the server's values, encoded like <see cref="Options"/>.</summary>
    internal ReadOnlyMemory<byte> Defaults { get; init; }
}
