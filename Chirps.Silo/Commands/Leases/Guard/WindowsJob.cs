using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Chirps.Silo.Commands.Leases.Guard;

/// <summary>The processes of a program on Windows.</summary>
/// <remarks>The guard joins a job object before it starts the program, so every process is in it from its start, and Windows kills them if the guard dies.</remarks>
[SupportedOSPlatform("windows")]
internal sealed partial class WindowsJob : IProcessGroup
{
    private const int ProcessIdList = 3;
    private const int ExtendedLimitInformation = 9;
    private const uint BreakawayOk = 0x800;
    private const uint KillOnJobClose = 0x2000;
    private const int ProcessesMax = 1024;
    private const nint CurrentProcess = -1;

    private readonly nint _job; // closed when the guard ends
    private readonly Process _program;

    /// <summary>Starts the program.</summary>
    /// <param name="program">The program.</param>
    /// <param name="onExit">Called on another thread when it has exited.</param>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    public WindowsJob(LockedProgram program, Action onExit)
    {
        _job = CreateJob(0, 0);
        var limits = new Limits { Flags = KillOnJobClose | BreakawayOk };
        if (_job == 0 || !SetLimits(_job, ExtendedLimitInformation, limits, Environment.Is64BitProcess ? Limits.Bytes64 : Limits.Bytes32) || !Assign(_job, CurrentProcess))
        {
            throw new Win32Exception();
        }

        _program = Process.Start(program.Path, program.Command[1..]);
        _program.Exited += (_, _) => onExit();
        _program.EnableRaisingEvents = true;
    }

    public int Id => _program.Id;

    public int? ExitCode => _program.HasExited ? _program.ExitCode : null;

    public bool IsRunning => !_program.HasExited || Members().Count > 0;

    public void ExcludeDaemons()
    {
        // A process that was created with CREATE_BREAKAWAY_FROM_JOB is not in the job.
    }

    public void Terminate() => ForEach(static process => process.CloseMainWindow());

    public void Kill() => ForEach(static process => process.Kill());

    [LibraryImport("kernel32", EntryPoint = "CreateJobObjectW", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial nint CreateJob(nint attributes, nint name);

    [LibraryImport("kernel32", EntryPoint = "SetInformationJobObject", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool SetLimits(nint job, int kind, in Limits limits, int bytes);

    [LibraryImport("kernel32", EntryPoint = "AssignProcessToJobObject", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool Assign(nint job, nint process);

    [LibraryImport("kernel32", EntryPoint = "QueryInformationJobObject")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool Query(nint job, int kind, Span<byte> information, int bytes, nint returned);

    private void ForEach(Action<Process> action)
    {
        foreach (var id in Members())
        {
            try
            {
                using var process = Process.GetProcessById(id);
                action(process);
            }
            catch (Exception exception) when (exception is ArgumentException or InvalidOperationException or Win32Exception)
            {
                // The process has ended.
            }
        }
    }

    /// <summary>Returns the processes of the job without the guard, at most <see cref="ProcessesMax"/>.</summary>
    private List<int> Members()
    {
        // JOBOBJECT_BASIC_PROCESS_ID_LIST: the number of all processes, the number of those in the list, and their ids.
        Span<byte> list = new byte[sizeof(long) + (ProcessesMax * nint.Size)];
        _ = Query(_job, ProcessIdList, list, list.Length, 0); // a list that is too short is an error, but is filled
        var count = MemoryMarshal.Read<int>(list[sizeof(int)..]);
        var ids = MemoryMarshal.Cast<byte, nint>(list[sizeof(long)..])[..count].ToArray();
        return [.. ids.Select(static id => (int)id).Where(static id => id != Environment.ProcessId)];
    }

    /// <summary><c>JOBOBJECT_EXTENDED_LIMIT_INFORMATION</c>, of which only the flags are set.</summary>
    [StructLayout(LayoutKind.Explicit, Size = Bytes64)]
    private struct Limits
    {
        public const int Bytes32 = 112;
        public const int Bytes64 = 144;

        [FieldOffset(16)]
        public uint Flags;
    }
}
