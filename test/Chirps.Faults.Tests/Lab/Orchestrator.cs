using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults.Lab;

/// <summary>Runs workers, and records their history. Not thread-safe. Journals are read only while one of its methods waits.</summary>
internal abstract class Orchestrator(Setup setup)
{
    public Setup Setup => setup;

    public History History { get; } = new();

    /// <summary>Records a fault, which lasts until the result is disposed.</summary>
    public Fault Begin(FaultKind kind, Node? node)
    {
        var fault = new Fault(kind, node?.Name, Clock.Now);
        History.Faults.Add(fault);
        return fault;
    }

    /// <summary>Sends one of <see cref="Commands"/> to all running workers.</summary>
    public abstract void Tell(string command);

    public Task WaitAsync(double seconds) => UntilAsync(static () => false, seconds);

    /// <returns>Whether the condition became true in time.</returns>
    public async Task<bool> UntilAsync(Func<bool> condition, double seconds, double interval = 0.1)
    {
        var deadline = Clock.Now + seconds;
        while (true)
        {
            Supervise();
            if (condition())
            {
                return true;
            }

            if (Clock.Now >= deadline)
            {
                return false;
            }

            await Task.Delay(TimeSpan.FromSeconds(interval));
        }
    }

    /// <summary>Waits until every task of every workload has succeeded again, as an operator does before the next step.</summary>
    /// <returns>Whether that happened within the time that each workload promises.</returns>
    public async Task<bool> ResumedAsync()
    {
        var since = Clock.Now;
        var isResumed = true;
        foreach (var checker in setup.Checkers())
        {
            isResumed &= await UntilAsync(() => !checker.Stalled(History, since, Clock.Now).Any(), since + checker.ResumeSeconds - Clock.Now, interval: 0.5);
        }

        return isResumed;
    }

    /// <summary>Reads the journals, and notices processes that have started or ended.</summary>
    protected abstract void Supervise();
}
