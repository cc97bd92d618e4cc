using Chirps.Iggy.Embedded.Log;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class RetentionClockTests
{
    private static readonly DateTimeOffset _start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly RetentionClock _clock = new();

    [Fact]
    public void A_clock_without_steps_is_accepted_immediately_and_certain_after_an_hour()
    {
        Assert.Equal(At(0, isCertain: false), Read(0, 0));
        Assert.Equal(At(59, isCertain: false), Read(59, 59));
        Assert.Equal(At(60, isCertain: true), Read(60, 60));
    }

    [Theory]
    [InlineData(100_000)]
    [InlineData(-100_000)]
    public void A_clock_step_is_accepted_after_an_hour(int step)
    {
        Read(0, 0);
        Assert.Equal(At(61, isCertain: false), Read(61 + step, 61));
        Assert.Equal(At(120, isCertain: false), Read(120 + step, 120));
        Assert.Equal(At(121 + step, isCertain: true), Read(121 + step, 121));
    }

    [Fact]
    public void A_reverted_clock_step_is_never_accepted()
    {
        Read(0, 0);
        Read(100_000, 10);
        Assert.Equal(At(70, isCertain: false), Read(70, 70));
        Assert.Equal(At(130, isCertain: true), Read(130, 130));
    }

    private static RetentionTime At(int minutes, bool isCertain) => new((ulong)(_start.AddMinutes(minutes) - DateTimeOffset.UnixEpoch).TotalMicroseconds, isCertain);

    private RetentionTime Read(int clockMinutes, int runningMinutes) => _clock.Read(_start.AddMinutes(clockMinutes), TimeSpan.FromMinutes(runningMinutes));
}
