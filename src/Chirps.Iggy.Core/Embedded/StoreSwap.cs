using System.Globalization;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Embedded;

/// <summary>Replaces or removes the store in a directory atomically. Everything happens inside the directory, because it may be a mount point.</summary>
/// <remarks>
/// A store has several parts, which are renamed one by one. The name of a folder records the step, so that <see cref="Finish"/> can continue after a crash:
/// the new store waits in <c>replacement</c> while the old one moves through <c>retiring</c> to <c>former-N</c>, and then moves out of <c>installing</c>.
/// </remarks>
internal static class StoreSwap
{
    /// <summary>An empty file in a store that was restored, and that no server has opened since.</summary>
    public const string RestoredName = "restored";

    private const string ReplacementName = "replacement";
    private const string RetiringName = "retiring";
    private const string InstallingName = "installing";

    /// <summary>The file in which a node records who has received its store. It does not apply to a new one.</summary>
    private const string HostingName = "hosting";

    private static readonly string[] _catalogParts = [.. CatalogLog.Folders, CatalogFile.Name];
    private static readonly string[] _parts = [PartitionEnds.Name, Storage.OffsetsPath, Storage.TopicsPath, .. _catalogParts];

    /// <summary>Whether a directory has a store, or has one after <see cref="Finish"/>. Any part of the catalog counts, because the others may be lost.</summary>
    public static bool HasStore(string directory) => IsInstalling(directory) || (!Has(directory, RetiringName) && Has(directory, _catalogParts));

    public static bool IsUnfinished(string directory) => IsInstalling(directory) || Has(directory, RetiringName);

    /// <summary>Whether a restored store waits for <see cref="Finish"/>. Safe for a directory that may have an application's folders with these names.</summary>
    public static bool IsRestoring(string directory) => Has(directory, Path.Combine(ReplacementName, RestoredName), Path.Combine(InstallingName, RestoredName));

    /// <summary>Decides that a complete store on stable storage replaces the current one. <see cref="Finish"/> must follow.</summary>
    /// <exception cref="IOException">Nothing is decided.</exception>
    public static void BeginInstall(string directory, string folder)
    {
        Finish(directory);
        FileSystem.MoveDirectory(folder, Path.Combine(directory, ReplacementName));
    }

    /// <summary>Moves the current store to a new folder inside its directory.</summary>
    /// <returns>That folder; <see langword="null"/> if there was no store.</returns>
    public static string? Retire(string directory)
    {
        if (!Has(directory, [RetiringName, .. _parts]))
        {
            return null;
        }

        var retiring = Path.Combine(directory, RetiringName);
        new SpaceReserve(directory).SpendOn(() => MoveParts(directory, retiring)); // a folder needs space too
        var names = Enumerable.Range(1, int.MaxValue).Select(static number => string.Create(CultureInfo.InvariantCulture, $"former-{number}"));
        var former = Path.Combine(directory, names.First(name => !Has(directory, name)));
        FileSystem.MoveDirectory(retiring, former);
        DiskSync.Directory(directory);
        return former;
    }

    /// <summary>Executes the remaining steps, if there are any.</summary>
    /// <returns>The folder to which this call has moved the former store, if it did.</returns>
    public static string? Finish(string directory)
    {
        if (!IsUnfinished(directory))
        {
            return null;
        }

        DiskSync.Directory(directory);
        var installing = Path.Combine(directory, InstallingName);
        var former = Directory.Exists(installing) ? null : Retire(directory);
        if (Has(directory, ReplacementName))
        {
            FileSystem.MoveDirectory(Path.Combine(directory, ReplacementName), installing);
            DiskSync.Directory(directory);
        }

        if (Directory.Exists(installing))
        {
            MoveIn(installing, directory);
            FileSystem.DeleteDirectory(installing, recursive: true);
            DiskSync.Directory(directory);
        }

        return former;
    }

    /// <summary>Moves a store, or the rest of it, to a directory that has no other one.</summary>
    public static void MoveIn(string from, string directory)
    {
        new DiskDirectory(directory).Delete(HostingName);
        MoveParts(from, directory);
    }

    private static void MoveParts(string from, string to)
    {
        var target = new DiskDirectory(to);
        MoveParts(from, target, _parts);

        // The mark says that the store is complete, so it must not arrive first.
        MoveParts(from, target, [RestoredName]);
    }

    private static void MoveParts(string from, DiskDirectory target, string[] parts)
    {
        foreach (var part in parts)
        {
            var source = Path.Combine(from, part);
            if (Directory.Exists(source))
            {
                FileSystem.MoveDirectory(source, target.PathOf(part));
            }
            else if (File.Exists(source))
            {
                FileSystem.Move(source, target.PathOf(part), overwrite: true);
            }
        }

        target.Sync();
        DiskSync.Directory(from);
    }

    private static bool IsInstalling(string directory) => Has(directory, ReplacementName, InstallingName);

    private static bool Has(string directory, params string[] names) => Array.Exists(names, name => Path.Exists(Path.Combine(directory, name)));
}
