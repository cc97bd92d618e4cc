namespace Chirps.Tests;

/// <summary>
/// Tests of how long something takes. They run one at a time, beside no other test, with the shipped defaults and with bounds near the figures in the manual.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
[Trait("Group", "timing")]
public sealed class TimingGroup
{
    public const string Name = "Timing";
}
