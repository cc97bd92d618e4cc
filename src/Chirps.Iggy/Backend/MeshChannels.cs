using Chirps.Engine.Messaging;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Consumers;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Chirps.Node.Tracing;

namespace Chirps.Iggy.Durable;

/// <summary>Implements <see cref="IDurableChannels"/> with the backend of a node.</summary>
/// <param name="find">Returns the backend; <see langword="null"/> while no node with a route to it is running.</param>
/// <param name="feeds">The watchers of the outbox.</param>
internal sealed class MeshChannels(Func<IggyBackend?> find, OutboxFeeds feeds) : IDurableChannels
{
    public DurableStatus Status => find() is { } backend ? backend.Status : new DurableStatus(false, null, default, "", new OutboxReport(0, 0, 0, 0));

    /// <summary>Whether no node in the mesh uses durable messages, so that there are no channels. Checking this does not start a server.</summary>
    private bool IsUnused => find() is { IsOpen: false };

    public Task<IReadOnlyList<ChannelReport>> ListAsync(CancellationToken cancellationToken)
        => DiscoverAndRequestAsync<IReadOnlyList<ChannelReport>>(async (backend, client) =>
        {
            var reports = new List<ChannelReport>();
            if (await client.GetStreamAsync(backend.Link.Stream, cancellationToken).ConfigureAwait(false) is not { } stream)
            {
                return reports;
            }

            foreach (var channel in stream.Topics.Select(topic => topic.Name).Order(StringComparer.Ordinal))
            {
                // The counts of one server are enough here, so that the list does not depend on every primary of a cluster.
                if (await client.GetTopicAsync(backend.Link.Stream, channel, cancellationToken).ConfigureAwait(false) is { } topic)
                {
                    reports.Add(await DescribeAsync(backend, client, channel, topic, withOldest: false, cancellationToken).ConfigureAwait(false));
                }
            }

            return reports;
        }, cancellationToken, ifUnused: static () => []);

    public Task<ChannelReport?> FindAsync(string channel, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        return DiscoverAndRequestAsync<ChannelReport?>(FindOneAsync, cancellationToken, ifUnused: static () => null);

        async Task<ChannelReport?> FindOneAsync(IggyBackend backend, IggyClient client)
        {
            var topic = await client.GetTopicFromPrimariesAsync(backend.Link.Stream, channel, null, cancellationToken).ConfigureAwait(false);
            return topic is null ? null : await DescribeAsync(backend, client, channel, topic, withOldest: true, cancellationToken).ConfigureAwait(false);
        }
    }

    public async ValueTask<ChannelReceipt> PublishAsync(string channel, ReadOnlyMemory<byte> payload, PublishSettings settings, CancellationToken cancellationToken)
    {
        var result = await SendAsync(channel, payload, settings, cancellationToken).ConfigureAwait(false);
        return new ChannelReceipt(result.Outcome, result.MessageId, result.Reason, result.Partition, result.Offset);
    }

    /// <summary>Publishes like <see cref="PublishAsync"/>, without allocating the state of an async method.</summary>
    public ValueTask<SendResult> SendAsync(string channel, ReadOnlyMemory<byte> payload, in PublishSettings settings, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        CheckName(settings.Key ?? channel, "key");
        CheckName(settings.Topic ?? channel, "topic");
        CheckNotOwn(channel);
        cancellationToken.ThrowIfCancellationRequested();

        var backend = find() ?? throw NoRoute();
        return MeshTracing.Source.HasListeners() ? SendTracedAsync(backend, channel, payload, settings, cancellationToken) : SendCheckedAsync(backend, channel, payload, settings, cancellationToken);
    }

