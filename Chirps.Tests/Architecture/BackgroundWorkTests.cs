using System.Text.RegularExpressions;

namespace Chirps.Tests.Architecture;

/// <summary>An exception on a timer, a thread or the thread pool ends the application's process. Tasks keep theirs, so they need no guard.</summary>
public sealed class BackgroundWorkTests
{
    [Fact]
    public void Libraries_use_only_guarded_timers() => Assert.Equal(
        ["GuardedCancellation", "GuardedTimer"],
        FilesWith(@"\bnew [\w.]*\bTimer\(|\bTimer\?? _\w+|\.CreateTimer\("));

    /// <summary>The other three only start or complete a task.</summary>
    [Fact]
    public void Libraries_queue_only_guarded_work() => Assert.Equal(
        ["GuardedWork", "IggyConnection", "PartitionLog.Commit", "PendingRequest"],
        FilesWith(@"QueueUserWorkItem|RegisterWaitForSingleObject|\basync void\b"));

    /// <summary>Before you add one, decide what its failure does, and add that to "Threads" in docs/contributors/architecture.md.</summary>
    [Fact]
    public void Libraries_start_only_known_threads() => Assert.Equal(
        ["DualEndpoint", "EventLoop", "LogCommitter", "MeshLoop", "QuicEndpoint", "RaftNode", "SharedLog", "SocketLoop", "TlsWarmUp", "UdpCarrier", "Watchdog", "WorkThread"],
        FilesWith(@"\bnew Thread\("));

    /// <summary>Only these log through a queue, and so never wait for the application's logger.</summary>
    [Fact]
    public void The_names_of_threads_have_the_prefix_of_Chirps() => Assert.Equal(
        ["Watchdog", "WorkThread"], // their callers choose the name
        FilesWith($@"\bnew Thread\((?!.*Name = \$?""{LogQueue.ThreadPrefix})"));

    private static IEnumerable<string> FilesWith(string pattern) => Repository.Libraries
        .SelectMany(static project => Repository.Sources(Path.GetDirectoryName(project)!))
        .Where(file => Regex.IsMatch(File.ReadAllText(file), pattern))
        .Select(static file => Path.GetFileNameWithoutExtension(file))
        .Order(StringComparer.Ordinal);
}
