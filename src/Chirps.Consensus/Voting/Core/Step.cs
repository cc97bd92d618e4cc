using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>What a procedure, such as a founding, has decided in one <see cref="Situation"/>, and how it continues.</summary>
/// <remarks>
/// The caller observes the situation, gets the step and applies its <see cref="Effect"/>, with no other step of the node in between.
/// Only then does it send requests or a reply. If the effect fails, the procedure ends. While it waits, other procedures take their steps.
/// </remarks>
internal abstract record Step
{
    /// <summary>The pause of a node that has nothing to do.</summary>
    public static readonly TimeSpan LongPause = TimeSpan.FromMilliseconds(500);

    /// <summary>The pause of a node that expects a change.</summary>
    public static readonly TimeSpan ShortPause = TimeSpan.FromMilliseconds(50);

    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(1);

    public Effect? Effect { get; init; }

    /// <summary>Sends all requests at once, and continues with their replies in the same order. A missing one is a <see cref="NoReply"/>.</summary>
    public sealed record Ask(IReadOnlyList<(MemberId Node, VoterRequest Request)> Requests, TimeSpan Timeout, Func<Situation, Reply[], Step> Then) : Step;

    /// <summary>Continues after a time.</summary>
    public sealed record Wait(TimeSpan Time, Func<Situation, Step> Then) : Step;

    /// <summary>Ends the procedure.</summary>
    /// <param name="Pause">For <see cref="VoterCore.Steer"/>: when to call it again, unless something changes earlier.</param>
    /// <param name="Reply">For the request of a node: the reply.</param>
    /// <param name="Refusal">For the command of an operator: why it has not run; <see langword="null"/> if it has.</param>
    public sealed record Done(TimeSpan Pause = default, Reply? Reply = null, string? Refusal = null) : Step;
}
