using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults.CheckerTests;

public sealed class HealthCheckerTests
{
    private readonly Story _story = new();

    private string[] Rules => _story.Rules(new HealthChecker(Setup.Mesh));

    [Theory]
    [InlineData(FaultKind.Kill, 190, false, "warning")] // long after it
    [InlineData(FaultKind.Stop, 110, false, "warning")]
    [InlineData(FaultKind.Kill, 110, true, "error")]
    public void A_log_entry_that_no_fault_explains_is_rejected(FaultKind fault, double at, bool isError, string rule)
    {
        _story.Fault(fault, "n2", 109, 111).Add(Story.A, at, new Logged(isError, "Chirps.Iggy", 3253, "damaged"));

        Assert.Equal([rule], Rules);
    }

    [Fact]
    public void A_loss_without_a_fault_is_rejected()
    {
        _story.Add(Story.A, 308, Story.Ready() with { Losses = new() { ["drops"] = 31 } });

        Assert.Equal(["loss-counted"], Rules);
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 2)]
    public void An_idle_process_that_connects_or_computes_is_rejected(long connections, double processorTime)
    {
        _story.History.LoadEnded = 301.5;

        _story.Add(Story.B, 313, Story.Ready()).Add(Story.A, 313, Story.Ready() with { Connections = connections, ProcessorTime = processorTime });

        Assert.Equal(["not-quiet"], Rules);
    }

    [Theory]
    [InlineData(Ending.Exited, "exited")]
    [InlineData(Ending.StoppedBadly, "bad-stop")]
    public void A_process_that_ends_by_itself_or_does_not_stop_is_rejected(Ending ending, string rule)
    {
        _story.History.Processes.Insert(0, new ProcessRecord("n3.1", 0) { Ended = 150, Ending = ending });

        Assert.Equal([rule], Rules);
    }

    [Theory]
    [InlineData(FaultKind.Freeze, true, null)]
    [InlineData(FaultKind.Freeze, false, "bad-stop")]
    [InlineData(FaultKind.Stop, true, "exited")]
    public void A_silo_that_was_declared_dead_after_a_failure_may_abort_while_it_stops(FaultKind fault, bool isDeclaredDead, string? rule)
    {
        _story.Fault(fault, "n3", 135, 147).History.Processes.Insert(0, new ProcessRecord("n3.1", 0) { Ended = 150, Ending = Ending.StoppedBadly });
        if (isDeclaredDead)
        {
            _story.Add("n3.1", 148, new Logged(true, "Orleans.Runtime.FatalErrorHandler", History.OrleansFatalError, "I have been told I am dead"));
        }

        Assert.Equal(rule, _story.Rules(new HealthChecker(Setup.Orleans)).SingleOrDefault());
    }

    [Fact]
    public void Events_that_could_not_be_completed_are_rejected()
    {
        _story.History.Interruption = "n2 is not ready";

        Assert.Equal(["interrupted"], Rules);
    }

    [Theory]
    [InlineData(40, 1)]
    [InlineData(10, 0)]
    public void Handles_must_level_off(int growingSamples, int findings)
    {
        var samples = Enumerable.Range(0, 40).Select(at => new Resources(0, 0, 100 + (10 * Math.Min(at, growingSamples)), 0));

        samples.ToList().ForEach(sample => _story.Add(Story.A, 150, sample));

        Assert.Equal(Enumerable.Repeat("growth", findings), Rules);
    }
}
