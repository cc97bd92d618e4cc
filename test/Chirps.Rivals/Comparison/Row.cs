using Chirps.Rivals.Workers;

namespace Chirps.Rivals.Comparison;

/// <summary>One workload that several systems run.</summary>
/// <param name="Name">The name on the command line.</param>
/// <param name="Title">The printed title.</param>
/// <param name="Contenders">Chirps first.</param>
/// <param name="Run">Runs the workload for so many seconds.</param>
internal sealed record Row(string Name, string Title, Contender[] Contenders, Func<Contender, double, Task<Measurement>> Run)
{
    /// <summary>Whether the systems are compared by the median time of an operation, and not by their rate.</summary>
    public bool ComparesTimes { get; init; }

    /// <summary>The runs before the first round. The runtime compiles hot code twice more in the background, the second time with a profile.</summary>
    public int WarmUps { get; init; } = 4;

    /// <summary>What the printed time means.</summary>
    public string TimeName { get; init; } = "p50";
}
