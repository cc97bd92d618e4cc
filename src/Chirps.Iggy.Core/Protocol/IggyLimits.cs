using System.ComponentModel;

namespace Chirps.Iggy.Protocol;

/// <summary>Limits of the Iggy protocol and its servers.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class IggyLimits
{
    /// <summary>Maximum length of stream, topic and group names, tokens, header keys and values, and routing keys, in bytes of UTF-8. The minimum is 1.</summary>
    public const int NameBytesMax = 255;

    /// <summary>Minimum length of a user name, in bytes of UTF-8.</summary>
    public const int UserNameBytesMin = 3;

    /// <summary>Maximum length of a user name, in bytes of UTF-8.</summary>
    public const int UserNameBytesMax = 50;

    /// <summary>Minimum length of a password, in bytes of UTF-8.</summary>
    public const int PasswordBytesMin = 3;

    /// <summary>Maximum length of a password, in bytes of UTF-8.</summary>
    public const int PasswordBytesMax = 100;

    /// <summary>Maximum payload of a message, in bytes.</summary>
    public const int PayloadBytesMax = 64_000_000;

    /// <summary>Maximum size of the user headers of a message, in bytes.</summary>
    public const int UserHeadersBytesMax = 100_000;

    /// <summary>Maximum number of partitions that one call can create or delete.</summary>
    public const int PartitionsMax = 1000;

    /// <summary>Maximum frame body that clients and servers accept, in bytes: 64 MiB.</summary>
    public const int FrameBytesMax = 64 * 1024 * 1024;

    /// <summary>
    /// Maximum length of text with a 32-bit length that clients and servers accept, in bytes. The protocol itself has no limit;
    /// the fields are names and versions.
    /// </summary>
    public const int LongTextBytesMax = 64 * 1024;

    /// <summary>The value of an expiry or size without a limit.</summary>
    public const ulong Unlimited = ulong.MaxValue;
}
