using Chirps.Faults.Histories;

namespace Chirps.Faults.Checkers;

/// <summary>A broken promise.</summary>
/// <param name="Rule">The name of the promise, as in the file of known failures.</param>
/// <param name="At">When it was broken.</param>
/// <param name="Text">What happened.</param>
internal sealed record Finding(string Rule, double At, string Text);

/// <summary>One of the tasks of a workload has succeeded.</summary>
internal readonly record struct Success(string Task, double At);

/// <summary>Checks the promises of one workload against a history. Pure: it knows neither Chirps nor the clock.</summary>
/// <param name="name">The name of the workload.</param>
/// <param name="resumeSeconds">The time after the last event in which every task must succeed again.</param>
internal abstract class Checker(string name, double resumeSeconds)
{
    /// <summary>While a workload is steady, each of its tasks succeeds at least once in this many seconds.</summary>
    public const double SteadySeconds = 3;

    public string Name => name;

    public double ResumeSeconds => resumeSeconds;

    public IEnumerable<Finding> Check(History history) => Violations(history).Concat(Unfinished(history)).Concat(CheckProgress(history));

    /// <summary>Returns the tasks that have not succeeded between two instants.</summary>
    public IEnumerable<string> Stalled(History history, double from, double until)
        => Tasks(history).Except(Successes(history, from).Where(success => success.At <= until).Select(static success => success.Task));

    /// <summary>Returns the seconds from the last event until every task had succeeded again; infinite if one never did.</summary>
    public double ResumedAfter(History history)
    {
        var successes = Successes(history, history.EventsEnded).ToLookup(static success => success.Task, static success => success.At);
        return Tasks(history).Select(task => successes[task].DefaultIfEmpty(double.PositiveInfinity).Min() - history.EventsEnded).DefaultIfEmpty(0).Max();
    }

    /// <summary>Returns what must still happen after the load has ended. The suite waits for it, up to <see cref="ResumeSeconds"/>.</summary>
    public virtual IEnumerable<Finding> Unfinished(History history) => [];

    /// <summary>Returns what must never happen.</summary>
    protected abstract IEnumerable<Finding> Violations(History history);

    /// <summary>Names everything that works in a healthy deployment, such as messages from each process to each node.</summary>
    protected abstract IEnumerable<string> Tasks(History history);

    /// <summary>Returns the successes of operations that began at or after an instant.</summary>
    protected abstract IEnumerable<Success> Successes(History history, double since);

    /// <summary>Returns the faults that can explain a problem between two instants: those in effect, and those from which the workload may still be recovering.</summary>
    protected IEnumerable<Fault> Causes(History history, double from, double until)
        => history.FaultsDuring(from - resumeSeconds, until).Where(static fault => fault.Kind != FaultKind.Revocation); // every run has it, and it must disturb nothing

    protected bool HasFailureAsCause(History history, double from, double until) => Causes(history, from, until).Any(static fault => !fault.IsGraceful);

    private IEnumerable<Finding> CheckProgress(History history)
    {
        var deadline = history.EventsEnded + resumeSeconds;
        var late = Stalled(history, history.EventsEnded, deadline).Select(task => new Finding("not-resumed", deadline, $"{task}: no success within {resumeSeconds} s after the last event")).ToArray();
        return late.Length > 0
            ? late
            : Stalled(history, history.LoadEnded - SteadySeconds, history.LoadEnded).Select(task => new Finding("not-resumed", history.LoadEnded, $"{task}: resumed, and stopped again"));
    }
}
