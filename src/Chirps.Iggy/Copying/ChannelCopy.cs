using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Checking;
using Chirps.Iggy.Durable;

namespace Chirps.Iggy.Copying;

/// <summary>Copies channels from one server to another, with their partitions, retention and the progress of readers. Another run copies only what is missing.</summary>
/// <param name="source">The source.</param>
/// <param name="target">The target.</param>
/// <param name="settings">What to copy.</param>
/// <param name="advanced">Called after each batch.</param>
internal sealed class ChannelCopy(ICopyEndpoint source, ICopyEndpoint target, CopySettings settings, Action<CopyReport> advanced)
{
    private static readonly string[] _skippedPrefixes = [DurableChannels.RetriesPrefix, DurableChannels.RemovedPrefix, ServerCheck.Prefix];

    private readonly string _stream = settings.Stream;
    private readonly IChannelStore _source = source.StoreOf(settings.Stream);
    private readonly IChannelStore _target = target.StoreOf(settings.Stream);
    private MemberId[] _nodes = [];

    /// <summary>The target, if the messages keep their offsets and times there.</summary>
    private IImportingStore? Importer => settings.AppendsUnread ? null : _target as IImportingStore;

    /// <summary>Whether a channel is copied. The claims and retries of groups refer to the offsets of their own server.</summary>
    public static bool IsCopied(string channel) => channel != DurableChannels.GroupLog && !_skippedPrefixes.Any(prefix => channel.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Returns the channels to copy, and checks that all of them can be. Changes nothing.</summary>
    /// <exception cref="ChannelException">A channel is missing in the source, or is in use in the target.</exception>
    /// <exception cref="StoreException">A server failed.</exception>
    public async Task<string[]> PlanAsync(CancellationToken cancellationToken)
    {
        var created = await source.CreatedAtAsync(_stream, cancellationToken).ConfigureAwait(false)
            ?? throw new ChannelException(ChannelFault.UnknownChannel, $"the source has no stream {_stream}. Set --stream to the name of the cluster");
        if (await target.CreatedAtAsync(_stream, cancellationToken).ConfigureAwait(false) == created)
        {
            throw new ChannelException(ChannelFault.Refused, "the source and the target are the same store");
        }

        string[] all = [.. (await _source.ListAsync(cancellationToken).ConfigureAwait(false)).Select(static channel => channel.Name).Where(IsCopied).Order(StringComparer.Ordinal)];
        _nodes = [.. all.Select(DurableChannels.NodeOf).OfType<MemberId>()];
        string[] channels = settings.Channels.Count == 0 ? all : [.. settings.Channels.Distinct()];
        if (channels.Except(all).FirstOrDefault() is { } unknown)
        {
            throw MeshChannels.UnknownChannel(unknown);
        }

        foreach (var channel in settings.AppendsUnread ? [] : channels)
        {
            await FindCopiedAsync(channel, await DescribeSourceAsync(channel, cancellationToken).ConfigureAwait(false), cancellationToken).ConfigureAwait(false);
        }

        return channels;
    }

    /// <summary>Copies a channel up to its current end.</summary>
    /// <exception cref="ChannelException">The channel is in use in the target, or the source does not return its messages.</exception>
    /// <exception cref="StoreException">A server failed.</exception>
    public async Task<CopyReport> CopyAsync(string channel, CancellationToken cancellationToken)
    {
        // The progress is read before the ends, so that it is never ahead of the copied messages.
        var state = await DescribeSourceAsync(channel, cancellationToken).ConfigureAwait(false);
        var progress = await ChannelProgress.LoadAsync(_source, channel, state.Partitions.Count, _nodes, settings.Readers, cancellationToken).ConfigureAwait(false);
        state = await DescribeSourceAsync(channel, cancellationToken).ConfigureAwait(false);
        var ends = state.Ends();

        var copied = settings.AppendsUnread ? null : await FindCopiedAsync(channel, state, cancellationToken).ConfigureAwait(false);
        var partitions = await CreateAsync(channel, state, cancellationToken).ConfigureAwait(false);
        var mark = ChannelProgress.CopyMark(await target.CreatedAtAsync(_stream, cancellationToken).ConfigureAwait(false) ?? 0);
        await _source.RegisterIfNeededAsync(channel, mark, cancellationToken).ConfigureAwait(false);
        var starts = new ulong[ends.Length];
        for (var partition = 0u; partition < ends.Length; partition++)
        {
            // A mark after the end is from before the source lost its newest messages.
            var marked = await _source.LoadProgressAsync(channel, partition, mark, cancellationToken).ConfigureAwait(false) ?? 0;
            var start = copied?[partition] ?? Math.Max(progress.FirstUnread(partition, ends[partition]), marked <= ends[partition] ? marked : 0);
            starts[partition] = Math.Clamp(start, await OldestAsync(channel, state.Partitions[(int)partition], cancellationToken).ConfigureAwait(false), ends[partition]);
        }

        var report = new CopyReport(channel) { Remaining = ends.Zip(starts).Aggregate(0ul, static (sum, range) => sum + range.First - range.Second) };
        for (var partition = 0u; partition < ends.Length; partition++)
        {
            var reader = new SourcePartition(_source, channel, partition);
            if (Importer is { } importer && starts[partition] == ends[partition])
            {
                // Retention may have removed all messages. The next one still gets the offset after them.
                await importer.ImportAsync(channel, partition, ends[partition], [], cancellationToken).ConfigureAwait(false);
            }

            for (var next = starts[partition]; next < ends[partition];)
            {
                var (after, count, isDamaged) = await CopyBatchAsync(reader, channel, partition, partitions, next, ends[partition], cancellationToken).ConfigureAwait(false);
                if (settings.AppendsUnread)
                {
                    // Appended messages have no header that tells where to continue.
                    await _source.StoreProgressAsync(channel, partition, mark, after, cancellationToken).ConfigureAwait(false);
                }

                report = report with { Copied = report.Copied + count, Remaining = report.Remaining - (after - next), Damaged = report.Damaged + (isDamaged ? after - next : 0) };
                next = after;
                advanced(report);
            }
        }

        if (channel == DurableChannels.Broadcast)
        {
            // Nodes that change from the source to the target then report no loss.
            var identity = StoreIdentity.Of(await _source.ListReadersAsync(channel, cancellationToken).ConfigureAwait(false));
            await identity.MergeIntoAsync(_target, cancellationToken).ConfigureAwait(false);
        }

        if (settings.AppendsUnread)
        {
            return report;
        }

        await progress.StoreAsync(_target, ends, cancellationToken).ConfigureAwait(false);
        await MarkCopiedAsync(channel, mark, ends, cancellationToken).ConfigureAwait(false);
        var copiedEnds = (await _target.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false))?.Ends() ?? [];
        return report with { Readers = progress.Readers, HasOtherOffsets = !copiedEnds.SequenceEqual(ends) };
    }

