using Chirps.Channels.Monitoring;
using Chirps.Channels.Queuing;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backup;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Channels.Backend;

/// <summary>Verifies the files of durable messages, and changes none of them.</summary>
internal static class DurableFiles
{
    /// <summary>Checks the directory of a store whose server is stopped, except the file <c>hosting</c>.</summary>
    public static IEnumerable<FileFinding> CheckStore(string directory)
    {
        if (StoreSwap.IsUnfinished(directory))
        {
            return [new FileFinding(directory, FileVerdict.Repairable, "a restore or move was interrupted, so its files were not checked", "The node completes it")];
        }

        return Guard(directory, () => CheckParts(directory));
    }

    /// <summary>Checks the directory <c>outbox/NODE</c>.</summary>
    public static IEnumerable<FileFinding> CheckOutbox(string directory) => Guard(directory, () =>
    [
        .. CheckQueued(directory),
        .. RefusedMessages.Check(Path.Combine(directory, "refused")),
        .. KnownServers.Check(Path.Combine(directory, "cluster")),
        .. ProtocolRecord.Check(Path.Combine(directory, "server")),
        .. StoreMemory.Check(directory),
    ]);

    /// <summary>Checks a backup, for which it is unpacked into a temporary directory. The paths of the findings are names in the archive, or empty for all of it.</summary>
    /// <exception cref="IOException">The archive cannot be read, or the temporary directory has no room for it.</exception>
    public static async Task<IEnumerable<FileFinding>> CheckBackupAsync(Stream archive, CancellationToken cancellationToken = default)
    {
        var scratch = Directory.CreateTempSubdirectory("chirps-check-").FullName;
        try
        {
            var findings = await new ExtractedStore(scratch).ExtractBackupAsync(archive, cancellationToken).ConfigureAwait(false);
            return findings.ConvertAll(static finding => finding.Verdict == FileVerdict.Loss ? finding with { AtStart = "'chirps iggy restore --accept-damage' restores the rest" } : finding);
        }
        catch (InvalidDataException exception)
        {
            return [new FileFinding("", FileVerdict.Blocked, exception.Message.TrimEnd('.'), "'chirps iggy restore' refuses it")];
        }
        finally
        {
            Directory.Delete(scratch, recursive: true);
        }
    }

    /// <summary>Returns the directories of all partitions in a store, as <see cref="Storage.PathOf(TopicState, uint)"/> names them.</summary>
    public static IEnumerable<string> PartitionsIn(string directory)
    {
        var disk = new ServerDisk(directory);
        return disk.DirectoriesIn(Storage.TopicsPath).Select(static topic => $"{Storage.TopicsPath}/{topic}")
            .SelectMany(topic => disk.DirectoriesIn(topic).Select(partition => $"{topic}/{partition}"))
            .Where(static path => !path.Contains(ServerDisk.RemovedSuffix, StringComparison.Ordinal))
            .Order(StringComparer.Ordinal);
    }

    /// <summary>Returns the channel for the directory of each partition in a catalog.</summary>
    public static Dictionary<string, string> ChannelsOf(CatalogState catalog)
        => catalog.Topics.SelectMany(static topic => topic.Partitions.Select(partition => (Storage.PathOf(topic, partition.Key), topic.Name))).ToDictionary();

    private static List<FileFinding> CheckParts(string directory)
    {
        var catalog = new StoredCatalog(directory);
        if (catalog.Loss is { } loss)
        {
            return [new FileFinding(catalog.Copies[0].Path, FileVerdict.Blocked, loss, $"The server does not start. {StoredCatalog.Remedy}")];
        }

        var parts = catalog.Copies.Select(static copy => copy.Path).Prepend(catalog.FormatPath).Where(Path.Exists);
        List<FileFinding> findings = [.. catalog.FindRepairs().UnionBy(parts.Select(FileFinding.Intact), static finding => finding.Path)];
        var ofCopies = catalog.Copies.Where(catalog.IsCurrent).SelectMany(static copy => new LogCheck(copy.Path).ToFindings("", static (_, _) => true));
        findings.AddRange(ofCopies.Where(static finding => finding.Verdict != FileVerdict.Intact));
        findings.AddRange(CheckLog(Path.Combine(directory, Storage.OffsetsPath), "Readers continue at older offsets, and repeat messages"));
        var state = catalog.State ?? new CatalogState();
        var channels = ChannelsOf(state);
        var disk = new ServerDisk(directory);
        var ends = new PartitionEnds(disk, state);
        var lost = ends.FindLost();
        findings.AddRange(ends.Check());
        foreach (var (partition, end) in lost)
        {
            findings.Add(new FileFinding(disk.At(partition), FileVerdict.Loss, $"its files are missing or from an older backup, so messages before offset {end} are lost", Skips(channels[partition])));
        }

        foreach (var partition in PartitionsIn(directory).Except(lost.Keys))
        {
            var path = disk.At(partition);
            findings.AddRange(channels.TryGetValue(partition, out var channel)
                ? CheckLog(path, Skips(channel))
                : [new FileFinding(path, FileVerdict.Loss, "the catalog does not know these messages", $"The server moves them to the folder {Storage.QuarantinePath}")]);
        }

        return findings;
    }

    private static string Skips(string channel) => $"The server skips these messages of the channel {channel}, and serves the others";

    private static List<FileFinding> CheckLog(string path, string loss) => Directory.Exists(path) ? Guard(path, () => new LogCheck(path).ToFindings(loss)) : [];

    private static List<FileFinding> CheckQueued(string directory)
    {
        const string Loss = "The node reports the queued messages in it as lost, and sends the others";
        var path = Path.Combine(directory, Outbox.LogFolder);
        var log = new LogCheck(path);
        var checkpoint = new OutboxCheckpoint(directory, log.NextOffset);
        return !log.HasSegments && checkpoint.ProvesLog
            ? [new FileFinding(path, FileVerdict.Loss, "all its segments are missing", "The node starts with an empty outbox. Messages that were queued are lost"), .. checkpoint.Findings]
            : [.. log.ToFindings(Loss, checkpoint.Left.Contains), .. checkpoint.Findings];
    }

    private static List<FileFinding> Guard(string path, Func<List<FileFinding>> check)
    {
        try
        {
            return check();
        }
        catch (NewerFormatException newer)
        {
            return [newer.In(path).ToFinding()];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            return [new FileFinding(path, FileVerdict.Blocked, exception.Message.TrimEnd('.'), "The node cannot open it")];
        }
    }
}
