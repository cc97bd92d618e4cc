namespace Chirps.Postgres;

/// <summary>Makes the planner use indexes. A session keeps its plans, and one that was made for an empty table would scan it for ever.</summary>
internal static class PlannerSettings
{
    private static readonly (string Name, string Value)[] _all = [("enable_seqscan", "off"), ("enable_bitmapscan", "off"), ("jit", "off"), ("plan_cache_mode", "force_generic_plan")];

    /// <summary>The clauses for the definition of a function.</summary>
    public static string OfFunction { get; } = string.Join(' ', _all.Select(static one => $"set {one.Name} = {one.Value}"));

    /// <summary>A statement that applies them to the rest of its transaction.</summary>
    public static string UntilCommit { get; } = "select " + string.Join(", ", _all.Select(static one => $"set_config('{one.Name}', '{one.Value}', true)"));
}
