namespace Chirps.Simulation;

/// <summary>One event in the world.</summary>
/// <param name="Kind">The kind of event.</param>
/// <param name="From">The sending node.</param>
/// <param name="To">The node that it concerns.</param>
/// <param name="Process">The process of the node (datagram), or the number of its deadline (wake). A later one makes the event void.</param>
/// <param name="Bytes">The datagram, in a pooled buffer.</param>
/// <param name="Length">The length of the datagram.</param>
/// <param name="Action">The script's action.</param>
internal readonly record struct SimStep(SimStepKind Kind, int From, int To, int Process, byte[]? Bytes, int Length, Action? Action)
{
    /// <summary>When it happens, in nanoseconds.</summary>
    public long At { get; init; }
}
