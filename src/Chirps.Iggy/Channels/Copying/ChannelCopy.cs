using Chirps.Channels.Backend;
using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Copying;

/// <summary>Copies channels from one server to another, with their partitions, retention and the progress of readers. Another run copies only what is missing.</summary>
/// <param name="source">The source.</param>
/// <param name="target">The target.</param>
/// <param name="settings">What to copy.</param>
/// <param name="advanced">Called after each batch.</param>
internal sealed class ChannelCopy(ICopyEndpoint source, ICopyEndpoint target, CopySettings settings, Action<CopyReport> advanced)
{
    private static readonly string[] _skippedPrefixes =
        [DurableChannels.RetriesPrefix, DurableChannels.RemovedPrefix, DurableChannels.CheckPrefix, DurableChannels.Seeds];

    private readonly string _stream = settings.Stream;
    private readonly IChannelStore _source = source.StoreOf(settings.Stream);
    private readonly IChannelStore _target = target.StoreOf(settings.Stream);
    private MemberId[] _nodes = [];
    private bool _hasRemovedDays;

    /// <summary>Whether a channel is copied. The claims and retries of groups refer to the offsets of their own server.</summary>
    public static bool IsCopied(string channel)
        => channel is not (DurableChannels.GroupLog or TimedChannels.Owners or TimedChannels.Clock)
            && !_skippedPrefixes.Any(prefix => channel.StartsWith(prefix, StringComparison.Ordinal));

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

        var all = await ListAsync(cancellationToken).ConfigureAwait(false);
        var settled = settings.Channels.Where(DurableChannels.HasDeadLetters).Select(DurableChannels.SettledOf).Intersect(all);
        string[] channels = settings.Channels.Count == 0 ? all : [.. settings.Channels.Union(settled)];
        if (channels.Except(all).FirstOrDefault() is { } unknown)
        {
            throw MeshChannels.UnknownChannel(unknown);
        }

        foreach (var channel in settings.AppendsUnread ? [] : channels.Where(static channel => !TimedChannels.IsOfRecurring(channel)))
        {
            await FindCopiedAsync(channel, channel, await DescribeSourceAsync(channel, cancellationToken).ConfigureAwait(false), cancellationToken).ConfigureAwait(false);
        }

