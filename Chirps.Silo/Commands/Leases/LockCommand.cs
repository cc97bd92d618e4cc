using System.CommandLine;
using System.Net;
using Chirps.Consensus;
using Chirps.Consensus.Http;
using Chirps.Node;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Leases.Guard;

namespace Chirps.Silo.Commands.Leases;

/// <summary>Runs a program while the node holds a lease.</summary>
internal sealed class LockCommand
{
    /// <summary>The name of the command.</summary>
    public const string Name = "lock";

    /// <summary>The name of the argument with the program's command line.</summary>
    public const string ProgramArgument = "program";

    /// <summary>Without <c>--grace</c>: the time between SIGTERM and SIGKILL that the lease must allow.</summary>
    private static readonly TimeSpan _shortestGrace = TimeSpan.FromSeconds(1);

    /// <summary>Without <c>--grace</c>: the time between SIGTERM and SIGKILL while the lease is held.</summary>
    private static readonly TimeSpan _longestGrace = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan _explainAfter = TimeSpan.FromSeconds(5);

    private readonly Argument<string> _name = new("name") { Description = "The lease" };
    private readonly Argument<string[]> _program = new(ProgramArgument) { Description = "The program with its arguments, after --", Arity = new ArgumentArity(1, 10_000) };
    private readonly DurationOption _wait = new("--wait", "How long to wait for the lease: 0s, 5s, 1m (default: no limit)") { Expected = "a time such as 0s or 5m" };
    private readonly DurationOption _oncePer = new("--once-per", "Skip the program if a successful run began less than this long ago, on any node: 20h")
    {
        Least = HoldRequest.PeriodMin,
        Most = HoldRequest.PeriodMax,
        Expected = "a time from 1s to 3650d",
        RefusesCapitalM = true,
    };

    private readonly DurationOption _grace = new("--grace", "Time between SIGTERM and SIGKILL (default: 1m, and at least 1s when the lease is lost)")
    {
        Most = HoldRequest.GraceMax,
        Expected = "a time from 0s to 5m",
    };

    private readonly Option<int?> _takenCode = new("--taken-code") { Description = "Exit code if the lease is taken (default: 1) or the program is skipped (default: 0)", HelpName = "n" };

    private LockCommand() => _takenCode.Validators.Add(static result =>
    {
        if (result.Tokens is [var token] && int.TryParse(token.Value, out var code) && code is < 0 or > byte.MaxValue)
        {
            result.AddError($"--taken-code takes a number from 0 to {byte.MaxValue}, not '{token.Value}'.");
        }
    });

    public static Command Make(NodeAccess access)
    {
        var self = new LockCommand();
        var command = new Command(Name, "Run a program on one node of the mesh at a time") { self._name, self._program, self._wait, self._oncePer, self._grace, self._takenCode };
        return access.Serve(command, self.RunAsync);
    }

    private static void WriteError(NodeCall call, string text) => call.Error.WriteLine(DisplayFormat.Line($"chirps: {text}"));

