namespace Chirps.Tests.Iggy.Client;

/// <summary>A theory that is skipped where <see cref="IndependentServerFactAttribute"/> is.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class IndependentServerTheoryAttribute : TheoryAttribute
{
    public IndependentServerTheoryAttribute() => Skip = new IndependentServerFactAttribute().Skip;
}
