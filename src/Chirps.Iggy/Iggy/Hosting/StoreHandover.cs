using System.Globalization;
using Chirps.Channels.Copying;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Hosting;

/// <summary>Copies the messages in this node's store to the server that won the election, so that its readers repeat as little as possible. Can be repeated after a failure.</summary>
/// <remarks>
/// A channel that the winner has gets the messages from the slowest reader's position on, and the earlier ones go to an archive. Any other channel is copied completely, with its progress.
/// It has the name of an archive meanwhile, because a reader that found it before the progress would start at the beginning. The source only gains offsets that record what was copied.
/// </remarks>
/// <param name="node">The node that owns the store.</param>
/// <param name="stream">The stream of the mesh.</param>
/// <param name="target">The connection to the other server.</param>
/// <param name="winner">The other server.</param>
/// <param name="log">The logger.</param>
internal sealed partial class StoreHandover(INodeContext node, string stream, CopyEndpoint target, AnnouncedServer winner, ILogger log)
{
    /// <summary>The maximum number of rounds while the store is still in use. Each round copies only what was stored or processed during the previous one.</summary>
    private const int RoundsMax = 10;

    /// <summary>A round with fewer messages is the last one.</summary>
    private const int FewMessages = 512;

    /// <summary>The readers whose progress records what was appended. Version 0.2.0 has used the second one for every receiver.</summary>
    private readonly string[] _marks = [string.Create(CultureInfo.InvariantCulture, $"{ChannelProgress.HandoverPrefix}/{winner.Store}"), ChannelProgress.HandoverPrefix];

    private readonly IggyStore _target = target.StoreOf(stream);
    private ulong _copied;

    /// <summary>Copies most messages that no reader waits for, while the store is still in use. Unread ones stay, because its readers may still process them.</summary>
    /// <exception cref="StoreException">A server cannot be reached or refused a request.</exception>
    /// <exception cref="ChannelException">A channel has changed during its copy.</exception>
    public async Task CopyHistoryAsync(CopyEndpoint source, CancellationToken cancellationToken)
    {
        // While this store still serves, because it can take some seconds.
        await PauseMerge.RunAsync(source.StoreOf(stream), _target, cancellationToken).ConfigureAwait(false);
        var copy = CopyFrom(source);
        for (var round = 0; round < RoundsMax; round++)
        {
            var before = _copied;
            foreach (var name in (await copy.ListAsync(cancellationToken).ConfigureAwait(false)).Where(HasHistory))
            {
                var channel = await copy.InspectAsync(name, cancellationToken).ConfigureAwait(false);
                var isNew = await IsNewAsync(name, cancellationToken).ConfigureAwait(false);
                await ArchiveAsync(copy, channel, isNew, cancellationToken).ConfigureAwait(false);
                if (!isNew && !channel.Progress.HasReaders)
                {
                    await AppendAsync(copy, channel, cancellationToken).ConfigureAwait(false);
                }
            }

            if (_copied - before < FewMessages)
            {
                return;
            }
        }
    }

    /// <summary>Copies all remaining messages. No other client may use the source.</summary>
    /// <inheritdoc cref="CopyHistoryAsync" path="/exception"/>
    public async Task CopyRestAsync(CopyEndpoint source, CancellationToken cancellationToken)
    {
        var copy = CopyFrom(source);
        var names = await copy.ListAsync(cancellationToken).ConfigureAwait(false);

        // Recorded first, because a member that has lost this server changes to the other one before the end.
        if (names.Contains(DurableChannels.Broadcast))
        {
            await copy.MergeIdentityAsync(await copy.InspectAsync(DurableChannels.Broadcast, cancellationToken).ConfigureAwait(false), cancellationToken).ConfigureAwait(false);
        }

        foreach (var name in names)
        {
            var channel = await copy.InspectAsync(name, cancellationToken).ConfigureAwait(false);
            if (!HasHistory(name) || !await TryMoveWholeAsync(copy, channel, cancellationToken).ConfigureAwait(false))
            {
                await AppendAsync(copy, channel, cancellationToken).ConfigureAwait(false);
            }
        }

        if (_copied > 0)
        {
            LogMoved(log, (long)_copied, winner.Host.ToString());
        }
    }

    /// <summary>Whether processed messages are kept. Those of inboxes and broadcasts are not, and only their nodes may store progress there.</summary>
    private static bool HasHistory(string channel) => !DurableChannels.IsReserved(channel) || DurableChannels.IsArchive(channel);

    private ChannelCopy CopyFrom(CopyEndpoint source)
        => new(source, target, new CopySettings(stream) { OnDamage = ReportDamage, OnRefusal = refusal => LogNotMoved(log, refusal.Message) }, static _ => { });

