using System.Globalization;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Copying;

/// <summary>The progress of all readers and groups of a channel: for each partition, the offset before which everything is processed.</summary>
internal sealed class ChannelProgress
{
    private const string CopyPrefix = "chirps.copy/";
    private const string HandoverPrefix = "chirps.handover";

    private readonly Dictionary<IggyConsumer, ulong[]> _done = [];
    private readonly string _stream;
    private readonly string _channel;
    private readonly string[] _groups;
    private bool _hasReaderAtStart;

    private ChannelProgress(string stream, string channel, string[] groups) => (_stream, _channel, _groups) = (stream, channel, groups);

    /// <summary>The number of readers and groups with progress.</summary>
    public int Readers => _done.Keys.Count(ReadsAll);

    /// <summary>Returns the consumer whose offset in the source records what was copied to a stream.</summary>
    /// <param name="created">When the target's stream was created, which identifies it.</param>
    public static IggyConsumer CopyMark(ulong created) => IggyConsumer.Of(string.Create(CultureInfo.InvariantCulture, $"{CopyPrefix}{created}"));

    public static bool IsCopyMark(IggyConsumer consumer) => HasPrefix(consumer, CopyPrefix);

    /// <summary>Whether a consumer processes all messages of its channel. Those of a node for single topics do not.</summary>
    public static bool ReadsAll(IggyConsumer consumer) => IsReader(consumer) && !(DurableChannels.NodeOfReader(consumer) is not null && consumer.Id.Name!.Contains('/', StringComparison.Ordinal));

    /// <summary>Reads the progress. Servers do not list offsets, so it tries the names that Chirps records or derives from the names of nodes.</summary>
    public static async Task<ChannelProgress> LoadAsync(
        CopyEndpoint source, string stream, string channel, int partitions, IReadOnlyList<MemberId> nodes, IReadOnlyList<string> named, CancellationToken cancellationToken)
    {
        var client = source.Client;
        var records = await ReaderRecords.LoadAsync(client, stream, channel, cancellationToken).ConfigureAwait(false);
        var progress = new ChannelProgress(stream, channel, [.. records.Readers]);
        var consumers = source.ListConsumers(stream, channel).Concat(named.Concat(records.Consumers).Append(DurableChannels.Resender).Select(static name => IggyConsumer.Of(name))).ToHashSet();
        consumers.UnionWith(progress._groups.SelectMany(ConsumersOf));
        consumers.UnionWith(nodes.Select(static node => IggyConsumer.Of(DurableChannels.SiloPrefix + node)));
        var subscribers = nodes.Where(node => channel == DurableChannels.Broadcast || channel == DurableChannels.Inbox(node)).ToArray();
        foreach (var node in subscribers)
        {
            consumers.Add(DurableChannels.Reader(node));
            for (var partition = 0u; partition < partitions; partition++)
            {
                var topics = await BroadcastOffsets.FindTopicsAsync(client, stream, channel, partition, node, cancellationToken).ConfigureAwait(false);
                consumers.UnionWith(topics.SelectMany(topic => DurableChannels.TopicReaders(node, topic)));
            }
        }

        foreach (var consumer in consumers.Where(IsReader))
        {
            var stored = await Task.WhenAll(Enumerable.Range(0, partitions).Select(partition => progress.LoadAsync(client, consumer, (uint)partition, cancellationToken))).ConfigureAwait(false);
            if (stored.Any(static done => done > 0))
            {
                progress._done[consumer] = stored;
            }
        }

        progress._hasReaderAtStart = progress._groups.Any(group => !ConsumersOf(group).Any(progress._done.ContainsKey))
            || subscribers.Any(node => !progress._done.ContainsKey(DurableChannels.Reader(node)));
        return progress;
    }

    /// <summary>Returns the first offset of a partition that some reader has not processed. 0 if the channel has no reader.</summary>
    /// <param name="partition">The partition.</param>
    /// <param name="end">Its end. Progress after it is from before the channel was emptied.</param>
    public ulong FirstUnread(uint partition, ulong end)
        => _hasReaderAtStart ? 0 : _done.Where(static reader => ReadsAll(reader.Key)).Select(reader => DoneOf(reader.Value, partition, end)).DefaultIfEmpty().Min();

    /// <summary>Stores the progress in the target of a copy. Progress that is already further stays.</summary>
    /// <param name="target">The client of the target.</param>
    /// <param name="ends">The end of each partition in the source.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task StoreAsync(IggyClient target, ulong[] ends, CancellationToken cancellationToken)
    {
        var existing = await target.GetGroupsAsync(_stream, _channel, cancellationToken).ConfigureAwait(false);
        foreach (var group in _groups.Except(existing.Select(static group => group.Name)))
        {
            await target.CreateGroupAsync(_stream, _channel, group, cancellationToken).ConfigureAwait(false);
        }

        foreach (var (consumer, done) in _done)
        {
            if (consumer.IsGroup)
            {
                // Only a member may store the offsets of a group. The poll waits until the server knows the member.
                await target.JoinGroupAsync(_stream, _channel, consumer.Id, cancellationToken).ConfigureAwait(false);
                (await target.PollAsync(consumer, _stream, _channel, null, PollingStrategy.First, 1, false, cancellationToken).ConfigureAwait(false)).Dispose();
            }

            for (var partition = 0u; partition < ends.Length; partition++)
            {
                var next = await new TargetPartition(target, _stream, _channel, partition).TranslateAsync(DoneOf(done, partition, ends[partition]), cancellationToken).ConfigureAwait(false);
                if (next > await LoadAsync(target, consumer, partition, cancellationToken).ConfigureAwait(false))
                {
                    await target.StoreOffsetAsync(consumer, _stream, _channel, partition, next - 1, cancellationToken).ConfigureAwait(false);
                }
            }

            if (consumer.IsGroup)
            {
                await target.LeaveGroupAsync(_stream, _channel, consumer.Id, cancellationToken).ConfigureAwait(false);
            }
            else if (HasPrefix(consumer, DurableChannels.SiloPrefix) || !ReadsAll(consumer))
            {
                await new ProgressStore(target, _stream, _channel).RecordOffsetAsync(consumer, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private static ulong DoneOf(ulong[] done, uint partition, ulong end) => partition < done.Length && done[partition] <= end ? done[partition] : 0;

    private static bool HasPrefix(IggyConsumer consumer, string prefix) => consumer.Id.Name?.StartsWith(prefix, StringComparison.Ordinal) == true;

    private static bool IsReader(IggyConsumer consumer) => !IsCopyMark(consumer) && !HasPrefix(consumer, HandoverPrefix);

    /// <summary>Returns the consumers that a group of the server can stand for.</summary>
    private static IEnumerable<IggyConsumer> ConsumersOf(string group)
    {
        if (group.StartsWith(DurableChannels.ReaderRecordPrefix, StringComparison.Ordinal))
        {
            return [IggyConsumer.Of(group[DurableChannels.ReaderRecordPrefix.Length..])];
        }

        string[] names = [group, DurableChannels.GroupPrefix + group];
        return names.Where(static name => System.Text.Encoding.UTF8.GetByteCount(name) <= IggyLimits.NameBytesMax).Select(static name => IggyConsumer.Of(name)).Append(IggyConsumer.Group(group));
    }

    private async Task<ulong> LoadAsync(IggyClient client, IggyConsumer consumer, uint partition, CancellationToken cancellationToken)
        => await new ProgressStore(client, _stream, _channel).LoadAsync(consumer, partition, cancellationToken).ConfigureAwait(false) ?? 0;
}
