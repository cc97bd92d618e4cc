namespace Chirps;

/// <summary>Why this node considers a member alive, suspect or dead: the delay of its heartbeat, and the accusations against it.</summary>
/// <param name="Phi">How overdue the member's heartbeat is, in mean heartbeat intervals; 0 while it is on time. Measured with either failure detector, but only <c>Phi</c> acts on it.</param>
/// <param name="RoundTrip">The typical time the member takes to answer this node's probes; <see langword="null"/> if it has never answered one.</param>
/// <param name="Accusations">The last eight accusations since this process started, oldest first.</param>
[GenerateSerializer, Immutable, Alias("Chirps.MemberEvidence")]
public sealed record MemberEvidence(
    [property: Id(0)] double Phi,
    [property: Id(1)] TimeSpan? RoundTrip,
    [property: Id(2)] IReadOnlyList<MemberAccusation> Accusations);

/// <summary>An accusation that a member has failed, as seen by this node. All times are by this node's clock.</summary>
/// <param name="Generation">The generation of the accused process.</param>
/// <param name="Incarnation">The incarnation that was accused.</param>
/// <param name="Accuser">The first accuser, if known; this node for its own failed probe.</param>
/// <param name="At">When this node learned of the accusation.</param>
/// <param name="Helpers">The members that this node asked to probe the accused too, with their answers; empty if another node made the accusation.</param>
/// <param name="Confirmations">Further accusers, in the order in which this node counted them.</param>
/// <param name="Outcome">The current state or the result of the accusation.</param>
/// <param name="EndedAt">When the accusation was settled; <see langword="null"/> while it is open.</param>
/// <param name="EndedBy">The node that declared the member dead, if known.</param>
[GenerateSerializer, Immutable, Alias("Chirps.MemberAccusation")]
public sealed record MemberAccusation(
    [property: Id(0)] ulong Generation,
    [property: Id(1)] uint Incarnation,
    [property: Id(2)] NodeId? Accuser,
    [property: Id(3)] DateTimeOffset At,
    [property: Id(4)] IReadOnlyList<AccusationHelper> Helpers,
    [property: Id(5)] IReadOnlyList<AccusationConfirmation> Confirmations,
    [property: Id(6)] AccusationResult Outcome,
    [property: Id(7)] DateTimeOffset? EndedAt,
    [property: Id(8)] NodeId? EndedBy);

/// <summary>A member that was asked to probe the accused member too (an indirect probe).</summary>
/// <param name="Id">The helper.</param>
/// <param name="Nacked">Whether the helper reported that it got no answer either. If not, it did not report in time.</param>
[GenerateSerializer, Immutable, Alias("Chirps.AccusationHelper")]
public sealed record AccusationHelper([property: Id(0)] NodeId Id, [property: Id(1)] bool Nacked);

/// <summary>An accuser after the first.</summary>
/// <param name="By">The accuser.</param>
/// <param name="At">When this node counted the confirmation.</param>
/// <param name="IsWitness">Whether it was a helper's report to this node rather than an independent accusation.</param>
[GenerateSerializer, Immutable, Alias("Chirps.AccusationConfirmation")]
public sealed record AccusationConfirmation([property: Id(0)] NodeId By, [property: Id(1)] DateTimeOffset At, [property: Id(2)] bool IsWitness);

/// <summary>The state or result of an accusation.</summary>
[GenerateSerializer, Alias("Chirps.AccusationResult")]
public enum AccusationResult
{
    /// <summary>The member is still suspect.</summary>
    Open,

    /// <summary>The member refuted it with a higher incarnation, or restarted.</summary>
    Refuted,

    /// <summary>The member was declared dead, by this or another node.</summary>
    Dead,

    /// <summary>The member had left the mesh.</summary>
    Left,
}