    private async Task<bool> IsNewAsync(string channel, CancellationToken cancellationToken)
        => await _target.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) is null;

    /// <returns><see langword="false"/> if the winner has the channel. The processed messages are in an archive then.</returns>
    private async Task<bool> TryMoveWholeAsync(ChannelCopy copy, SourceChannel channel, CancellationToken cancellationToken)
    {
        var isNew = await IsNewAsync(channel.Name, cancellationToken).ConfigureAwait(false);
        if (await ArchiveAsync(copy, channel, isNew, cancellationToken).ConfigureAwait(false) is not { } archive)
        {
            return false;
        }

        if (!isNew)
        {
            LogArchived(log, channel.Name, archive);
            var readers = await _target.ListReadersAsync(channel.Name, cancellationToken).ConfigureAwait(false);
            if (readers.Where(reader => reader.Kind != ReaderKind.Unlisted && !channel.Progress.Has(reader)).Select(static reader => reader.Name).ToArray() is [_, ..] others)
            {
                LogNotRead(log, string.Join(", ", others), channel.Name, archive);
            }

            return false;
        }

        // If a node creates the channel just now, the server refuses the name, and the next attempt appends. So the mark must not be stored before.
        await channel.Progress.StoreAsync(_target, archive, channel.Ends, cancellationToken).ConfigureAwait(false);
        await _target.RenameAsync(archive, channel.Name, cancellationToken).ConfigureAwait(false);
        await copy.MarkCopiedAsync(channel, _marks[0], cancellationToken).ConfigureAwait(false);
        return true;
    }

    /// <returns>The archive; <see langword="null"/> if none is needed.</returns>
    private async Task<string?> ArchiveAsync(ChannelCopy copy, SourceChannel channel, bool isWhole, CancellationToken cancellationToken)
    {
        for (var number = 1; isWhole || channel.HasProcessed; number++)
        {
            var archive = DurableChannels.Archive(node.Self, number, channel.Name);
            try
            {
                _copied += (await copy.MirrorAsync(channel, archive, isWhole ? channel.Ends : channel.FirstUnread, cancellationToken).ConfigureAwait(false)).Copied;
                return archive;
            }
            catch (ChannelException inUse) when (inUse.Fault == ChannelFault.Refused)
            {
                // It has the messages of an earlier store of this node.
            }
        }

        return null;
    }

    private async Task AppendAsync(ChannelCopy copy, SourceChannel channel, CancellationToken cancellationToken)
    {
        if (channel.State.Summary.Messages == 0)
        {
            return;
        }

        var report = await copy.AppendAsync(channel, _marks, cancellationToken).ConfigureAwait(false);
        _copied += report.Copied;
        if (report.Repeats.Count > 0)
        {
            LogRepeated(log, channel.Name, string.Join(", ", report.Repeats.Select(static repeat => $"{repeat.Count} for {repeat.Reader}")));
        }
    }

    private void ReportDamage(string channel, uint partition, ulong offset, ulong next)
    {
        node.Losses.Count(LossCause.Gap, Losses.Between(offset, next));
        LogPassedOver(log, offset, next, channel, partition);
    }

    [LoggerMessage(3214, LogLevel.Information, "Handed over {Count} stored durable messages to the server on {Host}")]
    private static partial void LogMoved(ILogger logger, long count, string host);

    [LoggerMessage(3215, LogLevel.Warning, "Handing over stored durable messages failed. They remain on this node, and it will be retried: {Why}")]
    internal static partial void LogNotMoved(ILogger logger, string why);

    [LoggerMessage(3216, LogLevel.Error, "Messages from offset {Offset} up to, not including, {NextOffset} of channel {Channel}, partition {Partition}, are damaged on disk and were not handed over")]
    private static partial void LogPassedOver(ILogger logger, ulong offset, ulong nextOffset, string channel, uint partition);

    [LoggerMessage(3289, LogLevel.Warning, "These readers of channel {Channel} exist only in the remaining store, so they have not had the messages in {Archive}: {Readers}")]
    private static partial void LogNotRead(ILogger logger, string readers, string channel, string archive);

    [LoggerMessage(3297, LogLevel.Warning, "Readers of channel {Channel} get messages again, because the handover begins at its slowest reader: {Repeats}")]
    private static partial void LogRepeated(ILogger logger, string channel, string repeats);

    [LoggerMessage(3298, LogLevel.Warning, "The processed messages of channel {Channel} on this node were handed over to the channel {Archive}, so that no reader gets them again")]
    private static partial void LogArchived(ILogger logger, string channel, string archive);
}