        return channels;
    }

    /// <summary>Copies a channel up to its current end.</summary>
    /// <exception cref="ChannelException">The channel is in use in the target, or the source does not return its messages.</exception>
    /// <exception cref="StoreException">A server failed.</exception>
    public async Task<CopyReport> CopyAsync(string channel, CancellationToken cancellationToken)
    {
        var from = await InspectAsync(channel, cancellationToken).ConfigureAwait(false);
        if (TimedChannels.IsOfRecurring(channel))
        {
            return await AppendUnreadAsync().ConfigureAwait(false);
        }

        if (TimedChannels.DayOf(channel) is not null && !settings.AppendsUnread && !_hasRemovedDays)
        {
            await DelayedCopy.RemoveFinishedDaysAsync(_source, _target, cancellationToken).ConfigureAwait(false);
            _hasRemovedDays = true;
        }

        var report = await (settings.AppendsUnread ? AppendUnreadAsync() : MirrorAsync(from, channel, from.Ends, cancellationToken)).ConfigureAwait(false);
        if (channel == DurableChannels.Broadcast)
        {
            await MergeIdentityAsync(from, cancellationToken).ConfigureAwait(false);
        }

        if (settings.AppendsUnread)
        {
            return report;
        }

        await FollowChangesAsync(from, cancellationToken).ConfigureAwait(false);
        await from.Progress.StoreAsync(_target, channel, from.Ends, cancellationToken).ConfigureAwait(false);
        await MarkCopiedAsync(from, await RegisterMarkAsync(from, cancellationToken).ConfigureAwait(false), cancellationToken).ConfigureAwait(false);
        var copiedEnds = (await _target.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false))?.Ends() ?? [];
        var oldest = await StartsAsync(from, new ulong[from.Ends.Length], from.Ends, cancellationToken).ConfigureAwait(false);
        return report with { Readers = from.Progress.Readers, Missed = from.Progress.MissedBefore(oldest), HasOtherOffsets = !copiedEnds.SequenceEqual(from.Ends) };

        async Task<CopyReport> AppendUnreadAsync() => await AppendAsync(from, [await RegisterMarkAsync(from, cancellationToken).ConfigureAwait(false)], cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Copies the marks of handled messages, if both stores have such marks. Readers repeat messages after a copy, and must still recognize them.</summary>
    /// <exception cref="StoreException">A server failed.</exception>
    public async Task CopyMarksAsync(string[] channels, CancellationToken cancellationToken)
    {
        if (_source is not IMarkingStore from || _target is not IMarkingStore to)
        {
            return;
        }

        var wanted = channels.ToHashSet();
        for (var after = Guid.Empty; await from.ReadHandledAsync(after, cancellationToken).ConfigureAwait(false) is [.., var last] marks; after = last.Id)
        {
            await to.AddHandledAsync(marks.FindAll(mark => wanted.Contains(mark.Channel)), cancellationToken).ConfigureAwait(false);
        }
    }

    // The parts of a copy, which a handover combines in another way. All throw like CopyAsync.

    /// <summary>Returns the channels of the source that can be copied. The pauses come first, so that they apply to the messages that follow.</summary>
    public async Task<string[]> ListAsync(CancellationToken cancellationToken)
    {
        var channels = await _source.ListAsync(cancellationToken).ConfigureAwait(false);
        var names = channels.Select(static channel => channel.Name).Where(IsCopied);
        string[] all = [.. names.OrderBy(static name => name != DurableChannels.Steering).ThenBy(static name => name, StringComparer.Ordinal)];
        _nodes = [.. all.Select(DurableChannels.NodeOf).OfType<MemberId>()];
        return all;
    }

    /// <summary>Reads the partitions and the progress of a channel in the source.</summary>
    public async Task<SourceChannel> InspectAsync(string channel, CancellationToken cancellationToken)
    {
        // The progress is read before the ends, so that it is never ahead of the copied messages.
        var state = await DescribeSourceAsync(channel, cancellationToken).ConfigureAwait(false);
        var progress = await ChannelProgress.LoadAsync(_source, channel, state.Partitions.Count, _nodes, settings.Readers, cancellationToken).ConfigureAwait(false);
        return new SourceChannel(channel, await DescribeSourceAsync(channel, cancellationToken).ConfigureAwait(false), progress);
    }

    /// <summary>Copies the messages before an offset in each partition, into a channel that has nothing but an earlier part of them.</summary>
    public async Task<CopyReport> MirrorAsync(SourceChannel from, string into, ulong[] ends, CancellationToken cancellationToken)
    {
        var copied = await FindCopiedAsync(from.Name, into, from.State, cancellationToken).ConfigureAwait(false);
        var missing = from.Ends.Length - await EnsureAsync(from, into, cancellationToken).ConfigureAwait(false);
        if (missing > 0)
        {
            await _target.AddPartitionsAsync(into, missing, cancellationToken).ConfigureAwait(false);
        }

        var starts = await StartsAsync(from, copied, ends, cancellationToken).ConfigureAwait(false);
        return await CopyRangesAsync(from.Name, new Destination(into, from.Ends.Length, Mark: null), starts, ends, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Appends the messages that some reader has not processed to the channel in the target, whose progress stays as it is.</summary>
    /// <param name="from">The channel.</param>
    /// <param name="marks">The readers whose progress in the source says what was appended. The first one that has some applies, and the first one is stored.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<CopyReport> AppendAsync(SourceChannel from, string[] marks, CancellationToken cancellationToken)
    {
        if (from.Name == DurableChannels.Steering)
        {
            await PauseMerge.RunAsync(_source, _target, cancellationToken).ConfigureAwait(false);
            await MarkCopiedAsync(from, marks[0], cancellationToken).ConfigureAwait(false);
            return new CopyReport(from.Name);
        }

        if (TimedChannels.IsOfRecurring(from.Name))
        {
            await new RecurringLog(_source, from.Name).MergeIntoAsync(_target, cancellationToken).ConfigureAwait(false);
            return new CopyReport(from.Name);
        }

        var destination = new Destination(from.Name, await EnsureAsync(from, from.Name, cancellationToken).ConfigureAwait(false), marks[0]);
        if (TimedChannels.DayOf(from.Name) is not null)
        {
            destination = destination with { Accepts = await DelayedCopy.SelectWaitingAsync(_source, from.Name, cancellationToken).ConfigureAwait(false) };
        }

        var wanted = from.FirstUnread;
        for (var partition = 0u; partition < wanted.Length; partition++)
        {
            ulong? marked = null;
            foreach (var mark in marks)
            {
                marked ??= await _source.LoadProgressAsync(from.Name, partition, mark, cancellationToken).ConfigureAwait(false);
            }

            // A mark after the end is from before the source lost its newest messages.
            wanted[partition] = Math.Max(wanted[partition], marked <= from.Ends[partition] ? marked.Value : 0);
        }

        var starts = await StartsAsync(from, wanted, from.Ends, cancellationToken).ConfigureAwait(false);
        var report = await CopyRangesAsync(from.Name, destination, starts, from.Ends, cancellationToken).ConfigureAwait(false);
        return report with { Repeats = from.Progress.ProcessedIn(starts, from.Ends) };
    }

    /// <summary>Records in the target that it has the messages of the source. Nodes that change from one to the other then report no loss.</summary>
    public async Task MergeIdentityAsync(SourceChannel broadcast, CancellationToken cancellationToken)
    {
        await EnsureAsync(broadcast, broadcast.Name, cancellationToken).ConfigureAwait(false);
        var identity = StoreIdentity.Of(await _source.ListReadersAsync(broadcast.Name, cancellationToken).ConfigureAwait(false));
        await identity.MergeIntoAsync(_target, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Records a complete copy in the source, so that its node does not report the messages as unread, and they are not appended later.</summary>
    public async Task MarkCopiedAsync(SourceChannel channel, string mark, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var (partition, end) in channel.Ends.Index().Where(static one => one.Item > 0))
            {
                await _source.StoreProgressAsync(channel.Name, (uint)partition, mark, end, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (StoreException refusal) when (refusal.IsRefusal)
        {
            // A source with a full disk can still be copied.
        }
    }

    private static ChannelException InUse(string channel, string why)
        => new(ChannelFault.Refused, $"channel {channel} {why}. If nodes already use the target, --unread appends the messages that were not processed");

    /// <summary>Applies what operators have changed since an earlier copy, where the target would otherwise delete or skip messages.</summary>
    private async Task FollowChangesAsync(SourceChannel from, CancellationToken cancellationToken)
    {
        var wanted = from.State.Summary;
        var copied = await _target.DescribeAsync(from.Name, ExactEnds.None, cancellationToken).ConfigureAwait(false);
        if (wanted.Retention != TimeSpan.Zero && copied?.Summary.Limit < wanted.Retention)
        {
            await _target.ConfigureAsync(from.Name, wanted.Retention, cancellationToken).ConfigureAwait(false);
        }

        // Once groups have run on the target, the progress there is their own.
        if (await _target.DescribeAsync(DurableChannels.GroupLog, ExactEnds.None, cancellationToken).ConfigureAwait(false) is null)
        {
            await from.Progress.RewindGroupsAsync(_target, from.Name, from.Ends, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<string> RegisterMarkAsync(SourceChannel channel, CancellationToken cancellationToken)
    {
        // The mark names the store of the target, which begins with its first channel.
        await EnsureAsync(channel, channel.Name, cancellationToken).ConfigureAwait(false);
        var mark = ChannelProgress.CopyMark(await target.CreatedAtAsync(_stream, cancellationToken).ConfigureAwait(false) ?? 0);
        await _source.RegisterIfNeededAsync(channel.Name, mark, cancellationToken).ConfigureAwait(false);
        return mark;
    }

    /// <summary>Limits the wanted start of each partition to the messages that the source has.</summary>
    private async Task<ulong[]> StartsAsync(SourceChannel from, ulong[] wanted, ulong[] ends, CancellationToken cancellationToken)
    {
        var starts = new ulong[ends.Length];
        foreach (var (index, partition) in from.State.Partitions.Index())
        {
            starts[index] = Math.Min(Math.Max(wanted[index], await OldestAsync(from.Name, partition, cancellationToken).ConfigureAwait(false)), ends[index]);
        }

        return starts;
    }

    private async Task<CopyReport> CopyRangesAsync(string channel, Destination destination, ulong[] starts, ulong[] ends, CancellationToken cancellationToken)
    {
        var report = new CopyReport(channel) { Remaining = ends.Zip(starts).Aggregate(0ul, static (sum, range) => sum + range.First - range.Second) };
        for (var partition = 0u; partition < ends.Length; partition++)
        {
            var reader = new SourcePartition(_source, channel, partition);
            if (ImporterOf(destination) is { } importer && starts[partition] == ends[partition])
            {
                // Retention may have removed all messages. The next one still gets the offset after them.
                await importer.ImportAsync(destination.Channel, partition, ends[partition], [], cancellationToken).ConfigureAwait(false);
            }

            for (var next = starts[partition]; next < ends[partition];)
            {
                var (after, count, isDamaged) = await CopyBatchAsync(reader, channel, partition, destination, next, ends[partition], cancellationToken).ConfigureAwait(false);
                if (isDamaged)
                {
                    settings.OnDamage?.Invoke(channel, partition, next, after);
                }

                if (destination.Mark is { } mark)
                {
                    await _source.StoreProgressAsync(channel, partition, mark, after, cancellationToken).ConfigureAwait(false);
                }

                report = report with { Copied = report.Copied + count, Remaining = report.Remaining - (after - next), Damaged = report.Damaged + (isDamaged ? after - next : 0) };
                next = after;
                advanced(report);
            }
        }

        return report;
    }

    /// <summary>Returns the target, if the messages keep their offsets and times there.</summary>
    private IImportingStore? ImporterOf(Destination destination) => destination.Mark is null ? _target as IImportingStore : null;

    /// <summary>Returns the oldest offset that the source returns or counts, so that a wrong count skips nothing.</summary>
    private async Task<ulong> OldestAsync(string channel, PartitionSummary partition, CancellationToken cancellationToken)
        => Math.Min(await _source.FirstAsync(channel, partition.Id, cancellationToken).ConfigureAwait(false) ?? partition.End, partition.CountedFirst);

    private async Task<ChannelState> DescribeSourceAsync(string channel, CancellationToken cancellationToken)
        => await _source.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false) ?? throw MeshChannels.UnknownChannel(channel);

    /// <summary>Returns, for each partition, the offset in the source before which the target has all messages.</summary>
    private async Task<ulong[]> FindCopiedAsync(string channel, string into, ChannelState state, CancellationToken cancellationToken)
    {
        var copied = new ulong[state.Partitions.Count];
        var partitions = (await _target.DescribeAsync(into, ExactEnds.None, cancellationToken).ConfigureAwait(false))?.Partitions.Count ?? 0;
        if (partitions > copied.Length)
        {
            throw InUse(channel, $"has {partitions} partitions in the target, and {copied.Length} in the source");
        }

        for (var partition = 0u; partition < partitions; partition++)
        {
            if (await new TargetPartition(_target, into, partition).FindLastAsync(cancellationToken).ConfigureAwait(false) is not { } last)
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
    private Task<int> EnsureAsync(SourceChannel from, string into, CancellationToken cancellationToken)
        => _target.EnsureAsync(into, ChannelLayout.Of(into, from.Ends.Length, from.State.Summary.Retention), cancellationToken);

    /// <returns>The offset after the batch, the number of copied messages, and whether the batch consisted of damaged messages.</returns>
    private async Task<(ulong Next, ulong Count, bool IsDamaged)> CopyBatchAsync(
        SourcePartition reader, string channel, uint partition, Destination destination, ulong from, ulong end, CancellationToken cancellationToken)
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

        await StoreAsync(batch, destination, partition, cancellationToken).ConfigureAwait(false);
        return (batch[^1].Offset + 1, (ulong)batch.Count, false);
    }

    private async Task StoreAsync(List<StoredMessage> batch, Destination destination, uint partition, CancellationToken cancellationToken)
    {
        var (channel, partitions, mark) = destination;
        if (ImporterOf(destination) is { } importer)
        {
            var marked = batch.ConvertAll(static one => one with { Message = TargetPartition.WithSourceOffset(one.Message, one.Offset) });
            await importer.ImportAsync(channel, partition, batch[0].Offset, marked, cancellationToken).ConfigureAwait(false);
            return;
        }

        var routed = mark is not null
            ? batch.Select(static one => one.Message).Where(destination.Accepts).GroupBy(message => CopiedMessages.PartitionOf(channel, message, partition, partitions))
            : batch.GroupBy(_ => partition, static one => TargetPartition.WithSourceOffset(one.Message, one.Offset));
        foreach (var messages in routed)
        {
            foreach (var send in CopiedMessages.Split(messages))
            {
                var result = await new ChannelWriter(new FixedSource(_target, partitions)).WriteAsync(channel, messages.Key, send, cancellationToken).ConfigureAwait(false);
                if (settings.OnRefusal is not { } skip || result.Failure is not null)
                {
                    result.EnsureStored();
                    continue;
                }

                foreach (var refusal in result.Parts.Select(static part => part.Refusal).OfType<StoreException>())
                {
                    skip(refusal);
                }
            }
        }
    }

    /// <param name="Channel">The channel in the target.</param>
    /// <param name="Partitions">The number of its partitions.</param>
    /// <param name="Mark">For appended messages, which have no header that tells where to continue: the reader whose progress in the source does.</param>
    private sealed record Destination(string Channel, int Partitions, string? Mark)
    {
        /// <summary>Selects the messages that are appended.</summary>
        public Func<IggyMessage, bool> Accepts { get; init; } = static _ => true;
    }
}
