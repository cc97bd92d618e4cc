using System.Globalization;
using System.Text;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Copying;

/// <summary>The progress of all readers and groups of a channel: for each partition, the offset before which everything is processed.</summary>
internal sealed class ChannelProgress
{
    /// <summary>The prefix of the readers whose progress records what a host has handed over.</summary>
    public const string HandoverPrefix = "chirps.handover";

    private const string CopyPrefix = "chirps.copy/";

    private readonly Dictionary<string, ulong[]> _done = new(StringComparer.Ordinal);
    private readonly ReaderRecord[] _listed;
    private bool _hasReaderAtStart;

    private ChannelProgress(ReaderRecord[] listed) => _listed = listed;

    /// <summary>The number of readers and groups with progress.</summary>
    public int Readers => _done.Keys.Count(ReadsAll);

    /// <summary>Whether it has readers, with or without progress.</summary>
    public bool HasReaders => Readers > 0 || _hasReaderAtStart;

    /// <summary>Returns the reader whose progress in the source records what was copied to a store.</summary>
    /// <param name="created">The result of <see cref="ICopyEndpoint.CreatedAtAsync"/> for the target.</param>
    public static string CopyMark(ulong created) => string.Create(CultureInfo.InvariantCulture, $"{CopyPrefix}{created}");

    public static bool IsCopyMark(string reader) => reader.StartsWith(CopyPrefix, StringComparison.Ordinal);

    /// <summary>Whether a reader processes all messages of its channel. Those of a node for single topics do not.</summary>
    public static bool ReadsAll(string reader) => IsReader(reader) && !(DurableChannels.NodeOfReader(reader) is not null && reader.Contains('/', StringComparison.Ordinal));

    /// <summary>Reads the progress. Not every store lists it, so this tries the names that Chirps records or derives from the names of nodes.</summary>
    public static async Task<ChannelProgress> LoadAsync(
        IChannelStore source, string channel, int partitions, IReadOnlyList<MemberId> nodes, IReadOnlyList<string> named, CancellationToken cancellationToken)
    {
        var records = await source.ListReadersAsync(channel, cancellationToken).ConfigureAwait(false);
        var progress = new ChannelProgress([.. records.Where(static record => record.Kind != ReaderKind.Unlisted)]);
        HashSet<string> readers = [.. named, .. records.SelectMany(ReadersOf), DurableChannels.Resender, .. nodes.Select(DurableChannels.ReaderOfSilo)];
        var subscribers = nodes.Where(node => channel == DurableChannels.Broadcast || channel == DurableChannels.Inbox(node)).ToArray();
        var ofTopics = new BroadcastOffsets(source);
        foreach (var node in subscribers)
        {
            readers.Add(DurableChannels.ReaderOf(node));
            for (var partition = 0u; partition < partitions; partition++)
            {
                readers.UnionWith(await ofTopics.FindAsync(channel, partition, node, cancellationToken).ConfigureAwait(false));
            }
        }

        foreach (var reader in readers.Where(IsReader))
        {
            var stored = await Task.WhenAll(Enumerable.Range(0, partitions).Select(partition => LoadAsync(source, channel, reader, (uint)partition, cancellationToken))).ConfigureAwait(false);
            if (stored.Any(static done => done > 0) || DurableChannels.NeedsRecord(reader))
            {
                progress._done[reader] = stored;
            }
        }

        // A dead letter waits until it is resent, even if readers have processed it.
        var awaitsFirstResend = DurableChannels.HasDeadLetters(channel) && !progress._done.ContainsKey(DurableChannels.Resender);
        progress._hasReaderAtStart = awaitsFirstResend
            || progress._listed.Any(record => !progress.Has(record))
            || subscribers.Any(node => !progress._done.ContainsKey(DurableChannels.ReaderOf(node)));
        return progress;
    }

    /// <summary>Whether a reader has progress.</summary>
    public bool Has(ReaderRecord reader) => ReadersOf(reader).Any(_done.ContainsKey);

    /// <summary>Returns the first offset of a partition that some reader has not processed. 0 if the channel has no reader.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="end">Its end. Progress after it is from before the channel was emptied.</param>
    public ulong FirstUnread(uint partition, ulong end)
        => _hasReaderAtStart ? 0 : _done.Where(static reader => ReadsAll(reader.Key)).Select(reader => DoneOf(reader.Value, partition, end)).DefaultIfEmpty().Min();

    /// <summary>Returns the readers that have processed messages in a range of each partition, and how many.</summary>
    public (string Reader, ulong Count)[] ProcessedIn(ulong[] starts, ulong[] ends)
    {
        var counts = _done.Where(static reader => ReadsAll(reader.Key)).Select(reader => (Reader: reader.Key, Count: CountOf(reader.Value)));
        return [.. counts.Where(static one => one.Count > 0).OrderBy(static one => one.Reader, StringComparer.Ordinal)];

        ulong CountOf(ulong[] done) => starts.Index().Aggregate(0ul, (sum, start) => sum + Math.Max(DoneOf(done, (uint)start.Index, ends[start.Index]), start.Item) - start.Item);
    }

