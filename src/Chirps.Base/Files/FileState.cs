namespace Chirps.Base;

/// <summary>What <see cref="CheckedFile"/> found.</summary>
internal enum FileState
{
    Missing,

    Intact,

    /// <summary>Valid in the format of 0.4.0 or older, which has no checksum.</summary>
    Released,

    Damaged,
}
