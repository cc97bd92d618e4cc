namespace Chirps.Engine.Membership;

/// <summary>The answer of a member that was asked for an indirect probe.</summary>
/// <param name="Helper">The member asked.</param>
/// <param name="Nacked">Whether it reported that the target did not answer it either (a nack). Otherwise it did not answer in time.</param>
public readonly record struct HelperAnswer(MemberId Helper, bool Nacked);
