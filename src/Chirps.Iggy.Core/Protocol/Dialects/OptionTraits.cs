namespace Chirps.Iggy.Protocol.Dialects;

/// <summary>How an option may be used, as encoded on the wire.</summary>
[Flags]
internal enum OptionTraits : byte
{
    /// <summary>Can be set only when its owner is created.</summary>
    None = 0,

    /// <summary>Can be changed.</summary>
    Updatable = 1,

    /// <summary>Can be reset to its default.</summary>
    Resettable = 2,

    /// <summary>Is never returned to clients.</summary>
    Secret = 4,

    /// <summary>Is set only by the server.</summary>
    ReadOnly = 8,

    /// <summary>A client that does not know the option must not continue.</summary>
    Critical = 16,
}
