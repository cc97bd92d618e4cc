using System.Formats.Tar;
using System.Globalization;
using System.Text.RegularExpressions;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Backup;

/// <summary>Replaces the store in a directory by the content of an archive. Everything happens inside the directory, because it may be a mount point.</summary>
internal static partial class StoreFiles
{
    /// <summary>The file that makes a directory a store. It is added last and removed first.</summary>
    public const string CatalogName = "catalog.json";

    /// <summary>An entry after which the writer of an archive waits until the reader has stored the earlier ones.</summary>
    public const string CheckpointName = "checkpoint";

    private const string IncomingName = "incoming";

    private static readonly string[] _folders = [CatalogLog.Folder, Storage.OffsetsPath, Storage.TopicsPath];

    public static bool HasStore(string directory) => File.Exists(Path.Combine(directory, CatalogName));

    /// <summary>Whether a relative path is that of a file of a store.</summary>
    public static bool IsPart(string name) => PartName().IsMatch(name);

    /// <summary>Whether a relative path is that of a file of an archive.</summary>
    public static bool IsEntry(string name) => name is CatalogName or ArchiveWriter.ListName || IsPart(name);

    /// <summary>Checks that a directory is not the data directory of a node, in which the node would never find a store.</summary>
    /// <exception cref="ArgumentException">It is one.</exception>
    public static void CheckDirectory(string directory)
    {
        if (Directory.Exists(Path.Combine(directory, "outbox")) || Directory.Exists(Path.Combine(directory, "iggy")))
        {
            throw new ArgumentException($"{directory} is the data directory of a node. Its store is {Path.Combine(directory, "iggy", "NODE")}, with the name of the node");
        }
    }

    /// <summary>Whether an archive has the entry that its writer adds last.</summary>
    public static bool IsComplete(Stream archive)
    {
        using var tar = new TarReader(archive, leaveOpen: true);
        try
        {
            while (tar.GetNextEntry() is { } entry)
            {
                if (entry.Name == CatalogName)
                {
                    // Reading on fails if its content is cut off.
                    return tar.GetNextEntry() is null;
                }
            }
        }
        catch (Exception exception) when (exception is EndOfStreamException or InvalidDataException or FormatException or OverflowException)
        {
            // The archive is truncated or invalid.
        }

        return false;
    }

    /// <summary>Renames a complete archive, so that a crash does not undo it.</summary>
    public static void ReplaceBackup(string archive, string path)
    {
        File.Move(archive, path, overwrite: true);
        DiskSync.Directory(Path.GetDirectoryName(Path.GetFullPath(path))!);
    }

    /// <summary>Restores a backup. A store that the directory has is moved to a folder inside it.</summary>
    /// <returns>That folder; <see langword="null"/> if there was no store.</returns>
    /// <exception cref="IOException">A server uses the directory, or the disk has failed.</exception>
    /// <exception cref="InvalidDataException">The archive is not a complete backup. Nothing was changed.</exception>
    /// <exception cref="PartialRestoreException">The disk failed after the directory had changed.</exception>
    public static async Task<string?> RestoreAsync(Stream archive, string directory, CancellationToken cancellationToken)
    {
        _ = new DiskDirectory(directory);
        var held = Storage.Lock(directory);
        await using var released = held.ConfigureAwait(false);
        try
        {
            var incoming = BeginExtraction(directory);
            await foreach (var (name, entry) in RepackedArchive.ReadAsync(archive, cancellationToken).ConfigureAwait(false))
            {
                await ExtractAsync(name, entry, incoming, cancellationToken).ConfigureAwait(false);
            }

            CompleteExtraction(incoming);
            return InstallBackup(directory);
        }
        catch (EndOfStreamException exception)
        {
            throw Incomplete(exception);
        }
        finally
        {
            DeleteExtracted(directory);
        }
    }

    /// <summary>Writes the store that another node sends to stable storage, beside the current one. Reads nothing after its last entry.</summary>
    /// <param name="tar">The archive.</param>
    /// <param name="directory">The directory of the store.</param>
    /// <param name="confirm">Called for an entry <see cref="CheckpointName"/>.</param>
    /// <param name="cancellationToken">Stops the extraction.</param>
    /// <exception cref="InvalidDataException">The archive is not a complete store.</exception>
    public static async Task ExtractAsync(TarReader tar, string directory, Func<Task> confirm, CancellationToken cancellationToken)
    {
        var incoming = BeginExtraction(directory);
        try
        {
            while (await tar.GetNextEntryAsync(copyData: false, cancellationToken).ConfigureAwait(false) is { } entry)
            {
                if (entry.Name == CheckpointName)
                {
                    await confirm().ConfigureAwait(false);
                    continue;
                }

                await ExtractAsync(entry.Name, entry, incoming, cancellationToken).ConfigureAwait(false);
                if (entry.Name == CatalogName)
                {
                    CompleteExtraction(incoming);
                    return;
                }
            }
        }
        catch (Exception exception) when (exception is EndOfStreamException or FormatException or OverflowException)
        {
            throw Incomplete(exception);
        }

        throw Incomplete(null);
    }

    /// <summary>Makes the extracted store the current one.</summary>
    /// <returns>The folder with the former store; <see langword="null"/> if there was none.</returns>
    public static string? Install(string directory)
    {
        var former = Retire(directory);
        HostingRecord.Delete(directory);
        var incoming = Path.Combine(directory, IncomingName);
        MoveFolders(incoming, directory);
        DiskSync.Directory(directory);
        File.Move(Path.Combine(incoming, CatalogName), Path.Combine(directory, CatalogName));
        DiskSync.Directory(directory);
        return former;
    }

