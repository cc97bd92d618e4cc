using System.ComponentModel;

namespace Chirps.Engine.Interest;

/// <summary>Identifies a state of a member's interest, across its connections and processes.</summary>
/// <param name="Generation">The generation of the member's process.</param>
/// <param name="Version">The <see cref="InterestLog.Version"/> of that process; 0 in a frame after which the update continues.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct InterestPosition(ulong Generation, ulong Version)
{
    /// <summary>Whether this state is later than another one.</summary>
    public bool IsAfter(InterestPosition other) => Generation == other.Generation ? Version > other.Version : Generation > other.Generation;
}
