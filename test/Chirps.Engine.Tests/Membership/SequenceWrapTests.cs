using System.Runtime.CompilerServices;
using Chirps.Engine.Membership;

namespace Chirps.Tests.Membership;

/// <summary>Pings have numbers of 32 bits, which start at random.</summary>
public sealed class SequenceWrapTests
{
    [Fact]
    public void Probes_are_answered_while_their_numbers_pass_the_limit()
    {
        var test = new EngineUnderTest().Knowing("a", "b");
        Sequence(test.Engine) = uint.MaxValue - 3;

        test.Run(test.Settings.Period * 30, () => test.AnswerPings());

        Assert.InRange(Sequence(test.Engine), 4u, 1000u);
        Assert.Empty(test.Events());
    }

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "_sequence")]
    private static extern ref uint Sequence(SwimEngine engine);
}