    private static ChannelException InUse(string channel, string why)
        => new(ChannelFault.Refused, $"channel {channel} {why}. If nodes already use the target, --unread appends the messages that were not processed");

    /// <summary>Records a complete copy in the source, so that its node does not report the messages as unread.</summary>
    private async Task MarkCopiedAsync(string channel, string mark, ulong[] ends, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var (partition, end) in ends.Index().Where(static one => one.Item > 0))
            {
                await _source.StoreProgressAsync(channel, (uint)partition, mark, end, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (StoreException refusal) when (refusal.IsRefusal)
        {
            // A source with a full disk can still be copied.
        }
    }

    /// <summary>Returns the oldest offset that the source returns or counts, so that a wrong count skips nothing.</summary>
    private async Task<ulong> OldestAsync(string channel, PartitionSummary partition, CancellationToken cancellationToken)
        => Math.Min(await _source.FirstAsync(channel, partition.Id, cancellationToken).ConfigureAwait(false) ?? partition.End, partition.CountedFirst);

    private async Task<ChannelState> DescribeSourceAsync(string channel, CancellationToken cancellationToken)
        => await _source.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false) ?? throw MeshChannels.UnknownChannel(channel);

    /// <summary>Returns, for each partition, the offset in the source before which the target has all messages.</summary>
    private async Task<ulong[]> FindCopiedAsync(string channel, ChannelState state, CancellationToken cancellationToken)
    {
        var copied = new ulong[state.Partitions.Count];
        var partitions = (await _target.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false))?.Partitions.Count ?? 0;
        if (partitions > copied.Length)
        {
            throw InUse(channel, $"has {partitions} partitions in the target, and {copied.Length} in the source");
        }

