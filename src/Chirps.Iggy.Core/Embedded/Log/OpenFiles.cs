using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>Limits how many files of logs have a descriptor, by closing those that were used longest ago. Thread-safe.</summary>
/// <remarks>Waiting for the error of the system would be too late: without a free descriptor, .NET can neither start a thread nor load an assembly.</remarks>
/// <param name="max">The limit. Files that are in use at the same moment can exceed it.</param>
internal sealed partial class OpenFiles(int max)
{
    /// <summary>The descriptors that are left to the runtime, which takes two for each assembly.</summary>
    private const long Reserved = 512;

    private const int FilesMin = 16;

    /// <summary>This fraction (1/8) of the files is closed at once, so that they are not sorted for each one.</summary>
    private const int ClosedShare = 8;

    // RLIMIT_NOFILE
    private const int LinuxResource = 7;
    private const int BsdResource = 8;

    private readonly ConcurrentDictionary<DiskFile, bool> _open = new();

    /// <summary>The limit that all stores and outboxes of this process share.</summary>
    public static OpenFiles OfProcess { get; } = new(ShareOf(ProcessLimit()));

    public int Count => _open.Count;

    /// <summary>Returns how many of a process's descriptors logs may use. As many remain for connections and the application.</summary>
    public static int ShareOf(int processLimit) => (int)Math.Max(FilesMin, (processLimit - Reserved) / 2);

    public void Add(DiskFile file) => _open[file] = true;

    public void Remove(DiskFile file) => _open.TryRemove(file, out _);

    /// <summary>Closes files if no further one may be opened.</summary>
    public void MakeRoom()
    {
        if (Count < max)
        {
            return;
        }

        foreach (var file in _open.Keys.OrderBy(static file => file.UsedAt).TakeWhile(_ => Count >= max - (max / ClosedShare)))
        {
            file.CloseIfIdle();
        }
    }

    private static int ProcessLimit()
    {
        // Two numbers, which have 64 bits also on some 32-bit systems.
        Span<nuint> softAndHard = stackalloc nuint[4];
        if (OperatingSystem.IsWindows() || GetLimit(OperatingSystem.IsLinux() ? LinuxResource : BsdResource, softAndHard) != 0)
        {
            return int.MaxValue;
        }

        return (int)Math.Min(softAndHard[0], (nuint)int.MaxValue);
    }

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, Span<nuint> limits);
}