    /// <summary>Moves the current store to a new folder inside its directory, and back if that fails.</summary>
    /// <returns>That folder; <see langword="null"/> if there was no store.</returns>
    public static string? Retire(string directory)
    {
        if (!HasStore(directory) && !_folders.Any(folder => Directory.Exists(Path.Combine(directory, folder))))
        {
            return null;
        }

        var former = NextFormer(directory);
        try
        {
            _ = new DiskDirectory(former);
            MoveCatalog(directory, former);
            DiskSync.Directory(directory);
            MoveFolders(directory, former);
            DiskSync.Directory(former);
            return former;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException && Directory.Exists(former))
        {
            MoveFolders(former, directory);
            MoveCatalog(former, directory);
            Directory.Delete(former);
            throw;
        }
    }

    /// <summary>Deletes what was extracted and not installed.</summary>
    public static void DeleteExtracted(string directory) => new ServerDisk(directory).Remove(IncomingName);

    private static string NextFormer(string directory)
        => Enumerable.Range(1, int.MaxValue).Select(number => Path.Combine(directory, string.Create(CultureInfo.InvariantCulture, $"former-{number}"))).First(static path => !Path.Exists(path));

    private static string? InstallBackup(string directory)
    {
        var (hadStore, former) = (HasStore(directory), NextFormer(directory));
        try
        {
            return Install(directory);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException && (!hadStore || Directory.Exists(former)))
        {
            var place = Directory.Exists(former) ? $" The former store is in {former}." : "";
            throw new PartialRestoreException($"{exception.Message.TrimEnd('.')}. The restore is incomplete: repeat it with --replace before you start the node.{place}", exception);
        }
    }

    private static InvalidDataException Incomplete(Exception? cause) => new("The archive is incomplete, or is not a backup of Chirps.", cause);

    /// <returns>An empty folder for the files.</returns>
    private static string BeginExtraction(string directory)
    {
        DeleteExtracted(directory);
        var incoming = Path.Combine(directory, IncomingName);
        _ = new DiskDirectory(incoming);
        return incoming;
    }

    private static void CompleteExtraction(string incoming)
    {
        Require(incoming, [CatalogName, ArchiveWriter.ListName, ArchiveWriter.OffsetsName, ArchiveWriter.CatalogLogName]);
        var listed = File.ReadAllLines(Path.Combine(incoming, ArchiveWriter.ListName));
        Require(incoming, listed);
        RemoveUnlisted(incoming, listed);
        _ = CatalogFile.TryRead(new DiskDirectory(incoming), out _);
    }

    private static void Require(string incoming, string[] names)
    {
        if (Array.Find(names, name => !File.Exists(Path.Combine(incoming, name))) is { } missing)
        {
            throw new InvalidDataException($"The archive is incomplete, or is not a backup of Chirps: {missing} is missing.");
        }
    }

    private static async Task ExtractAsync(string name, TarEntry entry, string incoming, CancellationToken cancellationToken)
    {
        if (entry.EntryType is not (TarEntryType.RegularFile or TarEntryType.V7RegularFile) || !IsEntry(name))
        {
            throw Incomplete(null);
        }

        var path = Path.Combine(incoming, name);
        var folder = new DiskDirectory(Path.GetDirectoryName(path)!);
        var file = File.Create(path);
        await using var closed = file.ConfigureAwait(false);
        await (entry.DataStream ?? Stream.Null).CopyToAsync(file, cancellationToken).ConfigureAwait(false);
        if (file.Length != entry.Length)
        {
            throw Incomplete(null);
        }

        await file.FlushAsync(cancellationToken).ConfigureAwait(false);
        DiskSync.File(file.SafeFileHandle);
        folder.Sync();
    }

    private static void RemoveUnlisted(string incoming, string[] names)
    {
        var topics = Path.Combine(incoming, Storage.TopicsPath);
        var listed = names.Select(name => Path.GetFullPath(name, Path.GetFullPath(incoming))).ToHashSet();
        _ = new DiskDirectory(topics);
        foreach (var file in Directory.GetFiles(topics, "*", SearchOption.AllDirectories).Where(file => !listed.Contains(Path.GetFullPath(file))))
        {
            File.Delete(file);
        }

        var deepestFirst = Directory.GetDirectories(topics, "*", SearchOption.AllDirectories).OrderByDescending(static folder => folder.Length);
        foreach (var folder in deepestFirst.Where(static folder => !Directory.EnumerateFileSystemEntries(folder).Any()))
        {
            Directory.Delete(folder);
        }
    }

    private static void MoveCatalog(string from, string to)
    {
        if (HasStore(from))
        {
            File.Move(Path.Combine(from, CatalogName), Path.Combine(to, CatalogName));
        }
    }

    private static void MoveFolders(string from, string to)
    {
        foreach (var folder in _folders.Where(folder => Directory.Exists(Path.Combine(from, folder))))
        {
            Directory.Move(Path.Combine(from, folder), Path.Combine(to, folder));
        }
    }

    [GeneratedRegex(@"^(catalog|offsets|topics/[0-9]+/[0-9]+)/([0-9]{20}\.(log|index)|end\.mark)\z")]
    private static partial Regex PartName();
}
