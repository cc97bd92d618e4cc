namespace Chirps.Iggy.Embedded.Log;

/// <summary>The result of a confirmed append.</summary>
/// <param name="FirstOffset">Offset of the first message. For a duplicate, the offset at which it was stored before.</param>
/// <param name="LastOffset">Offset of the last message, determined in the same way.</param>
/// <param name="Stored">Number of messages stored; the others were duplicates.</param>
/// <param name="Offsets">The offset of each message if they are not consecutive; otherwise <see langword="null"/>.</param>
internal readonly record struct AppendResult(ulong FirstOffset, ulong LastOffset, int Stored, ulong[]? Offsets = null)
{
    /// <summary>The end of the partition before the append, if it had duplicates.</summary>
    public ulong? FormerEnd { get; init; }
}
