using Chirps.Channels.Copying;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Hosting;

/// <summary>The store of a former host that now uses a configured server.</summary>
internal static partial class UnusedStore
{
    /// <summary>The key of such a node. Nodes that still wait for it must not start an empty store, because their messages belong to the configured server.</summary>
    private const string Key = "chirps/iggy/unused";

    /// <summary>Whether a member has such a store.</summary>
    public static bool IsOn(INodeContext node, MemberId member) => node.LiveStates().Any(state => state.Owner == member && state.Find(Key) is not null);

    /// <summary>Tells the other members about the store, and logs a warning if it has messages that were neither processed nor copied.</summary>
    public static async Task ReportAsync(INodeContext node, string stream, TimeProvider time, ILogger log, CancellationToken cancellationToken)
    {
        var directory = IggyHost.DirectoryOf(node);
        try
        {
            await node.SetReservedAsync(Key, [(byte)'1'], cancellationToken).ConfigureAwait(false);
            if (!HostingRecord.Read(directory).Host.IsDefault)
            {
                return;
            }

            var (_, unread) = await CountAsync(directory, stream, time, log).ConfigureAwait(false);
            if (unread > 0)
            {
                LogUnread(log, unread, directory);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            LogUnknown(log, directory, exception.Message);
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            // The node stops.
        }
    }

    /// <summary>Counts the messages of a store that no server uses, unless they were handed over to another store.</summary>
    public static async Task<(ulong Stored, ulong Unread)> CountAsync(string directory, string stream, TimeProvider time, ILogger log)
    {
        // Opening a store of version 0.2 would convert it, and that version could no longer read it.
        if (!Directory.Exists(Path.Combine(directory, CatalogLog.Folder)))
        {
            return default;
        }

        var store = await Storage.OpenAsync(new EmbeddedIggyOptions { DataDirectory = directory, Password = "" }, new ServerDisk(directory), null, time, log).ConfigureAwait(false);
        await using var closed = store.ConfigureAwait(false);

        if (HostingRecord.Read(directory) is { Host.IsDefault: false } record && !record.IsOfMove(store.State.SinceMicroseconds))
        {
            return default;
        }

        var offsets = store.Offsets.All().ToLookup(static offset => offset.Key.TopicKey);
        var (stored, unread) = (0ul, 0ul);
        foreach (var topic in store.State.Find(stream)?.Topics.Values.Where(static topic => HasMessages(topic.Name)) ?? [])
        {
            var consumers = offsets[topic.Key].Select(static offset => offset.Key.Consumer).Distinct().ToArray();
            if (DurableChannels.HasDeadLetters(topic.Name))
            {
                consumers = [.. consumers.Union([IggyConsumer.Of(DurableChannels.Resender)])];
            }

            foreach (var partition in store.Find(topic)?.Partitions ?? [])
            {
                var done = consumers.ToLookup(static consumer => consumer, consumer => store.Offsets.Find(new OffsetKey(topic.Key, partition.Key, consumer)) + 1 ?? 0);
                var processed = consumers.Where(static consumer => ChannelProgress.ReadsAll(consumer.Id.Name ?? "")).SelectMany(consumer => done[consumer]).DefaultIfEmpty().Min();
                var copied = consumers.Where(static consumer => ChannelProgress.IsCopyMark(consumer.Id.Name ?? "")).SelectMany(consumer => done[consumer]).DefaultIfEmpty().Max();
                var extent = partition.Extent;
                stored += partition.Messages;
                unread += extent.NextOffset - Math.Clamp(Math.Max(processed, copied), extent.StartOffset, extent.NextOffset);
            }
        }

        return (stored, unread);
    }

    private static bool HasMessages(string channel)
        => ChannelCopy.IsCopied(channel) && !DurableChannels.IsOfSubscriptions(channel) && !DurableChannels.IsOfSettled(channel) && !TimedChannels.IsOfRecurring(channel);

    [LoggerMessage(3208, LogLevel.Warning, "This node uses a configured store, but {Count} unread durable messages remain in its former store, {Directory}. Copy them with: chirps channels copy")]
    private static partial void LogUnread(ILogger logger, ulong count, string directory);

    [LoggerMessage(3209, LogLevel.Warning, "This node uses a configured store, and cannot tell whether its former store, {Directory}, has unread durable messages: {Why}")]
    private static partial void LogUnknown(ILogger logger, string directory, string why);
}
