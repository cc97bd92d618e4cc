using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Adapter;

/// <summary>
/// Iggy deletes no segment after the lowest stored offset. This class turns Chirps' offsets that stand still before expired messages into <see cref="ReleasedOffset"/>s.
/// The progress stays the same, so a wrong clock skips nothing, and a reader that returns learns what it has missed. One node does it for the whole mesh.
/// </summary>
internal sealed partial class OffsetReleaser : IAsyncDisposable
{
    private static readonly TimeSpan _period = TimeSpan.FromMinutes(1);

    private readonly IStoreSource _source;
    private readonly Func<bool> _isResponsible;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly GuardedLoop _loop;
    private HashSet<StoredOffset> _lastRound = [];

    public OffsetReleaser(IStoreSource source, Func<bool> isResponsible, TimeProvider time, ILogger log)
    {
        (_source, _isResponsible, _time, _log) = (source, isResponsible, time, log);
        _loop = new GuardedLoop("Releasing offsets that hold expired messages", RunAsync, log, time);
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    /// <summary>Checks all channels with a retention, and releases the offsets that are the same as in the last round. What fails is left to the next one.</summary>
    internal Task RunRoundAsync(IggyStore store, CancellationToken cancellationToken) => TryAsync(async () =>
    {
        var topics = await store.Client.GetTopicsAsync(store.Stream, cancellationToken).ConfigureAwait(false);
        var nodes = topics.Select(static topic => DurableChannels.NodeOf(topic.Name)).OfType<MemberId>().ToArray();
        var seen = new HashSet<StoredOffset>();
        foreach (var topic in topics.Where(static topic => topic.Messages > 0 && ChannelAge.RetentionOf(topic.Settings.ExpiryMicroseconds) is not null))
        {
            await TryAsync(() => ReleaseAsync(store, topic.Name, nodes, seen, cancellationToken)).ConfigureAwait(false);
        }

        _lastRound = seen;
    });

    private async Task RunAsync(CancellationToken stopping)
    {
        using var timer = new PeriodicTimer(_period, _time);
        while (await timer.WaitForNextTickAsync(stopping).ConfigureAwait(false))
        {
            if (_source.Store is IggyStore { IsConnected: true, Client.IsEmbedded: false } store && _isResponsible())
            {
                await RunRoundAsync(store, stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task TryAsync(Func<Task> requests)
    {
        try
        {
            await requests().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is StoreException || IggyErrors.Is(exception))
        {
            ChannelReader.LogWaiting(_log, exception.Message);
        }
    }

    private async Task ReleaseAsync(IggyStore store, string channel, MemberId[] nodes, HashSet<StoredOffset> seen, CancellationToken cancellationToken)
    {
        var stream = store.Stream;
        if (await store.Client.GetTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false) is not { } topic)
        {
            return;
        }

        var age = new ChannelAge(store, topic, _time.GetUtcNow());
        var offsets = new StoredOffsets(store.Client, stream, channel);
        var subscribers = nodes.Where(node => channel == DurableChannels.Broadcast || channel == DurableChannels.Inbox(node)).ToDictionary(DurableChannels.ReaderOf);
        string[] derived = [DurableChannels.Resender, .. subscribers.Keys, .. nodes.Select(DurableChannels.ReaderOfSilo)];
        ReaderRecords? records = null;
        foreach (var partition in age.WithClosedSegments)
        {
            if (await age.FindExpiredAsync(partition, 0, cancellationToken).ConfigureAwait(false) is null)
            {
                continue;
            }

            records ??= await ReaderRecords.LoadAsync(store.Client, stream, channel, cancellationToken).ConfigureAwait(false);
            foreach (var reader in records.Consumers.Union(derived))
            {
                if (await offsets.LoadOffsetAsync(IggyConsumer.Of(reader), partition.Id, cancellationToken).ConfigureAwait(false) is not { } done)
                {
                    continue;
                }

                var offset = new StoredOffset(channel, partition.Id, reader, done);
                seen.Add(offset);
                if (!_lastRound.Contains(offset) || await age.FindExpiredAsync(partition, done, cancellationToken).ConfigureAwait(false) is not { } storedAt)
                {
                    continue;
                }

                if (subscribers.TryGetValue(reader, out var node))
                {
                    await RecordTopicsAsync(store, offset, node, cancellationToken).ConfigureAwait(false);
                }

                if (await records.ReleaseAsync(reader, partition.Id, done, IggyTime.ToMicroseconds(storedAt), cancellationToken).ConfigureAwait(false))
                {
                    LogReleased(_log, reader, done, partition.Id, channel);
                }
            }
        }
    }

    /// <summary>Records a node's offsets for single topics that it has not recorded itself. Their names are found only in the messages that are about to be deleted.</summary>
    private static async Task RecordTopicsAsync(IggyStore store, StoredOffset common, MemberId node, CancellationToken cancellationToken)
    {
        var offsets = new StoredOffsets(store.Client, store.Stream, common.Channel);
        foreach (var reader in await new BroadcastOffsets(store).FindAsync(common.Channel, common.Partition, node, cancellationToken).ConfigureAwait(false))
        {
            if (await offsets.LoadOffsetAsync(IggyConsumer.Of(reader), common.Partition, cancellationToken).ConfigureAwait(false) is not null)
            {
                await store.RegisterIfNeededAsync(common.Channel, reader, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    [LoggerMessage(3264, LogLevel.Information, "Reader {Reader} stands still at offset {Offset} of partition {Partition} of channel {Channel}. The server may now delete its expired messages")]
    private static partial void LogReleased(ILogger logger, string reader, ulong offset, uint partition, string channel);

    private sealed record StoredOffset(string Channel, uint Partition, string Reader, ulong Done);
}
