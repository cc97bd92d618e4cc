using System.ComponentModel;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>The exception thrown when stored messages are damaged. Damaged messages are never returned; reading can continue at <see cref="NextOffset"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LogCorruptException(ulong offset, ulong nextOffset)
    : IOException($"The messages from offset {offset} to {nextOffset} (exclusive) are damaged on disk.")
{
    /// <summary>The first damaged offset.</summary>
    public ulong Offset { get; } = offset;

    /// <summary>The next readable offset.</summary>
    public ulong NextOffset { get; } = nextOffset;
}
