using Chirps.Channels.DeadLetters;
using Chirps.Channels.Publishing;
using Chirps.Channels.Queuing;
using Chirps.Channels.Replaying;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Engine.Messaging;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Chirps.Node.Tracing;

namespace Chirps.Channels.Backend;

/// <summary>Implements <see cref="IDurableChannels"/> with the backend of a node.</summary>
/// <param name="find">Returns the backend; <see langword="null"/> while no node with a route to it is running.</param>
/// <param name="feeds">The watchers of the outbox.</param>
internal sealed partial class MeshChannels(Func<ChannelBackend?> find, OutboxFeeds feeds) : IDurableChannels
{
    public DurableStatus Status => find() is { } backend ? backend.Status : new DurableStatus(false, null, default, "", new OutboxReport(0, 0, 0, 0));

    /// <summary>Whether no node in the mesh uses durable messages, so that there are no channels. Checking this does not start a server.</summary>
    internal bool IsUnused => find() is { IsOpen: false };

    public Task<IReadOnlyList<ChannelReport>> ListAsync(CancellationToken cancellationToken)
        => DiscoverAndRequestAsync<IReadOnlyList<ChannelReport>>(async (backend, store) =>
        {
            var reports = new List<ChannelReport>();
            foreach (var channel in (await store.ListAsync(cancellationToken).ConfigureAwait(false)).Select(static channel => channel.Name).Order(StringComparer.Ordinal))
            {
                // The counts of one server are enough here, so that the list does not depend on every primary of a cluster.
                if (await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) is { } state)
                {
                    reports.Add(await new ChannelReports(store, state).DescribeAsync(backend.Reading.Time.GetUtcNow(), withOldest: false, cancellationToken).ConfigureAwait(false));
                }
            }

            return reports;
        }, cancellationToken, ifUnused: static () => []);

    public Task<ChannelReport?> FindAsync(string channel, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        return DiscoverAndRequestAsync<ChannelReport?>(FindOneAsync, cancellationToken, ifUnused: static () => null);

        async Task<ChannelReport?> FindOneAsync(ChannelBackend backend, IChannelStore store)
        {
            var state = await store.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false);
            return state is null ? null : await new ChannelReports(store, state).DescribeAsync(backend.Reading.Time.GetUtcNow(), withOldest: true, cancellationToken).ConfigureAwait(false);
        }
    }

    public async ValueTask<ChannelReceipt> PublishAsync(string channel, ReadOnlyMemory<byte> payload, PublishSettings settings, CancellationToken cancellationToken)
    {
        var result = await SendAsync(channel, payload, settings, cancellationToken).ConfigureAwait(false);
        return new ChannelReceipt(result.Outcome, result.MessageId, result.Reason, result.Partition, result.Offset) { IsDuplicate = result.IsDuplicate };
    }

    /// <summary>Publishes like <see cref="PublishAsync"/>, without allocating the state of an async method.</summary>
    public ValueTask<SendResult> SendAsync(string channel, ReadOnlyMemory<byte> payload, in PublishSettings settings, CancellationToken cancellationToken)
    {
        CheckNames(channel, settings);
        cancellationToken.ThrowIfCancellationRequested();

        var backend = find() ?? throw NoRoute();
        return MeshTracing.Source.HasListeners() ? SendTracedAsync(backend, channel, payload, settings, cancellationToken) : SendCheckedAsync(backend, channel, payload, settings, cancellationToken);
    }

    /// <summary>Returns the message that <see cref="SendAsync"/> would store, for a caller that stores it in another way.</summary>
    /// <exception cref="ArgumentException">A name is not valid, or the message is too large.</exception>
    public OutgoingMessage Prepare(string channel, ReadOnlyMemory<byte> payload, in PublishSettings settings)
    {
        CheckNames(channel, settings);
        var backend = find() ?? throw NoRoute();
        return IsTooLarge(backend, payload, settings)
            ? throw new ArgumentException($"message: has more than {backend.PayloadBytesMax} bytes with its headers; see Chirps:Limits:DurableBytes")
            : backend.Create(channel, payload, settings.Topic ?? channel, SendingOf(settings));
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
        return await DiscoverAndRequestAsync(async (backend, store) =>
        {
            var replay = new Replay(backend, channel, settings);
            await replay.StartAsync(cancellationToken).ConfigureAwait(false);
            return replay.ReadAsync(CancellationToken.None);
        }, cancellationToken).ConfigureAwait(false);
    }

    public Task EmptyAsync(string channel, CancellationToken cancellationToken) => ChangeAsync(channel, store => store.EmptyAsync(channel, cancellationToken), cancellationToken);

    public Task DeleteAsync(string channel, CancellationToken cancellationToken)
    {
        // The progress of a recurring message stays until an operator deletes it.
        var mayBeReserved = channel is not null && TimedChannels.IsOfRecurring(channel);
        return ChangeAsync(channel!, store => store.DeleteAsync(channel!, cancellationToken), cancellationToken, mayBeReserved);
    }

    public async Task RetainAsync(string channel, TimeSpan retention, CancellationToken cancellationToken)
    {
        CheckMayChange(channel);
        if (retention < TimeSpan.Zero)
        {
            throw new ArgumentException("retention: must not be negative");
        }

        await (find()?.UseAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
        _ = await DiscoverAndRequestAsync(async (backend, store) =>
        {
            _ = await backend.Link.PartitionsAsync(channel, retention, cancellationToken).ConfigureAwait(false); // creates a missing channel, with small segments
            var letters = channel + DurableChannels.DeadLetterSuffix;
            var ofLetters = DeadLetterWriter.WhyNone(channel) is null ? await LimitOfAsync(letters).ConfigureAwait(false) : null;
            if ((retention == TimeSpan.Zero || retention > ofLetters) && ofLetters >= await LimitOfAsync(channel).ConfigureAwait(false))
            {
                // Dead letters that are kept at least as long as their channel remain so.
                await store.RetainAsync(letters, retention, isExplicit: true, cancellationToken).ConfigureAwait(false);
            }

            await store.RetainAsync(channel, retention, isExplicit: true, cancellationToken).ConfigureAwait(false);
            return true;

            async Task<TimeSpan?> LimitOfAsync(string name) => (await store.DescribeAsync(name, ExactEnds.None, cancellationToken).ConfigureAwait(false))?.Summary.Limit;
        }, cancellationToken).ConfigureAwait(false);
    }

    public async Task<PartitionChange> SetPartitionsAsync(string channel, int count, bool force, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        CheckNotOwn(channel);
        if (DurableChannels.IsOfProvider(channel))
        {
            throw new ArgumentException("channel: belongs to a stream provider, whose tokens are valid only in their partition");
        }

        if (count is < 1 or > IggyOptions.PartitionsMax)
        {
            throw new ArgumentException($"count: must be 1 to {IggyOptions.PartitionsMax}");
        }

        await (find()?.UseAsync(cancellationToken) ?? Task.CompletedTask).ConfigureAwait(false);
        return await DiscoverAndRequestAsync((backend, store) => new PartitionCommand(backend, store, channel).RunAsync(count, force, cancellationToken), cancellationToken).ConfigureAwait(false);
    }

    public void AcceptServer() => ((find() ?? throw NoRoute()).Link as IggyStoreLink)?.AcceptServer();

    public OutboxFeed WatchOutbox() => feeds.Watch();

    /// <summary>Lists the channels with one request, without their partitions.</summary>
    internal async Task<IReadOnlyList<ChannelSummary>> ListSummariesAsync(CancellationToken cancellationToken)
        => IsUnused ? [] : await RequestAsync((_, store) => store.ListAsync(cancellationToken)).ConfigureAwait(false);

    internal static void ThrowIfStopping(ChannelBackend backend)
    {
        if (backend.IsStopping)
        {
            throw new ChannelException(ChannelFault.NoServer, "this node has stopped");
        }
    }

    internal static ChannelException UnknownChannel(string channel) => new(ChannelFault.UnknownChannel, $"channel '{channel}' does not exist");

    /// <summary>Converts the error of a request to a <see cref="ChannelException"/>, whose cause is the error of the store's client.</summary>
    internal static ChannelException Explain(StoreException exception) => exception switch
    {
        { Fault: StoreFault.NoChannel } => new ChannelException(ChannelFault.UnknownChannel, "the channel was deleted during the request", exception.InnerException),
        { IsRefusal: true } => new ChannelException(ChannelFault.Refused, exception.Message, exception.InnerException),
        { Fault: StoreFault.Replaced } => Replaced(exception.InnerException),
        _ => new ChannelException(ChannelFault.Unavailable, $"the durable server does not answer: {exception.Message}", exception.InnerException),
    };

    internal static ChannelException Replaced(Exception? cause = null) => new(ChannelFault.Unavailable, "the durable server was replaced by another one during the request", cause);

    private static ChannelException NoServer() => new(ChannelFault.NoServer, "no durable server is known");

    private static ChannelException NoRoute() => new(ChannelFault.NoServer, "this node has no route for durable messages (Chirps:Routes), or is not running");

    private static async ValueTask<SendResult> SendTracedAsync(ChannelBackend backend, string channel, ReadOnlyMemory<byte> payload, PublishSettings settings, CancellationToken cancellationToken)
    {
        using var span = MeshTracing.StartSend(backend.Self.ToString(), target: null, Profile.Durable, channel);
        return MeshTracing.Finish(span, await SendCheckedAsync(backend, channel, payload, settings, cancellationToken).ConfigureAwait(false));
    }

    private static ValueTask<SendResult> SendCheckedAsync(ChannelBackend backend, string channel, ReadOnlyMemory<byte> payload, in PublishSettings settings, CancellationToken cancellationToken)
        => IsTooLarge(backend, payload, settings)
            ? backend.Reject(channel, FailureReason.TooLarge)
            : backend.PublishAsync(channel, target: default, payload, settings.Topic ?? channel, SendingOf(settings), cancellationToken);

    private static SendSettings SendingOf(in PublishSettings settings)
        => new(settings.Deadline, MessageId: settings.MessageId, OrderingKey: settings.Key) { Trace = MeshTracing.Current, Headers = settings.Headers };

    private static bool IsTooLarge(ChannelBackend backend, ReadOnlyMemory<byte> payload, in PublishSettings settings)
        => payload.Length + FrameCodec.BytesOfHeaders(settings.Headers) > backend.PayloadBytesMax;

    private static void CheckNames(string channel, in PublishSettings settings)
    {
        CheckName(channel, "channel");
        CheckName(settings.Key ?? channel, "key");
        CheckName(settings.Topic ?? channel, "topic");
        CheckNotOwn(channel);
    }

    private static void CheckName(string name, string what)
    {
        ArgumentNullException.ThrowIfNull(name, what);
        if (System.Text.Encoding.UTF8.GetByteCount(name) is 0 or > IggyLimits.NameBytesMax)
        {
            throw new ArgumentException($"{what}: must have 1 to {IggyLimits.NameBytesMax} bytes of UTF-8");
        }
    }

    /// <summary>Operators decide how long an archive stays.</summary>
    private static void CheckMayChange(string channel)
    {
        CheckName(channel, "channel");
        if (!DurableChannels.IsArchive(channel))
        {
            CheckNotOwn(channel);
        }
    }

    private static void CheckNotOwn(string channel)
    {
        if (DurableChannels.IsReserved(channel))
        {
            throw new ArgumentException($"channel: names that start with {DurableChannels.ReservedPrefix} are reserved");
        }
    }

    private async Task ChangeAsync(string channel, Func<IChannelStore, Task> change, CancellationToken cancellationToken, bool mayBeReserved = false)
    {
        if (!mayBeReserved)
        {
            CheckMayChange(channel);
        }

        _ = await DiscoverAndRequestAsync(async (backend, store) =>
        {
            _ = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) ?? throw UnknownChannel(channel);
            await change(store).ConfigureAwait(false);
            if (DurableChannels.HasDeadLetters(channel))
            {
                await new SettledLetters(backend, store, channel).DeleteAsync(cancellationToken).ConfigureAwait(false);
            }

            await backend.Notices.AnnounceAsync(channel).ConfigureAwait(false);
            return true;
        }, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Runs a request. A node that has just started must first learn whether the mesh has a server, and where.</summary>
    private async Task<T> DiscoverAndRequestAsync<T>(Func<ChannelBackend, IChannelStore, Task<T>> request, CancellationToken cancellationToken, Func<T>? ifUnused = null)
    {
        var backend = find() ?? throw NoRoute();
        var isDiscovered = await backend.DiscoverAsync(cancellationToken).ConfigureAwait(false);
        if (backend.Link.Misconfiguration is { } misconfiguration)
        {
            throw new ChannelException(ChannelFault.NoServer, misconfiguration);
        }

        if (!isDiscovered)
        {
            throw NoServer();
        }

        return ifUnused is not null && IsUnused ? ifUnused() : await RequestAsync(request).ConfigureAwait(false);
    }

    private async Task<T> RequestAsync<T>(Func<ChannelBackend, IChannelStore, Task<T>> request)
    {
        var backend = find() ?? throw NoRoute();
        ThrowIfStopping(backend);
        if (!backend.IsOpen)
        {
            throw new ChannelException(ChannelFault.UnknownChannel, "there are no channels, because no node of this mesh has used durable messages");
        }

        var store = backend.Link.Store ?? throw NoServer();
        try
        {
            return await request(backend, store.WithTimeout(backend.RequestTimeout)).ConfigureAwait(false);
        }
        catch (StoreException exception)
        {
            throw Explain(exception);
        }
    }
}
