using Chirps.Quic.Io;

namespace Chirps.Tests.Quic;

/// <summary>When a node reports that it cannot send, in virtual time.</summary>
public sealed class SendFailuresTests
{
    private const int Unreachable = 101;
    private const ulong Start = 1_000_000_000;

    private readonly SendFailures _failures = new();

    [Fact]
    public void Only_refusals_for_some_seconds_are_reported_with_the_last_reason()
    {
        _failures.Refused(Start, 1);
        Assert.Equal(0, _failures.Error);

        _failures.Refused(Start + SendFailures.ReportAfter, Unreachable);

        Assert.Equal(Unreachable, _failures.Error);
    }

    [Fact]
    public void One_successful_send_ends_the_report()
    {
        _failures.Refused(Start, Unreachable);
        _failures.Refused(Start + SendFailures.ReportAfter, Unreachable);

        _failures.Sent();

        Assert.Equal(0, _failures.Error);
        _failures.Refused(Start + (2 * SendFailures.ReportAfter), Unreachable);
        Assert.Equal(0, _failures.Error);
    }
}
