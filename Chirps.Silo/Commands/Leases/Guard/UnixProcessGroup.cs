using System.Collections;
using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Chirps.Silo.Commands.Leases.Guard;

/// <summary>The processes of a program on Linux or macOS. Takes over the calling process: it waits for all its children, and leaves its session.</summary>
/// <remarks>
/// The program gets a separate process group, except at a terminal: there, it must stay in the foreground group to read input and to get Ctrl-C together with its pipeline and its script.
/// On Linux, the guard also adopts orphans, so it finds all processes among its descendants, whatever their group.
/// </remarks>
internal sealed class UnixProcessGroup : IProcessGroup
{
    private const int Running = -1;

    private readonly int _session = Libc.GetSession(0);
    private readonly bool _hasOwnGroup = !HasTerminal();
    private readonly bool _adoptsOrphans;
    private volatile int _exitCode = Running;
    private volatile bool _hasChildren = true;
    private bool _excludesDaemons;

    /// <summary>Starts the program.</summary>
    /// <param name="program">The program.</param>
    /// <param name="hidden">Descriptors that it must not inherit.</param>
    /// <param name="onExit">Called on another thread when a child has exited.</param>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    public UnixProcessGroup(LockedProgram program, SafeHandle[] hidden, Action onExit)
    {
        if (OperatingSystem.IsLinux())
        {
            _ = Libc.Control(Libc.SetName, LockGuard.Name); // so that killall chirps spares the guard
            _adoptsOrphans = Libc.Control(Libc.SetChildSubreaper, 1) == 0;
        }

        Id = Spawn(program, hidden);
        _ = Libc.StartSession(); // Ctrl-Z, and signals to the group of chirps lock, must not reach the guard
        new Thread(() => Reap(onExit)) { IsBackground = true, Name = "children" }.Start();
    }

    public int Id { get; }

    public int? ExitCode => _exitCode == Running ? null : _exitCode;

    public bool IsRunning
    {
        get
        {
            if (ExitCode is null)
            {
                return true;
            }

            if (!_adoptsOrphans)
            {
                return _hasOwnGroup && Libc.Signal(-Id, 0) == 0;
            }

            return _hasChildren && (!_excludesDaemons || Members().Any());
        }
    }

    /// <summary>Kills what can still be found of a program whose guard has died.</summary>
    public static void KillOrphaned(int program)
    {
        var descendants = ProcessTable.DescendantsOf(program); // first, because the tree falls apart when a process in it ends
        _ = Libc.Signal(-program, Libc.SigKill);
        _ = Libc.Signal(program, Libc.SigKill);
        descendants.ForEach(static one => _ = Libc.Signal(one.Id, Libc.SigKill));
    }

    public void ExcludeDaemons() => _excludesDaemons = true;

    public void Terminate() => Signal(Libc.SigTerm);

    public void Kill() => Signal(Libc.SigKill);

    private static bool HasTerminal()
    {
        try
        {
            File.OpenHandle("/dev/tty", share: FileShare.ReadWrite).Dispose();
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Not <c>Process.Start</c>: it cannot create a group, and passes on that .NET ignores SIGPIPE, so that <c>yes | head</c> would report errors or never end.</summary>
    private int Spawn(LockedProgram program, SafeHandle[] hidden)
    {
        Span<long> actions = stackalloc long[Libc.OpaqueLength];
        Span<long> attributes = stackalloc long[Libc.OpaqueLength];
        Span<long> signals = stackalloc long[Libc.OpaqueLength];
        signals.Clear();
        Check(Libc.AddSignal(signals, Libc.SigPipe));
        Check(Libc.InitAttributes(attributes));
        Check(Libc.SetDefaultSignals(attributes, signals));
        Check(Libc.SetFlags(attributes, (short)(Libc.SpawnWithDefaultSignals | (_hasOwnGroup ? Libc.SpawnInNewGroup : 0))));
        Check(Libc.InitActions(actions));
        foreach (var handle in hidden)
        {
            Check(Libc.AddClose(actions, (int)handle.DangerousGetHandle()));
        }

        var environment = new List<string?>();
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
        {
            environment.Add($"{variable.Key}={variable.Value}");
        }

        Check(Libc.Spawn(out var id, program.Path, actions, attributes, [.. program.Command, null], [.. environment, null]));
        return id;

        static void Check(int error)
        {
            if (error != 0)
            {
                throw new Win32Exception(error);
            }
        }
    }

    private void Reap(Action onExit)
    {
        while (_hasChildren)
        {
            var child = Libc.WaitForChild(-1, out var status, 0);
            if (child == Id && ExitCode is null)
            {
                // As shells report it: 128 and the number of the signal, if one has ended the program.
                var signal = status & 0x7f;
                _exitCode = signal == 0 ? (status >> 8) & 0xff : 128 + signal;
            }

            _hasChildren = child > 0 || Marshal.GetLastPInvokeError() == Libc.Interrupted;
            onExit();
        }
    }

    /// <summary>Signals each process once.</summary>
    private void Signal(int signal)
    {
        if (_hasOwnGroup)
        {
            _ = Libc.Signal(-Id, signal);
        }
        else if (ExitCode is null)
        {
            _ = Libc.Signal(Id, signal);
        }

        foreach (var process in Members().Where(one => _hasOwnGroup ? one.Group != Id : one.Id != Id))
        {
            _ = Libc.Signal(process.Id, signal);
        }
    }

    private IEnumerable<ProcessTable.Entry> Members() => ProcessTable.DescendantsOf(Environment.ProcessId).Where(one => !_excludesDaemons || one.Session == _session);
}
