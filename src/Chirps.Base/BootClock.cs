using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Chirps.Base;

/// <summary>
/// A monotonic clock that includes the time while the machine was suspended. On Linux and macOS,
/// <see cref="Stopwatch"/> excludes that time, so an expired lease or claim would look valid.
/// </summary>
internal static partial class BootClock
{
    private const int LinuxBootTime = 7;
    private const int MacMonotonic = 6;

    private static readonly int _clock = ClockOfThisSystem();

    public static long Nanoseconds
        => _clock != 0 && GetTime(_clock, out var time) == 0
            ? (time.Seconds * 1_000_000_000) + time.Nanoseconds
            : (long)(Stopwatch.GetTimestamp() * (1e9 / Stopwatch.Frequency));

    public static long Milliseconds => Nanoseconds / 1_000_000;

    private static int ClockOfThisSystem()
    {
        if (OperatingSystem.IsLinux())
        {
            return LinuxBootTime;
        }

        return OperatingSystem.IsMacOS() ? MacMonotonic : 0;
    }

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int GetTime(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private struct TimeSpec
    {
        public long Seconds;
        public long Nanoseconds;
    }
}
