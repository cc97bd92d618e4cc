using Chirps.Iggy.Embedded;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Backup;

/// <summary>Brings a restored store to <c>iggy/NODE</c>: at the restore if the data directory knows its node, and otherwise when that node starts.</summary>
internal static partial class StorePlace
{
    private const string Kind = "iggy";

    /// <summary>Returns the directory to restore to, for a path that names a store or a data directory.</summary>
    /// <exception cref="ArgumentException">Several nodes are possible.</exception>
    public static string Find(string path)
    {
        var full = FullPath(path);
        var owned = StoresIn(full);
        if (owned.Length > 0)
        {
            var hosted = Array.FindAll(owned, StoreSwap.HasStore);
            var chosen = hosted.Length == 1 ? hosted : owned;
            return chosen.Length == 1 ? chosen[0] : throw new ArgumentException($"several nodes use {path}. Name the store of one: {string.Join(", ", owned)}");
        }

        // Usually the name of the lost node, in the data directory of its successor.
        return !StoreSwap.HasStore(full) && StoresIn(DataDirectoryOf(full)) is [var only] && only != full ? only : path;
    }

    /// <summary>Says what a node needs to serve a restored store; <see langword="null"/> if it only has to start.</summary>
    public static string? Advice(string directory)
    {
        var full = FullPath(directory);
        var data = DataDirectoryOf(full);
        var advice = new List<string>();
        if (!StoresIn(data).Contains(full))
        {
            advice.Add($"No node is known to use this directory. A node serves the store if it has Backends:Iggy:DataDirectory = {full}, or Mesh:DataDirectory = {data} and no other store.");
        }

        if (FileStatus.Of(data) is { Owner: not 0 and var owner } && FileStatus.Of(Path.Combine(full, StoreFiles.CatalogName))?.Owner != owner)
        {
            advice.Add($"The owner of {data} cannot open the restored files. Before you start the node, run: chown -R {owner} '{data}'");
        }

        return advice.Count > 0 ? string.Join(' ', advice) : null;
    }

    /// <summary>Prepares the store of a starting node that may host.</summary>
    /// <exception cref="MeshConfigurationException">That failed. The node must not serve an empty store instead.</exception>
    public static void Prepare(INodeContext node, ILogger log)
    {
        var directory = IggyHost.DirectoryOf(node);
        try
        {
            Prepare(node.Options.Backends.Iggy.DataDirectory.Length > 0 ? null : node.Options.Mesh.DataDirectory, directory, log);
            var usual = DataDirectory.FolderOf(node.Options.Mesh.DataDirectory, Kind, node.Self);
            if (FullPath(usual) != FullPath(directory) && File.Exists(Path.Combine(usual, StoreSwap.RestoredName)))
            {
                LogNotServed(log, usual, directory);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new MeshConfigurationException("Chirps:Mesh:DataDirectory", $"the store in {directory} cannot be read or prepared: {exception.Message}", exception);
        }
    }

    /// <summary>Completes an interrupted restore or move. If the node has no store, it takes one that was restored into its data directory for no known node.</summary>
    /// <param name="data">The data directory; <see langword="null"/> if the store is configured to be elsewhere.</param>
    /// <param name="directory">The directory of the node's store.</param>
    /// <param name="log">The logger.</param>
    public static void Prepare(string? data, string directory, ILogger log)
    {
        Finish(directory);
        foreach (var place in data is null ? [] : UnownedPlaces(FullPath(data)).Except([FullPath(directory)]))
        {
            // The mark is renamed before the first part moves, so that only this node continues after a crash.
            var mark = Path.Combine(place, StoreSwap.RestoredName);
            var claim = $"{mark}-for-{Path.GetFileName(directory)}";
            if (StoreSwap.IsRestoring(place))
            {
                Finish(place);
            }

            if (File.Exists(claim) || (File.Exists(mark) && !StoreSwap.HasStore(directory)))
            {
                Take(place, mark, claim, directory);
                LogTaken(log, place, directory);
            }
            else if (File.Exists(mark))
            {
                LogNotServed(log, place, directory);
            }
        }
    }

    private static void Take(string place, string mark, string claim, string directory)
    {
        using var held = Storage.Lock(place);
        if (!File.Exists(claim))
        {
            StoreSwap.Retire(directory);
            FileSystem.Move(mark, claim);
        }

        DiskSync.Directory(place);
        StoreSwap.MoveIn(place, directory);
        FileSystem.Delete(claim);
        DiskSync.Directory(place);
    }

    private static void Finish(string directory)
    {
        if (StoreSwap.IsUnfinished(directory))
        {
            using var held = Storage.Lock(directory);
            StoreSwap.Finish(directory);
        }
    }

    private static string[] UnownedPlaces(string data)
    {
        var stores = Path.Combine(data, Kind);
        return Directory.Exists(stores) ? [data, stores, .. Directory.GetDirectories(stores).Except(StoresIn(data)).Order(StringComparer.Ordinal)] : [data];
    }

    /// <summary>Returns the directories for the stores of the nodes that have run with a data directory.</summary>
    private static string[] StoresIn(string data)
        => Directory.Exists(data) ? [.. NodeFile.Generation.NodesIn(data).Select(node => DataDirectory.FolderOf(data, Kind, node)).Order(StringComparer.Ordinal)] : [];

    private static string DataDirectoryOf(string full)
    {
        var stores = Path.GetFileName(full) == Kind ? full : Path.GetDirectoryName(full);
        return Path.GetFileName(stores) == Kind ? Path.GetDirectoryName(stores)! : full;
    }

    private static string FullPath(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    [LoggerMessage(3227, LogLevel.Information, "This node takes the store that was restored to {Path}, and keeps it in {Directory}")]
    private static partial void LogTaken(ILogger logger, string path, string directory);

    [LoggerMessage(3228, LogLevel.Warning, "The store that was restored to {Path} is not served, because this node has one in {Directory}")]
    private static partial void LogNotServed(ILogger logger, string path, string directory);
}