    private async Task<int> RunAsync(NodeCall call, CancellationToken cancellationToken)
    {
        var (name, program, grace) = (call.Get(_name), call.Get(_program), call.Get(_grace));
        if (ConsensusLimits.NameProblem(name) is { } problem)
        {
            throw new CommandException(ExitCode.Usage, $"name: {problem}");
        }

        using var process = new LockedProcess(new LockedProgram(name, grace ?? _longestGrace, ProgramPath.Find(program[0], call.Error), program));
        await using var lease = new RemoteLease(call.Node);
        var request = new HoldRequest(name, call.Get(_wait)?.TotalMilliseconds, (grace ?? _shortestGrace).TotalMilliseconds, call.Get(_oncePer)?.TotalMilliseconds);
        var (type, answer) = await ExplainWaitAsync(call, lease.AcquireAsync(request, cancellationToken));
        switch (type)
        {
            case HeldEvent.Held:
                return await RunHeldAsync(call, lease, process, answer.Fence, cancellationToken);
            case HeldEvent.Busy:
                WriteError(call, $"another process holds the lease '{name}'");
                return call.Get(_takenCode) ?? ExitCode.Negative;
            case HeldEvent.Done:
                WriteError(call, $"skipped: '{name}' ran on {answer.Node} at {answer.StartedAt?.UtcDateTime:u}, less than {DurationText.InWords(call.Get(_oncePer).GetValueOrDefault())} ago");
                return call.Get(_takenCode) ?? ExitCode.Ok;
            case HeldEvent.Unavailable:
                throw new CommandException(ExitCode.Failed, $"no majority of the voters answers, so it is unknown who holds the lease '{name}'. See: chirps leases");
            case HeldEvent.Refused:
                throw new CommandException(ExitCode.Failed, answer.Error!);
            default:
                throw Lost(name, $"{program[0]} was not started", answer.Error);
        }
    }

    /// <summary>Says once why the wait lasts, if no holder is the reason but the voters.</summary>
    private static async Task<T> ExplainWaitAsync<T>(NodeCall call, Task<T> acquiring)
    {
        using var ended = new CancellationTokenSource();
        var explaining = ExplainAsync();
        try
        {
            return await acquiring;
        }
        finally
        {
            await ended.CancelAsync();
            await explaining.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task ExplainAsync()
        {
            await Task.Delay(_explainAfter, ended.Token);
            string? problem;
            try
            {
                problem = (await call.Node.GetAsync<LeasesReply>("/api/leases", ended.Token)).Problem;
            }
            catch (CommandException refusal) when (refusal.Status == HttpStatusCode.ServiceUnavailable)
            {
                problem = refusal.Message;
            }

            if (problem is not null)
            {
                WriteError(call, $"still waiting: {problem}");
            }
        }
    }

    private static CommandException Lost(string name, string result, string? reason)
        => new(ExitCode.Failed, $"the lease '{name}' was lost; {result}" + (reason is null ? "" : $". Cause: {reason}"));

    private async Task<int> RunHeldAsync(NodeCall call, RemoteLease lease, LockedProcess process, long fence, CancellationToken cancellationToken)
    {
        var (name, program) = (call.Get(_name), call.Get(_program)[0]);
        LockedProcess.Result? result;
        try
        {
            await process.WaitUntilReadyAsync();
            var times = await lease.ConfirmAsync(cancellationToken) ?? throw Lost(name, $"{program} was not started", reason: null);
            if (lease.Grace < call.Get(_grace))
            {
                call.Error.Warn(
                    $"if the lease is lost, {program} may have only {DisplayFormat.Milliseconds(lease.Grace.TotalMilliseconds)} to stop. --grace needs version 0.4.0 or later on all nodes");
            }

            process.Set(times);
            lease.Watch(times, process.Set);
            result = await process.RunAsync(fence, cancellationToken);
        }
        catch (Exception) when (!process.HasStarted)
        {
            await lease.ReleaseAsync(isCompleted: false);
            throw;
        }

        // A program that exits with 0 after SIGTERM has not done its work.
        var isCompleted = call.Get(_oncePer) is not null && result is { ExitCode: 0 } && !cancellationToken.IsCancellationRequested;
        var failure = await lease.ReleaseAsync(isCompleted);
        if (result is null)
        {
            throw Lost(name, $"{program} was stopped", await lease.ReasonOfLossAsync());
        }

        if (result.HadLeftovers && !cancellationToken.IsCancellationRequested)
        {
            call.Error.Warn($"{program} left processes running, which were stopped. Let it wait for them, or start a server with setsid");
        }

        if (isCompleted && failure is not null)
        {
            call.Error.Warn($"this run may not be stored, so another node may repeat it: {failure}");
        }

        return result.ExitCode;
    }
}
