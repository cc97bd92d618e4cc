using System.ComponentModel;

namespace Chirps.Engine.Interest;

/// <summary>Limits what a member announces, and what others store of it. Beyond a limit, the member receives every emitted message.</summary>
/// <param name="Keys">The number of different topics and patterns.</param>
/// <param name="Shapes">The number of different shapes of patterns. Each one costs a sender a look-up for each message.</param>
/// <param name="Changes">The number of changes that are kept at least. A peer that is further behind gets a snapshot.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record InterestLimits(int Keys, int Shapes, int Changes)
{
    /// <summary>The limits of a node.</summary>
    public static InterestLimits Default { get; } = new(Keys: 250_000, Shapes: 64, Changes: 16_384);
}
