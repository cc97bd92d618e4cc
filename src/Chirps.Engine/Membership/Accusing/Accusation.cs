using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>An accusation against a member as this node saw it: accuser, evidence and outcome. Immutable.</summary>
/// <param name="Generation">The generation of the accused process.</param>
/// <param name="Incarnation">The incarnation that was accused.</param>
/// <param name="Accuser">The first accuser, if known; this node itself for its own failed probe.</param>
/// <param name="At">When this node learned of it.</param>
/// <param name="Helpers">The members this node asked for an indirect probe, with their answers; empty when another member accused.</param>
/// <param name="Confirmations">Further accusers, in the order they were counted.</param>
/// <param name="Outcome">How it ended.</param>
/// <param name="EndedAt">When it ended; <see langword="null"/> while it is open.</param>
/// <param name="EndedBy">The member that declared the death, if known.</param>
public sealed record Accusation(
    Generation Generation,
    Incarnation Incarnation,
    MemberId? Accuser,
    MeshInstant At,
    IReadOnlyList<HelperAnswer> Helpers,
    IReadOnlyList<Confirmation> Confirmations,
    AccusationOutcome Outcome,
    MeshInstant? EndedAt,
    MemberId? EndedBy);
