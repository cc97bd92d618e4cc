using System.Formats.Tar;
using System.Text;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Backup;

/// <summary>
/// Writes an embedded store to a tar archive, while its server runs. The archive has every message that was confirmed before, and no reader's progress is ahead of its messages. Its last
/// entry is <see cref="StoreFiles.CatalogName"/>, so an incomplete archive is never taken for a store.
/// </summary>
/// <param name="tar">The archive.</param>
/// <param name="directory">The directory of the store.</param>
internal sealed class ArchiveWriter(TarWriter tar, string directory)
{
    /// <summary>The entry that lists the files of messages. Other entries were deleted from the store after they were written.</summary>
    public const string ListName = "files.txt";

    private readonly Dictionary<string, long> _lengths = [];

    // How far the open logs were confirmed before their files were read. The archive gets an end mark for them, so that later damage is not taken for an interrupted write.
    private readonly Dictionary<string, ulong> _ends = [];

    /// <summary>The entry with the progress of readers.</summary>
    public static string OffsetsName => $"{Storage.OffsetsPath}/{LogSegment.NameOf(0)}";

    /// <summary>The entry with the streams, topics and users.</summary>
    public static string CatalogLogName => $"{CatalogLog.Folder}/{LogSegment.NameOf(0)}";

    /// <summary>Writes the files of messages, except those that are unchanged since an earlier call.</summary>
    /// <returns>The names of all files.</returns>
    public async Task<List<string>> WriteMessagesAsync(CatalogState catalog, CancellationToken cancellationToken)
    {
        var names = new List<string>();
        // The group log contains progress, so it must not be newer than the channels.
        foreach (var topic in catalog.Topics.OrderBy(static topic => topic.Name != DurableChannels.GroupLog))
        {
            foreach (var partition in topic.Partitions)
            {
                names.AddRange(await WritePartitionAsync(Storage.PathOf(topic, partition.Key), cancellationToken).ConfigureAwait(false));
            }
        }

        return names;
    }

    /// <summary>Writes the store, and completes the archive.</summary>
    /// <exception cref="IOException">A file is lost or cannot be read, or the archive cannot be written.</exception>
    public async Task WriteStoreAsync(Storage store, CancellationToken cancellationToken)
    {
        var offsets = store.Offsets.All();
        var catalog = store.State;
        foreach (var topic in catalog.Topics)
        {
            NoteEnds(store, topic);
        }

        var names = await WriteMessagesAsync(catalog, cancellationToken).ConfigureAwait(false);

        // Only the running store knows whether the files that were not found were deleted on purpose.
        if (store.FindLoss() is not null || store.IsClosed)
        {
            throw new IOException(store.Loss ?? "the server has stopped during the backup");
        }

        // A partition that was deleted or emptied meanwhile may be missing, and start at offset 0 again.
        var kept = store.State.Topics.SelectMany(static topic => topic.Partitions.Select(partition => (topic.Key, partition.Key))).ToHashSet();
        var progress = offsets.Where(offset => kept.Contains((offset.Key.TopicKey, offset.Key.Partition))).Select(static offset => OffsetRecord.Encode(offset.Key, offset.Value));
        var records = catalog.ToRecords().Select(static record => StoredMessage.Wrap(record.Encode()));
        await WriteLogAsync(Storage.OffsetsPath, [.. progress], store.Now(), cancellationToken).ConfigureAwait(false);
        await WriteLogAsync(CatalogLog.Folder, [.. records], store.Now(), cancellationToken).ConfigureAwait(false);
        await WriteAsync(ListName, Encoding.UTF8.GetBytes(string.Join('\n', names)), cancellationToken).ConfigureAwait(false);
        await WriteAsync(StoreFiles.CatalogName, Encoding.UTF8.GetBytes(CatalogFile.Content), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Writes one entry.</summary>
    public async Task WriteAsync(string name, byte[] content, CancellationToken cancellationToken)
    {
        using var stream = new MemoryStream(content);
        await WriteAsync(name, stream, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns a segment with one frame for each message.</summary>
    private static byte[] SegmentOf(IEnumerable<byte[]> messages, ulong now)
    {
        using var segment = new MemoryStream();
        var header = new byte[FrameHeader.Bytes];
        var offset = 0ul;
        foreach (var message in messages)
        {
            StoredMessage.Stamp(message, id: 0, offset, now);
            new FrameHeader(message.Length, Count: 1, offset, now, DurableOffset: offset).Write(header);
            segment.Write(header);
            segment.Write(message);
            offset++;
        }

        return segment.ToArray();
    }

    private static string[] FilesIn(string path)
    {
        try
        {
            return Directory.GetFiles(path);
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }

    /// <summary>A log only grows at its end, so its files are a state that a crash could have left.</summary>
    private async Task<List<string>> WritePartitionAsync(string path, CancellationToken cancellationToken)
    {
        // From the newest to the oldest, so that retention cannot leave a gap between them.
        var names = FilesIn(Path.Combine(directory, path)).Select(file => $"{path}/{Path.GetFileName(file)}").Where(StoreFiles.IsPart).OrderDescending(StringComparer.Ordinal);
        var mark = $"{path}/{CleanShutdownMarker.Name}";
        var written = new List<string>();
        foreach (var name in names.Where(name => name != mark || !_ends.ContainsKey(path)))
        {
            using var content = FilePrefix.TryOpen(Path.Combine(directory, name));
            if (content is null)
            {
                continue;
            }

            if (name == mark || _lengths.GetValueOrDefault(name, -1) != content.Length)
            {
                await WriteAsync(name, content, cancellationToken).ConfigureAwait(false);
                _lengths[name] = content.Length;
            }

            written.Add(name);
        }

        if (written.Count > 0 && _ends.TryGetValue(path, out var end))
        {
            await WriteAsync(mark, CleanShutdownMarker.Encode(end), cancellationToken).ConfigureAwait(false);
            written.Add(mark);
        }

        return written;
    }

    private void NoteEnds(Storage store, TopicState topic)
    {
        foreach (var partition in store.Find(topic)?.Partitions ?? [])
        {
            if (partition.OpenLog is { } log)
            {
                _ends[Storage.PathOf(topic, partition.Key)] = log.NextOffset;
            }
        }
    }

    private async Task WriteLogAsync(string folder, byte[][] messages, ulong now, CancellationToken cancellationToken)
    {
        await WriteAsync($"{folder}/{LogSegment.NameOf(0)}", SegmentOf(messages, now), cancellationToken).ConfigureAwait(false);
        await WriteAsync($"{folder}/{CleanShutdownMarker.Name}", CleanShutdownMarker.Encode((ulong)messages.Length), cancellationToken).ConfigureAwait(false);
    }

    private Task WriteAsync(string name, Stream content, CancellationToken cancellationToken)
        => tar.WriteEntryAsync(new UstarTarEntry(TarEntryType.RegularFile, name) { DataStream = content, Mode = AtomicFile.OwnerOnly }, cancellationToken);
}
