using System.Text.RegularExpressions;

namespace Chirps.Tests.DamagedFiles;

/// <summary>What damage to a kind of file must lead to. A new kind of file needs a row here.</summary>
/// <param name="Pattern">A regular expression for the path in the data directory.</param>
/// <param name="Verdict">What <c>chirps data check</c> says.</param>
/// <param name="Effects">What the application notices.</param>
internal sealed record Expectation(string Pattern, FileVerdict Verdict, Effects Effects = Effects.None)
{
    private const string Voter = "consensus/[^/]+";
    private const string Store = "iggy/[^/]+";
    private const string Outbox = "outbox/[^/]+";

    /// <summary>The first row that matches applies.</summary>
    private static readonly Expectation[] _all =
    [
        new($@"\.gitignore|(lock|reserve|new)-.+|.+/\.?lock|{Store}/reserve(-\d)?", FileVerdict.Intact),
        new("(generation|reset|members|revoked)-.+|certificates/.+", FileVerdict.Repairable) { IsOptional = true },
        new("dev-certs/ca.(crt|key)", FileVerdict.Repairable),
        new("invitations-.+", FileVerdict.Blocked) { IsOptional = true },

        // Deleting this file is the way to get a new name.
        new("node-id", FileVerdict.Loss, Effects.LosesStored | Effects.LosesQueued | Effects.LosesValue) { Kinds = [DamageKind.Missing] },
        new("node-id", FileVerdict.Repairable),

        new($"{Voter}/(voters|session|log/end.mark)", FileVerdict.Repairable) { IsOptional = true },
        new($@"{Voter}/(group|disk|log/\d+\.log|snapshots/1/\d+\.snapshot)", FileVerdict.Repairable) { Topology = DamagedFiles.Topology.VoterOfThree },

        // The snapshot and the middle of the log have the same entries. Only the end of the log has the last value.
        new($@"{Voter}/log/\d+\.log", FileVerdict.Blocked, Effects.NeedsRecovery | Effects.LosesValue) { Kinds = [DamageKind.Cut, DamageKind.Empty, DamageKind.Missing] },
        new($@"{Voter}/(group|disk|log/\d+\.log|snapshots/1/\d+\.snapshot)", FileVerdict.Blocked, Effects.NeedsRecovery),

        // The first half of this mark has the offset with a separate checksum, and is all that 0.2 wrote.
        new($"({Store}|{Outbox})/.+/end.mark", FileVerdict.Intact) { Kinds = [DamageKind.Cut] },
        new($"({Store}|{Outbox})/.+/end.mark|{Store}/(hosting|topics.ends)|{Outbox}/(position|behind|cluster|server|store)", FileVerdict.Repairable) { IsOptional = true },
        new($@"({Store}|{Outbox})/.+\.index", FileVerdict.Repairable),
        new($@"{Store}/(catalog.json|catalog(-copy)?/\d+\.log)", FileVerdict.Repairable),
        new($@"{Store}/offsets/\d+\.log", FileVerdict.Loss) { Possible = Effects.Repeats },
        new($@"{Store}/topics/channel/\d+\.log", FileVerdict.Loss, Effects.LosesStored),
        new($@"{Store}/topics/group-log/\d+\.log", FileVerdict.Loss),
        new($@"{Store}/topics/empty/\d+\.log", FileVerdict.Intact),
        new($@"{Outbox}/log/\d+\.log", FileVerdict.Loss, Effects.LosesQueued),
    ];

    /// <summary>Whether a healthy node can be without the file, so that nothing shows that it is missing.</summary>
    private bool IsOptional { get; init; }

    /// <summary>Effects that depend on how the writes were grouped in this run.</summary>
    private Effects Possible { get; init; }

    private DamageKind[] Kinds { get; init; } = Enum.GetValues<DamageKind>();

    private Topology? Topology { get; init; }

    public static Expectation? For(Topology topology, string path, DamageKind kind)
    {
        var row = Array.Find(_all, row => (row.Topology ?? topology) == topology && row.Kinds.Contains(kind) && Regex.IsMatch(path, $"^({row.Pattern})$"));
        return row is { IsOptional: true } && kind == DamageKind.Missing ? row with { Verdict = FileVerdict.Intact } : row;
    }

    /// <summary>Returns how a start differs from this expectation, or from what the check predicted; <see langword="null"/> if it does not.</summary>
    public string? Compare(DamagedStart start) => start switch
    {
        _ when start.Predicted != Verdict => $"the check should say {Verdict}",
        _ when (start.Effects & ~Possible) != Effects => $"the effects should be {Effects}",
        { Predicted: FileVerdict.Intact, Reports: not [] } => "the node reported what the check did not find",
        { Predicted: >= FileVerdict.Loss, Reports: [] } => "no warning names the file or its folder",
        { Predicted: <= FileVerdict.Repairable, Afterward: not FileVerdict.Intact } => "the start did not repair it",
        _ => null,
    };
}