    /// <summary>Returns the readers that have not processed some messages before the oldest one of each partition, and how many.</summary>
    public (string Reader, ulong Count)[] MissedBefore(ulong[] oldest)
    {
        var counts = _listed.Select(record => (Reader: record.Name, Count: CountOf(_done.GetValueOrDefault(record.ProgressName, []))));
        return [.. counts.Where(static one => one.Count > 0)];

        ulong CountOf(ulong[] done) => oldest.Index().Aggregate(0ul, (sum, first) => sum + first.Item - Math.Min(done.ElementAtOrDefault(first.Index), first.Item));
    }

    /// <summary>Stores the progress in the target of a copy. Progress that is already further stays.</summary>
    /// <param name="target">The target.</param>
    /// <param name="channel">The channel in the target.</param>
    /// <param name="ends">The end of each partition in the source.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task StoreAsync(IChannelStore target, string channel, ulong[] ends, CancellationToken cancellationToken)
    {
        foreach (var record in _listed)
        {
            await target.RegisterAsync(channel, record, cancellationToken).ConfigureAwait(false);
        }

        foreach (var (reader, done) in _done)
        {
            for (var partition = 0u; partition < ends.Length; partition++)
            {
                var before = DoneOf(done, partition, ends[partition]);
                var next = await new TargetPartition(target, channel, partition).TranslateAsync(before, cancellationToken).ConfigureAwait(false);
                if (next == 0 && target is IImportingStore && await target.DescribeAsync(channel, partition, cancellationToken).ConfigureAwait(false) is { } copied)
                {
                    // All that it has processed has expired. The target keeps the offsets, so without progress a group would report that as a gap.
                    next = Math.Min(before, copied.CountedFirst);
                }

                if (next > await LoadAsync(target, channel, reader, partition, cancellationToken).ConfigureAwait(false))
                {
                    await target.StoreProgressAsync(channel, partition, reader, next, cancellationToken).ConfigureAwait(false);
                }
            }

            if (DurableChannels.NeedsRecord(reader))
            {
                await target.TryRegisterAsync(channel, ReaderKind.Unlisted, reader, cancellationToken).ConfigureAwait(false);
            }
            else if (reader.StartsWith(DurableChannels.SiloPrefix, StringComparison.Ordinal) || !ReadsAll(reader))
            {
                await target.RegisterIfNeededAsync(channel, reader, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Takes back the progress of an earlier copy for groups that were moved back since, and their marks of handled messages. Call it before <see cref="StoreAsync"/>.</summary>
    public async Task RewindGroupsAsync(IChannelStore target, string channel, ulong[] ends, CancellationToken cancellationToken)
    {
        foreach (var group in _listed.Where(static record => record.Kind == ReaderKind.Group))
        {
            var ahead = new List<uint>();
            for (var partition = 0u; partition < ends.Length; partition++)
            {
                var stored = await LoadAsync(target, channel, group.ProgressName, partition, cancellationToken).ConfigureAwait(false);
                var done = DoneOf(_done.GetValueOrDefault(group.ProgressName, []), partition, ends[partition]);
                if (stored > 0 && stored > await new TargetPartition(target, channel, partition).TranslateAsync(done, cancellationToken).ConfigureAwait(false))
                {
                    ahead.Add(partition);
                }
            }

            // The marks first, so that the next run still finds the group after an interruption.
            if (ahead.Count > 0 && target is IMarkingStore marking)
            {
                await marking.ClearHandledAsync(channel, group.Name, cancellationToken).ConfigureAwait(false);
            }

            foreach (var partition in ahead)
            {
                await target.StoreProgressAsync(channel, partition, group.ProgressName, 0, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private static ulong DoneOf(ulong[] done, uint partition, ulong end) => partition < done.Length && done[partition] <= end ? done[partition] : 0;

    private static bool IsReader(string reader)
        => !IsCopyMark(reader) && !Array.Exists([HandoverPrefix, DurableChannels.MovedPrefix, DurableChannels.AttemptPrefix], prefix => reader.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Returns the names under which a recorded reader may have progress.</summary>
    private static IEnumerable<string> ReadersOf(ReaderRecord record)
    {
        var names = new[] { record.Name, record.ProgressName }.Where(static name => Encoding.UTF8.GetByteCount(name) is > 0 and <= IggyLimits.NameBytesMax);
        return record.Kind == ReaderKind.Group ? names.Append(DurableChannels.ForeignGroupPrefix + record.Name) : names;
    }

    private static async Task<ulong> LoadAsync(IChannelStore store, string channel, string reader, uint partition, CancellationToken cancellationToken)
        => await store.LoadProgressAsync(channel, partition, reader, cancellationToken).ConfigureAwait(false) ?? 0;
}
