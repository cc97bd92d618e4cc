namespace Chirps.Iggy.Protocol.Messages;

/// <summary>The type of a user header's key or value. Unknown types are passed through unchanged.</summary>
public enum HeaderKind : byte
{
    /// <summary>Raw bytes.</summary>
    Raw = 1,

    /// <summary>UTF-8 text.</summary>
    Text = 2,

    /// <summary>A boolean: one byte, 0 or 1.</summary>
    Boolean = 3,

    /// <summary>A signed 8-bit integer.</summary>
    Signed8 = 4,

    /// <summary>A signed 16-bit integer.</summary>
    Signed16 = 5,

    /// <summary>A signed 32-bit integer.</summary>
    Signed32 = 6,

    /// <summary>A signed 64-bit integer.</summary>
    Signed64 = 7,

    /// <summary>A signed 128-bit integer.</summary>
    Signed128 = 8,

    /// <summary>An unsigned 8-bit integer.</summary>
    Unsigned8 = 9,

    /// <summary>An unsigned 16-bit integer.</summary>
    Unsigned16 = 10,

    /// <summary>An unsigned 32-bit integer.</summary>
    Unsigned32 = 11,

    /// <summary>An unsigned 64-bit integer.</summary>
    Unsigned64 = 12,

    /// <summary>An unsigned 128-bit integer.</summary>
    Unsigned128 = 13,

    /// <summary>A 32-bit floating-point number.</summary>
    Floating32 = 14,

    /// <summary>A 64-bit floating-point number.</summary>
    Floating64 = 15,
}
