using System.Runtime.CompilerServices;
using System.Runtime.ExceptionServices;

namespace Chirps.Tests;

/// <summary>Environment settings for the whole test run, including child processes.</summary>
internal static class TestEnvironment
{
    /// <summary>Keeps development certificates in each test's data directory, so that tests do not share an authority or write to the user's home.</summary>
    [ModuleInitializer]
    internal static void KeepCertificatesApart() => Environment.SetEnvironmentVariable("CHIRPS_DEVELOPMENT_CERTIFICATES", "dev-certs");

    /// <summary>A test's folder outlives its nodes, also in memory or in a container. Released programs would refuse the option <c>Mesh:Disk</c>, but ignore this variable.</summary>
    [ModuleInitializer]
    internal static void TakeDisksAsLasting() => Environment.SetEnvironmentVariable("CHIRPS_AUTO_DISK", "Lasting");

    /// <summary>Reduces JIT optimization in child processes. There are about a hundred, which live for a few seconds each and would spend a quarter of that on it.</summary>
    [ModuleInitializer]
    internal static void CompileLessInChildren()
    {
        Environment.SetEnvironmentVariable("DOTNET_TieredPGO", "0");
        Environment.SetEnvironmentVariable("DOTNET_TC_CallCountingDelayMs", "3E8"); // hexadecimal
        Environment.SetEnvironmentVariable("DOTNET_TC_CallCountThreshold", "3E8");
        Environment.SetEnvironmentVariable("DOTNET_EnableWriteXorExecute", "0");
        Environment.SetEnvironmentVariable("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
    }

    /// <summary>A stopped client of Orleans 10.4 throws on the thread pool if a call for its observer was still queued there. That would end the run. Other exceptions still do.</summary>
    [ModuleInitializer]
    internal static void SurviveLateCallsOfStoppedClients()
        => ExceptionHandling.SetUnhandledExceptionHandler(static exception => exception is ObjectDisposedException { ObjectName: "OutsideRuntimeClient" });

    /// <summary>A directory on a real disk, for tests of the disk itself.</summary>
    public static string DiskDirectory { get; private set; } = "";

    /// <summary>Moves temporary files to memory. Nodes sync every durable message, which can take seconds on a busy disk.</summary>
    [ModuleInitializer]
    internal static void KeepTemporaryFilesInMemory()
    {
        const string Memory = "/dev/shm";
        const long RoomNeeded = 4L << 30;
        DiskDirectory = Path.GetTempPath();
        if (OperatingSystem.IsLinux() && Directory.Exists(Memory) && new DriveInfo(Memory).AvailableFreeSpace >= RoomNeeded)
        {
            Environment.SetEnvironmentVariable("TMPDIR", Memory);
        }
    }
}
