namespace Chirps.Tests;

/// <summary>
/// Slow tests belong to a group: <c>[Trait("Group", "faults")]</c> on the method, its class or its collection. That is all a test needs, because
/// <see cref="TestSelection"/> applies it. <c>./chirps test GROUP</c> selects groups through the variable <c>CHIRPS_TEST_GROUPS</c>.
/// </summary>
internal static class TestGroups
{
    public const string Trait = "Group";
    public const string Variable = "CHIRPS_TEST_GROUPS";

    /// <summary>The group of the tests without the trait.</summary>
    public const string Default = "default";

    /// <summary>Tests that count the allocations of a whole process. They need a separate one, so <c>all</c> does not include them.</summary>
    public const string Allocations = "allocations";

    /// <summary>Takes half an hour, so <c>all</c> does not include it.</summary>
    public const string Soak = "soak";

    private static readonly string[]? _selected = Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } names ? names.Split(',', StringSplitOptions.TrimEntries) : null;

    /// <summary>Whether the run names its groups. Otherwise it runs the default group, and reports the other tests as skipped.</summary>
    public static bool AreNamed => _selected is not null;

    public static bool IsSelected(string group)
        => _selected is null ? group == Default : _selected.Contains(group) || (_selected.Contains("all") && group is not (Allocations or Soak));

    /// <summary>Returns why the tests of a group are skipped; <see langword="null"/> if they run.</summary>
    public static string? SkipUnless(string group) => IsSelected(group) ? null : $"It belongs to a slower group: ./chirps test {group}";
}
