using System.Formats.Tar;
using Chirps.Channels.Backend;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Backup;

/// <summary>Unpacks an archive to stable storage, and verifies it.</summary>
/// <param name="folder">An empty folder, which is created if necessary.</param>
internal sealed class ExtractedStore(string folder)
{
    private readonly DiskDirectory _root = new(folder);
    private readonly HashSet<string> _names = [];

    public static InvalidDataException Incomplete(Exception? cause) => new("The archive is incomplete, or is not a backup of Chirps.", cause);

    /// <summary>Unpacks a backup, and verifies every message.</summary>
    /// <returns>The state of its logs, with their names in the archive.</returns>
    /// <exception cref="InvalidDataException">The archive is incomplete, or its catalog is damaged.</exception>
    public async Task<List<FileFinding>> ExtractBackupAsync(Stream archive, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var (name, entry) in RepackedArchive.ReadAsync(archive, cancellationToken).ConfigureAwait(false))
            {
                await AddAsync(name, entry, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (EndOfStreamException exception)
        {
            throw Incomplete(exception);
        }

        // The list has no checksum, so it alone must not cause a deletion.
        var listed = ReadList();
        var channels = DurableFiles.ChannelsOf(ReadCatalog());
        var unknown = _names.Where(name => IsOfMessages(name) && !channels.ContainsKey(name[..name.LastIndexOf('/')])).ToArray();
        if (Array.Find(unknown, listed.Contains) is { } stray)
        {
            throw new InvalidDataException($"The catalog in the archive is damaged: it does not know {stray}.");
        }

        Remove(unknown);
        return [FileFinding.Intact(CatalogLog.Folder), .. DurableFiles.PartitionsIn(folder).Prepend(Storage.OffsetsPath).SelectMany(CheckLog)];
    }

    /// <summary>Writes one entry. It replaces an earlier one with the same name.</summary>
    public async Task AddAsync(string name, TarEntry entry, CancellationToken cancellationToken)
    {
        if (entry.EntryType is not (TarEntryType.RegularFile or TarEntryType.V7RegularFile) || !StoreFiles.IsEntry(name))
        {
            throw Incomplete(null);
        }

        var path = _root.PathOf(name);
        var parent = new DiskDirectory(Path.GetDirectoryName(path)!);
        var file = FileSystem.OpenStream(path, FileMode.Create);
        await using var closed = file.ConfigureAwait(false);
        await (entry.DataStream ?? Stream.Null).CopyToAsync(file, cancellationToken).ConfigureAwait(false);
        if (file.Length != entry.Length)
        {
            throw Incomplete(null);
        }

        file.File.Sync();
        parent.Sync();
        _names.Add(name);
    }

    /// <summary>Completes a store that another node has sent. Messages are not verified: damaged ones move with the store, which is not served meanwhile.</summary>
    /// <exception cref="InvalidDataException">The store is incomplete, or of a newer version.</exception>
    public void CompleteMove()
    {
        Remove(_names.Where(IsOfMessages).Except(ReadList()));
        _ = ReadCatalog();
    }

    private static bool IsOfMessages(string name) => name.StartsWith(Storage.TopicsPath, StringComparison.Ordinal);

    private HashSet<string> ReadList()
    {
        Require([CatalogFile.Name, ArchiveWriter.ListName, ArchiveWriter.OffsetsName, ArchiveWriter.CatalogLogName]);
        var listed = File.ReadAllLines(_root.PathOf(ArchiveWriter.ListName));
        Require(listed);
        return [.. listed];
    }

    private void Require(string[] names)
    {
        if (Array.Find(names, name => !_names.Contains(name)) is { } missing)
        {
            throw new InvalidDataException($"The archive is incomplete, or is not a backup of Chirps: {missing} is missing.");
        }
    }

    /// <summary>The catalog of an archive was written from memory, so an unreadable end is damage too.</summary>
    private CatalogState ReadCatalog()
    {
        var catalog = new StoredCatalog(folder);
        return catalog.State is null || catalog.Format == FileState.Damaged || new LogCheck(catalog.Copies[0].Path).TornBytes > 0
            ? throw new InvalidDataException("The catalog in the archive is damaged.")
            : catalog.State;
    }

    private IEnumerable<FileFinding> CheckLog(string name)
    {
        var log = new LogCheck(_root.PathOf(name));
        if (log.EndsInsideFrame && IsOfMessages(name))
        {
            // The server was writing this frame during the backup.
            using (var file = FileSystem.Open(log.LastSegment, FileMode.Open))
            {
                file.Truncate(file.Length - log.TornBytes);
                file.Sync();
            }

            log = new LogCheck(_root.PathOf(name));
        }

        return log.ToFindings("").Select(finding => finding with { Path = Path.GetRelativePath(folder, finding.Path).Replace('\\', '/') });
    }

    /// <summary>Deletes files, and the folders that they leave empty.</summary>
    private void Remove(IEnumerable<string> names)
    {
        foreach (var path in names.Select(_root.PathOf))
        {
            FileSystem.Delete(path);
            var parent = Path.GetDirectoryName(path)!;
            for (; !Directory.EnumerateFileSystemEntries(parent).Any(); parent = Path.GetDirectoryName(parent)!)
            {
                FileSystem.DeleteDirectory(parent);
            }

            DiskSync.Directory(parent);
        }
    }
}