    public async Task<IAsyncEnumerable<ReplayItem>> ReplayAsync(string channel, ReplaySettings settings, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(settings);
        CheckName(channel, "channel");
        if (settings.Limit < 1)
        {
            throw new ArgumentException("limit: must be at least 1");
        }

        await (find()?.UseAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
        return await DiscoverAndRequestAsync(async (backend, client) =>
        {
            var replay = new Replay(backend, backend.Link.Client ?? client, channel, settings);
            await replay.StartAsync(cancellationToken).ConfigureAwait(false);
            return replay.ReadAsync(CancellationToken.None);
        }, cancellationToken).ConfigureAwait(false);
    }

    public Task<IReadOnlyList<ConsumerLag>> LagAsync(string channel, IReadOnlyList<string>? consumers, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        foreach (var consumer in consumers ?? [])
        {
            CheckName(consumer, "consumer");
        }

        return DiscoverAndRequestAsync<IReadOnlyList<ConsumerLag>>(async (backend, client) =>
        {
            var stream = backend.Link.Stream;
            var topic = await client.GetTopicFromPrimariesAsync(stream, channel, null, cancellationToken).ConfigureAwait(false) ?? throw UnknownChannel(channel);
            var report = await ReportAsync(client, stream, channel, topic, cancellationToken).ConfigureAwait(false);
            var store = new ProgressStore(client, stream, channel);
            var records = await ReaderRecords.LoadAsync(client, stream, channel, cancellationToken).ConfigureAwait(false);
            var lags = new List<ConsumerLag>();
            foreach (var consumer in consumers is { Count: > 0 } ? consumers.Select(name => IggyConsumer.Of(name)) : Readers(backend))
            {
                var lag = await LagAsync(store, records, report, consumer, cancellationToken).ConfigureAwait(false);
                if (consumers is { Count: > 0 } || lag.Partitions.Any(partition => partition.StoredOffset is not null))
                {
                    lags.Add(lag);
                }
            }

            foreach (var group in consumers is { Count: > 0 } ? [] : records.Readers)
            {
                if (group.StartsWith(DurableChannels.ReaderRecordPrefix, StringComparison.Ordinal))
                {
                    lags.Add(await LagAsync(store, records, report, IggyConsumer.Of(group[DurableChannels.ReaderRecordPrefix.Length..]), cancellationToken).ConfigureAwait(false));
                    continue;
                }

                // Chirps' own groups are recorded as consumer groups of the server, but store their progress as readers do.
                var own = await LagAsync(store, records, report, IggyConsumer.Of(DurableChannels.GroupPrefix + group), cancellationToken).ConfigureAwait(false);
                lags.Add(own.Partitions.Any(partition => partition.StoredOffset is not null)
                    ? own with { Consumer = group, IsGroup = true }
                    : await LagAsync(store, records, report, IggyConsumer.Group(group), cancellationToken).ConfigureAwait(false));
            }

            return lags;
        }, cancellationToken);
    }

    public Task EmptyAsync(string channel, CancellationToken cancellationToken) => ChangeAsync(channel, async (client, stream, topic) =>
    {
        try
        {
            await client.PurgeTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.FeatureUnavailable)
        {
            // Servers of version 0.10 cannot purge a topic.
            await client.DeleteTopicAsync(stream, channel, cancellationToken).ConfigureAwait(false);
            await client.CreateTopicAsync(stream, channel, topic.Partitions.Count, topic.Topic.Settings, cancellationToken).ConfigureAwait(false);
        }
    }, cancellationToken);

    public Task DeleteAsync(string channel, CancellationToken cancellationToken)
        => ChangeAsync(channel, (client, stream, _) => client.DeleteTopicAsync(stream, channel, cancellationToken).AsTask(), cancellationToken);

    public async Task RetainAsync(string channel, TimeSpan retention, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        CheckNotOwn(channel);
        if (retention < TimeSpan.Zero)
        {
            throw new ArgumentException("retention: must not be negative");
        }

        await (find()?.UseAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
        _ = await DiscoverAndRequestAsync(async (backend, client) =>
        {
            _ = await backend.Link.PartitionsAsync(channel, (ulong)retention.TotalMicroseconds, cancellationToken).ConfigureAwait(false); // creates a missing channel, with small segments
            await ChannelMaker.RetainAsync(client, backend.Link.Stream, channel, retention, isExplicit: true, cancellationToken).ConfigureAwait(false);
            return true;
        }, cancellationToken).ConfigureAwait(false);
    }

    public Task<bool> RemoveReaderAsync(string channel, string reader, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        CheckName(reader, "reader");
        return DiscoverAndRequestAsync(async (backend, client) =>
        {
            var topic = await client.GetTopicAsync(backend.Link.Stream, channel, cancellationToken).ConfigureAwait(false) ?? throw UnknownChannel(channel);
            if (await GroupProbe.IsRunningAsync(client, backend.Link.Stream, channel, reader, cancellationToken).ConfigureAwait(false))
            {
                throw new ChannelException(ChannelFault.Refused, $"group '{reader}' is running, and would handle its messages again. Stop it on all nodes first");
            }

            var records = await ReaderRecords.LoadAsync(client, backend.Link.Stream, channel, cancellationToken).ConfigureAwait(false);
            return await records.RemoveAsync(reader, topic.Partitions.Count, cancellationToken).ConfigureAwait(false);
        }, cancellationToken);
    }

    public Task<int> ResendAsync(string channel, int? limit, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        ArgumentOutOfRangeException.ThrowIfLessThan(limit ?? 1, 1, nameof(limit));
        return channel.EndsWith(DurableChannels.DeadLetterSuffix, StringComparison.Ordinal)
            ? DiscoverAndRequestAsync((backend, client) => DeadLetterSender.ResendAsync(backend, client, channel, limit ?? int.MaxValue, cancellationToken), cancellationToken)
            : throw new ArgumentException($"channel: the name of a dead-letter channel must end with {DurableChannels.DeadLetterSuffix}");
    }

    public void AcceptServer() => (find() ?? throw NoRoute()).Link.AcceptServer();

    public OutboxFeed WatchOutbox() => feeds.Watch();

    /// <summary>Lists the channels with one request, without their partitions.</summary>
    internal async Task<IReadOnlyList<TopicInfo>> ListTopicsAsync(CancellationToken cancellationToken)
        => IsUnused ? [] : (await RequestAsync((backend, client) => client.GetStreamAsync(backend.Link.Stream, cancellationToken).AsTask()).ConfigureAwait(false))?.Topics ?? [];

    internal static void ThrowIfStopping(IggyBackend backend)
    {
        if (backend.IsStopping)
        {
            throw new ChannelException(ChannelFault.NoServer, "this node has stopped");
        }
    }

    internal static ChannelException UnknownChannel(string channel) => new(ChannelFault.UnknownChannel, $"channel '{channel}' does not exist");

    /// <summary>Converts the error of a request to a <see cref="ChannelException"/>.</summary>
    internal static ChannelException Explain(Exception exception) => exception switch
    {
        IggyException missing when ChannelWriter.IsMissing(missing) => new ChannelException(ChannelFault.UnknownChannel, "the channel was deleted during the request", missing),
        IggyException { Failure: IggyFailure.Refused } refused => new ChannelException(ChannelFault.Refused, refused.Message, refused),
        ObjectDisposedException => new ChannelException(ChannelFault.Unavailable, "the durable server was replaced by another one during the request", exception),
        _ => new ChannelException(ChannelFault.Unavailable, $"the durable server does not answer: {exception.Message}", exception),
    };

    private static ChannelException NoServer() => new(ChannelFault.NoServer, "no durable server is known");

    private static ChannelException NoRoute() => new(ChannelFault.NoServer, "this node has no route for durable messages (Chirps:Routes), or is not running");

    private static async ValueTask<SendResult> SendTracedAsync(IggyBackend backend, string channel, ReadOnlyMemory<byte> payload, PublishSettings settings, CancellationToken cancellationToken)
    {
        using var span = MeshTracing.StartSend(backend.Self.ToString(), target: null, Profile.Durable, channel);
        return MeshTracing.Finish(span, await SendCheckedAsync(backend, channel, payload, settings, cancellationToken).ConfigureAwait(false));
    }

    private static ValueTask<SendResult> SendCheckedAsync(IggyBackend backend, string channel, ReadOnlyMemory<byte> payload, in PublishSettings settings, CancellationToken cancellationToken)
    {
        var sending = new SendSettings(settings.Deadline, MessageId: settings.MessageId, OrderingKey: settings.Key) { Trace = MeshTracing.Current, Headers = settings.Headers };
        return payload.Length + FrameCodec.BytesOfHeaders(settings.Headers) > backend.PayloadBytesMax
            ? backend.Reject(channel, FailureReason.TooLarge)
            : backend.PublishAsync(channel, target: default, payload, settings.Topic ?? channel, sending, cancellationToken);
    }

    private static void CheckName(string name, string what)
    {
        ArgumentNullException.ThrowIfNull(name, what);
        if (System.Text.Encoding.UTF8.GetByteCount(name) is 0 or > IggyLimits.NameBytesMax)
        {
            throw new ArgumentException($"{what}: must have 1 to {IggyLimits.NameBytesMax} bytes of UTF-8");
        }
    }

    private static void CheckNotOwn(string channel)
    {
        if (DurableChannels.IsReserved(channel))
        {
            throw new ArgumentException($"channel: names that start with {DurableChannels.ReservedPrefix} are reserved");
        }
    }

    private async Task ChangeAsync(string channel, Func<IggyClient, string, TopicDetails, Task> change, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        CheckNotOwn(channel);
        _ = await DiscoverAndRequestAsync(async (backend, client) =>
        {
            var topic = await client.GetTopicAsync(backend.Link.Stream, channel, cancellationToken).ConfigureAwait(false) ?? throw UnknownChannel(channel);
            await change(client, backend.Link.Stream, topic).ConfigureAwait(false);
            await backend.Deleted.AnnounceAsync(channel).ConfigureAwait(false);
            return true;
        }, cancellationToken).ConfigureAwait(false);
    }

    private static IEnumerable<IggyConsumer> Readers(IggyBackend backend)
        => backend.Members.SelectMany(member => new[] { DurableChannels.Reader(member), IggyConsumer.Of(DurableChannels.SiloPrefix + member) });

    /// <summary>Returns the counts of a channel, and what the age of its messages shows.</summary>
    private static async Task<ChannelReport> DescribeAsync(IggyBackend backend, IggyClient client, string channel, TopicDetails topic, bool withOldest, CancellationToken cancellationToken)
    {
        var report = await ReportAsync(client, backend.Link.Stream, channel, topic, cancellationToken).ConfigureAwait(false);
        var age = new ChannelAge(client, backend.Link.Stream, topic, backend.Reading.Time.GetUtcNow());
        return report with
        {
            OldestStoredAt = withOldest ? await age.OldestAsync(cancellationToken).ConfigureAwait(false) : null,
            KeepsExpired = report.Retention is not null && !client.IsEmbedded && await age.KeepsExpiredAsync(cancellationToken).ConfigureAwait(false),
        };
    }

    private static async Task<ChannelReport> ReportAsync(IggyClient client, string stream, string channel, TopicDetails topic, CancellationToken cancellationToken)
    {
        var partitions = new List<PartitionReport>(topic.Partitions.Count);
        foreach (var partition in topic.Partitions)
        {
            var next = ChannelStart.EndOf(partition);
            // Ask the server only if the first offset does not follow from the counts.
            var first = partition.Messages == 0 || partition.Messages == next
                ? next - partition.Messages
                : await ChannelStart.OldestAsync(client, stream, channel, partition, cancellationToken).ConfigureAwait(false);
            partitions.Add(new PartitionReport((int)partition.Id, first, next, partition.Messages, partition.SizeBytes));
        }

        var expiry = topic.Topic.Settings.ExpiryMicroseconds;
        return new ChannelReport(channel, topic.Topic.Messages, topic.Topic.SizeBytes, partitions) { Retention = ChannelAge.RetentionOf(expiry) };
    }

    private static async Task<ConsumerLag> LagAsync(ProgressStore store, ReaderRecords records, ChannelReport channel, IggyConsumer consumer, CancellationToken cancellationToken)
    {
        var partitions = new List<PartitionLag>(channel.Partitions.Count);
        foreach (var partition in channel.Partitions)
        {
            var done = await store.LoadOffsetAsync(consumer, (uint)partition.Partition, cancellationToken).ConfigureAwait(false)
                ?? await records.FindReleasedAsync(consumer, (uint)partition.Partition, cancellationToken).ConfigureAwait(false);
            // Messages removed by retention do not count as lag. A stored offset can be after the end of a partition that was emptied.
            var from = Math.Clamp(done ?? 0, partition.FirstOffset, partition.NextOffset);
            partitions.Add(new PartitionLag(partition.Partition, done - 1, partition.NextOffset, partition.NextOffset - from));
        }

        return new ConsumerLag(consumer.Id.Name!, consumer.IsGroup, partitions.Aggregate(0ul, (sum, partition) => sum + partition.Lag), partitions);
    }

    /// <summary>Runs a request. A node that has just started must first learn whether the mesh has a server, and where.</summary>
    private async Task<T> DiscoverAndRequestAsync<T>(Func<IggyBackend, IggyClient, Task<T>> request, CancellationToken cancellationToken, Func<T>? ifUnused = null)
    {
        if (!await (find() ?? throw NoRoute()).DiscoverAsync(cancellationToken).ConfigureAwait(false))
        {
            throw NoServer();
        }

        return ifUnused is not null && IsUnused ? ifUnused() : await RequestAsync(request).ConfigureAwait(false);
    }

    private async Task<T> RequestAsync<T>(Func<IggyBackend, IggyClient, Task<T>> request)
    {
        var backend = find() ?? throw NoRoute();
        ThrowIfStopping(backend);
        if (!backend.IsOpen)
        {
            throw new ChannelException(ChannelFault.UnknownChannel, "there are no channels, because no node of this mesh has used durable messages");
        }

        var client = backend.Link.Client ?? throw NoServer();
        try
        {
            return await request(backend, client.WithTimeout(backend.RequestTimeout)).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IggyException or ObjectDisposedException)
        {
            throw Explain(exception);
        }
    }
}
