using System.Formats.Tar;
using System.Text.RegularExpressions;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Backup;

/// <summary>Replaces the store in a directory by the content of an archive.</summary>
internal static partial class StoreFiles
{
    /// <summary>The last entry of an archive.</summary>
    public const string CatalogName = CatalogFile.Name;

    /// <summary>An entry after which the writer of an archive waits until the reader has stored the earlier ones.</summary>
    public const string CheckpointName = "checkpoint";

    private const string IncomingName = "incoming";

    /// <inheritdoc cref="StoreSwap.HasStore"/>
    public static bool HasStore(string directory) => StoreSwap.HasStore(directory);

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

    /// <summary>Verifies a backup, and restores it atomically. A store that the directory has is moved to a folder inside it.</summary>
    /// <param name="archive">The backup.</param>
    /// <param name="directory">The directory of the store.</param>
    /// <param name="acceptDamage">Gets the damaged messages and offsets. Without it, they prevent the restore.</param>
    /// <param name="cancellationToken">Stops the extraction.</param>
    /// <returns>That folder; <see langword="null"/> if there was no store.</returns>
    /// <exception cref="IOException">A server uses the directory, or the disk has failed. Nothing was changed.</exception>
    /// <exception cref="InvalidDataException">The archive is incomplete or damaged. Nothing was changed.</exception>
    /// <exception cref="PartialRestoreException">The disk failed after the directory had changed.</exception>
    public static async Task<string?> RestoreAsync(Stream archive, string directory, Action<FileFinding>? acceptDamage = null, CancellationToken cancellationToken = default)
    {
        _ = new DiskDirectory(directory);
        var held = Storage.Lock(directory);
        await using var released = held.ConfigureAwait(false);
        var incoming = Path.Combine(directory, IncomingName);
        try
        {
            var findings = await BeginExtraction(directory).ExtractBackupAsync(archive, cancellationToken).ConfigureAwait(false);
            findings.FindAll(static finding => finding.Verdict == FileVerdict.Loss).ForEach(acceptDamage ?? Refuse);
            var folder = new DiskDirectory(incoming);
            folder.Create(StoreSwap.RestoredName).Dispose();
            folder.Sync();
            StoreSwap.BeginInstall(directory, incoming);
        }
        finally
        {
            DeleteExtracted(directory);
        }

        try
        {
            return StoreSwap.Finish(directory);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new PartialRestoreException($"{exception.Message.TrimEnd('.')}. The restore is incomplete: repeat it with --replace. Nothing in {directory} was deleted.", exception);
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

                await incoming.AddAsync(entry.Name, entry, cancellationToken).ConfigureAwait(false);
                if (entry.Name == CatalogName)
                {
                    incoming.CompleteMove();
                    return;
                }
            }
        }
        catch (Exception exception) when (exception is EndOfStreamException or FormatException or OverflowException)
        {
            throw ExtractedStore.Incomplete(exception);
        }

        throw ExtractedStore.Incomplete(null);
    }

    /// <summary>Makes the extracted store the current one.</summary>
    /// <returns>The folder with the former store; <see langword="null"/> if there was none.</returns>
    public static string? Install(string directory)
    {
        StoreSwap.BeginInstall(directory, Path.Combine(directory, IncomingName));
        return StoreSwap.Finish(directory);
    }

    /// <inheritdoc cref="StoreSwap.Retire"/>
    public static string? Retire(string directory) => StoreSwap.Retire(directory);

    /// <summary>Deletes what was extracted and not installed.</summary>
    public static void DeleteExtracted(string directory) => new ServerDisk(directory).Remove(IncomingName);

    private static void Refuse(FileFinding damage)
        => throw new InvalidDataException($"The backup is damaged in {damage.Path}: {damage.Problem}. Nothing was changed. --accept-damage restores the rest.");

    private static ExtractedStore BeginExtraction(string directory)
    {
        DeleteExtracted(directory);
        return new ExtractedStore(Path.Combine(directory, IncomingName));
    }

    [GeneratedRegex(@"^(catalog|offsets|topics/[0-9]+/[0-9]+)/([0-9]{20}\.(log|index)|end\.mark)\z")]
    private static partial Regex PartName();
}
