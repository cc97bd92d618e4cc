using System.Diagnostics;
using System.IO.Pipes;
using System.Reflection;
using Chirps.Silo.Commands.Leases.Guard;

namespace Chirps.Silo.Commands.Leases;

/// <summary>A program that may run only while a lease is held. A second process, the <see cref="LockGuard"/>, starts and stops it.</summary>
internal sealed class LockedProcess : IDisposable
{
    private readonly AnonymousPipeServerStream _commands = new(PipeDirection.Out, HandleInheritability.Inheritable);
    private readonly AnonymousPipeServerStream _reports = new(PipeDirection.In, HandleInheritability.Inheritable);
    private readonly string _name;
    private readonly string _path;
    private readonly Process _guard;

    /// <summary>Starts the guard, but not yet the program. So the start of the guard takes nothing from the time of the lease.</summary>
    public LockedProcess(LockedProgram program)
    {
        (_name, _path) = (program.Command[0], program.Path);
        string[] command = [.. ThisProgram(), LockGuard.Name, _commands.GetClientHandleAsString(), _reports.GetClientHandleAsString(), .. program.ToArguments()];
        _guard = Process.Start(command[0], command[1..]);
        _commands.DisposeLocalCopyOfClientHandle();
        _reports.DisposeLocalCopyOfClientHandle();
    }

    /// <summary>Whether the program may have been started.</summary>
    public bool HasStarted { get; private set; }

    /// <summary>Waits until the guard has started.</summary>
    /// <exception cref="CommandException">The guard has ended.</exception>
    public async Task WaitUntilReadyAsync()
    {
        if (await ReadAsync() is null)
        {
            throw new CommandException(ExitCode.Failed, $"the process that guards {_name} has ended; {_name} was not started");
        }
    }

    /// <summary>Tells the guard when to stop the program, unless later times follow.</summary>
    public void Set(StopTimes times) => new GuardMessage(GuardMessageKind.Deadlines, times.TerminateAt.Nanoseconds, times.KillAt.Nanoseconds).Write(_commands);

    /// <summary>Runs the program, and waits until all its processes have ended.</summary>
    /// <param name="fence">The fence of the lease.</param>
    /// <param name="cancellationToken">Canceled by the user: the program is asked to terminate.</param>
    /// <returns>The result; <see langword="null"/> if the program was stopped because the lease was lost.</returns>
    /// <exception cref="CommandException">The program cannot be started, or the guard has ended.</exception>
    public async Task<Result?> RunAsync(long fence, CancellationToken cancellationToken)
    {
        new GuardMessage(GuardMessageKind.Start, fence).Write(_commands);
        var report = await ReadAsync();
        HasStarted = report is not { Kind: GuardMessageKind.StartFailed };
        if (report is { Kind: GuardMessageKind.Started, First: var id })
        {
            await using var stop = cancellationToken.Register(() => new GuardMessage(GuardMessageKind.Stop).Write(_commands));
            report = await ReadAsync();
            if (report is null && !OperatingSystem.IsWindows())
            {
                UnixProcessGroup.KillOrphaned((int)id);
            }
        }

        return report switch
        {
            { Kind: GuardMessageKind.Exited } exited => new Result((int)exited.First, exited.Second != 0),
            { Kind: GuardMessageKind.Lost } => null,
            { Kind: GuardMessageKind.StartFailed } failed => throw new CommandException(ExitCode.Usage, $"{_name}: {ProgramPath.ExplainFailure(_path, (int)failed.First)}"),
            _ => throw new CommandException(ExitCode.Failed, $"the process that guards {_name} has ended; {_name} was killed"),
        };
    }

    /// <summary>Closes the pipes, which ends the guard.</summary>
    public void Dispose()
    {
        _commands.Dispose();
        _reports.Dispose();
        _guard.Dispose();
    }

    /// <summary>Returns the command that starts this program again.</summary>
    private static string[] ThisProgram()
    {
        var assembly = typeof(LockGuard).Assembly;
        var host = Environment.ProcessPath!;
        if (Path.GetFileNameWithoutExtension(host) == "dotnet")
        {
            return [host, assembly.Location];
        }

        return Assembly.GetEntryAssembly() == assembly ? [host] : ["dotnet", assembly.Location];
    }

    /// <summary>Reads on a dedicated thread, because on Windows an anonymous pipe would block a pool thread while the program runs.</summary>
    private Task<GuardMessage?> ReadAsync() => Task.Factory.StartNew(() => GuardMessage.Read(_reports), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>How a program has ended.</summary>
    /// <param name="ExitCode">Its exit code.</param>
    /// <param name="HadLeftovers">Whether it left processes behind, which were stopped.</param>
    internal sealed record Result(int ExitCode, bool HadLeftovers);
}