        for (var partition = 0u; partition < partitions; partition++)
        {
            if (await new TargetPartition(_target, channel, partition).FindLastAsync(cancellationToken).ConfigureAwait(false) is not { } last)
            {
                continue;
            }

            if (last.SourceOffset is not { } offset || offset >= state.Partitions[(int)partition].End)
            {
                throw InUse(channel, "has messages in the target that are not in the source");
            }

            // Retention may have removed the original.
            var originals = await new SourcePartition(_source, channel, partition).ReadAsync(offset, cancellationToken).ConfigureAwait(false);
            var isOther = originals is [var original, ..] && original.Offset == offset && original.Message.Id != last.Id;
            copied[partition] = isOther ? throw InUse(channel, "has messages in the target that are not in the source") : offset + 1;
        }

        return copied;
    }

    /// <returns>The number of partitions in the target.</returns>
    private async Task<int> CreateAsync(string channel, ChannelState state, CancellationToken cancellationToken)
    {
        var wanted = state.Partitions.Count;
        var partitions = await _target.EnsureAsync(channel, ChannelLayout.Of(channel, wanted, state.Summary.Retention), cancellationToken).ConfigureAwait(false);
        if (partitions >= wanted || settings.AppendsUnread)
        {
            return partitions;
        }

        await _target.AddPartitionsAsync(channel, wanted - partitions, cancellationToken).ConfigureAwait(false);
        return wanted;
    }

    /// <returns>The offset after the batch, the number of copied messages, and whether the batch consisted of damaged messages.</returns>
    private async Task<(ulong Next, ulong Count, bool IsDamaged)> CopyBatchAsync(
        SourcePartition reader, string channel, uint partition, int partitions, ulong from, ulong end, CancellationToken cancellationToken)
    {
        List<StoredMessage> batch;
        try
        {
            batch = await reader.ReadAsync(from, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException damage) when (damage.Fault == StoreFault.Damaged)
        {
            return (Math.Min(end, await reader.SkipDamageAsync(from, cancellationToken).ConfigureAwait(false)), 0, true);
        }

        if (batch.Count == 0)
        {
            throw new ChannelException(ChannelFault.Unavailable, $"the source counts messages {from} to {end - 1} in partition {partition} of channel {channel}, but does not return them");
        }

        batch.RemoveAll(one => one.Offset >= end);
        if (batch.Count == 0)
        {
            return (end, 0, false);
        }

        await StoreAsync(batch, channel, partition, partitions, cancellationToken).ConfigureAwait(false);
        return (batch[^1].Offset + 1, (ulong)batch.Count, false);
    }

    private async Task StoreAsync(List<StoredMessage> batch, string channel, uint partition, int partitions, CancellationToken cancellationToken)
    {
        if (Importer is { } importer)
        {
            var marked = batch.ConvertAll(static one => one with { Message = TargetPartition.WithSourceOffset(one.Message, one.Offset) });
            await importer.ImportAsync(channel, partition, batch[0].Offset, marked, cancellationToken).ConfigureAwait(false);
            return;
        }

        var routed = settings.AppendsUnread
            ? batch.GroupBy(one => CopiedMessages.PartitionOf(channel, one.Message, partition, partitions), static one => one.Message)
            : batch.GroupBy(_ => partition, static one => TargetPartition.WithSourceOffset(one.Message, one.Offset));
        foreach (var messages in routed)
        {
            foreach (var send in CopiedMessages.Split(messages))
            {
                var result = await new ChannelWriter(new FixedSource(_target, partitions)).WriteAsync(channel, messages.Key, send, cancellationToken).ConfigureAwait(false);
                result.EnsureStored();
            }
        }
    }
}
