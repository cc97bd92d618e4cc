using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using Chirps.Channels.Groups;
using Chirps.Channels.Publishing;
using Chirps.Channels.Retries;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Node.Metrics;
using Microsoft.Extensions.Logging;

namespace Chirps.Hosting;

/// <content>Durable channels.</content>
internal sealed partial class Mesh
{
    /// <summary>The maximum length of a channel name and a group name together, in bytes of UTF-8. Version 0.3 used both in the name of a channel.</summary>
    private const int NamesBytesMax = 230;

    private readonly ConcurrentDictionary<GroupConsumer, bool> _consumers = new();

    /// <summary>The channels of <see cref="_consumers"/>. Replaced and never changed, because each emit reads it.</summary>
    private volatile HashSet<string> _consumedChannels = [];

    /// <summary>The link to the store of the channels; <see langword="null"/> without a route for durable messages.</summary>
    internal StoreLink? StoreLink => _durable.Backend?.Link;

    public async ValueTask<SendReceipt> PublishAsync<T>(string channel, T message, SendOptions? options, CancellationToken cancellationToken)
    {
        using var encoded = _values.Write(channel, message);
        _usage.PublishingAtOnce(channel);
        try
        {
            var receipt = (await _durable.OwnChannels.SendAsync(channel, encoded.Bytes, PublishSettingsOf(options, HeadersOf(options)), cancellationToken).ConfigureAwait(false)).ToReceipt();
            if (receipt.Outcome == SendOutcome.Persisted)
            {
                _usage.Published(channel);
            }

            return receipt;
        }
        catch (ChannelException missing) when (missing.Fault == ChannelFault.NoServer)
        {
            return new SendReceipt(SendOutcome.Rejected, Guid.Empty, SendFailure.NoRoute);
        }
    }

    /// <summary>Returns the message that <see cref="PublishAsync"/> would store, for a caller that stores it in another way.</summary>
    internal OutgoingMessage Prepare<T>(string channel, T message, SendOptions? options, bool isOfApplication = true)
    {
        using var encoded = _values.Write(channel, message);
        var headers = isOfApplication ? HeadersOf(options) : options?.Headers;
        var prepared = _durable.OwnChannels.Prepare(channel, encoded.Bytes, PublishSettingsOf(options, headers));
        _usage.Published(channel);
        return prepared;
    }

    /// <summary>Lets queued messages go before one from <see cref="Prepare"/>.</summary>
    internal ValueTask WaitForOutboxAsync(string channel, CancellationToken cancellationToken) => _durable.Backend?.Precedence?.WaitAsync(channel, cancellationToken) ?? default;

    public IMeshSubscription Consume<T>(string channel, string group, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, ConsumeOptions? options)
        => _handlers.StartDelegate(CreateConsumer(channel, group, handler, options));

    /// <summary>Returns a consumer that joins its group when it is started.</summary>
    internal ConsumerHandler CreateConsumer<T>(string channel, string group, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, ConsumeOptions? options)
    {
        options ??= new ConsumeOptions();
        ObjectDisposedException.ThrowIf(_node.Ended.IsCancellationRequested, _node);
        ArgumentNullException.ThrowIfNull(handler);
        ArgumentException.ThrowIfNullOrEmpty(channel);
        ArgumentException.ThrowIfNullOrEmpty(group);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Concurrency, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout ?? TimeSpan.MaxValue, TimeSpan.Zero, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.HandoverTimeout, TimeSpan.Zero, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(HandlerTimeout.OrForever(options.WarnAfter), TimeSpan.Zero, nameof(options));
        var outageExtension = HandlerTimeout.OrForever(options.OutageExtension ?? options.Retry.OutageExtension);
        ArgumentOutOfRangeException.ThrowIfLessThan(outageExtension, TimeSpan.Zero, nameof(options));
        Action<ConsumedMessage, Exception>? givenUp = options.OnError is { } onError ? (message, exception) => onError(Raw(message), exception) : null;
        ConsumerHandler? consumer = null;
        var settings = new ConsumerSettings(channel, group, options.Concurrency, options.Retry.ToRule(_logger) with { OutageExtension = outageExtension }, HandleAsync, givenUp)
        {
            Timeout = options.Timeout,
            HandoverTimeout = options.HandoverTimeout,
            WarnAfter = HandlerTimeout.OrForever(options.WarnAfter),
            Start = options.Start.Time,
            IsStopping = _handlers.AreServicesEnding,
        };
        _usage.NoteReader(channel);
        consumer = new ConsumerHandler(channel, () => Join(settings), EndConsumerAsync);
        return consumer;

        async ValueTask HandleAsync(ConsumedMessage message, int attempt, CancellationToken cancellationToken)
        {
            MeshMessage<T> read;
            try
            {
                read = ToMessage(channel, message.Header, _values.ReadMessage<T>(channel, message.Payload), message.Partition, message.Offset, message.StoredAt) with { Attempt = attempt };
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                throw new UnreadableMessageException(exception);
            }

            StoreLink?.Delivering(read, channel, group);
            try
            {
                using var timing = _node.Counters.TimeHandler(HandlerCall.Channel);
                await HandlerTimeout.CallAsync(handler, read, options.Timeout, _logger, cancellationToken).ConfigureAwait(false);
                if (StoreLink is { } store)
                {
                    await store.VerifyHandledAsync(read, cancellationToken).ConfigureAwait(false);
                }
            }
            catch (Exception exception) when (!cancellationToken.IsCancellationRequested && _handlers.IsCausedByStop(exception, _node.Ended))
            {
                consumer?.BeginStop(); // so the next member gets the message
                throw new StoppedHandlerException(exception);
            }
        }

        MeshMessage Raw(ConsumedMessage message)
            => new(SenderOf(message.Header), channel, MessageProfile.Durable, message.Header?.MessageId ?? default, message.Payload)
            {
                To = _node.Membership.Self.Id.ToNodeId(),
                Headers = (message.Header?.Headers).ToHeaders(),
            };
    }

    public async IAsyncEnumerable<MeshMessage<T>> ReplayAsync<T>(string channel, ReplayOptions? options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        options ??= new ReplayOptions();
        if (new[] { options.Since is not null, options.Offset is not null, options.NewOnly }.Count(static isSet => isSet) > 1)
        {
            throw new ArgumentException("Only one of Since, Offset and NewOnly can be set.", nameof(options));
        }

        var settings = new ReplaySettings
        {
            From = options switch
            {
                { NewOnly: true } => ReplayStart.Now,
                { Offset: { } offset } => ReplayStart.Offset(offset),
                { Since: { } instant } => ReplayStart.Instant(instant),
                _ => ReplayStart.Beginning,
            },
            Partition = options.Partition,
            Limit = options.Limit,
            Follow = options.Follow || options.NewOnly,
            IncludeResent = options.IncludeResent,
        };
        _usage.NoteReader(channel);
        await foreach (var item in (await _durable.Channels.ReplayAsync(channel, settings, cancellationToken).ConfigureAwait(false)).WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            if (item.Gap is { } gap)
            {
                _node.Counters.Losses.Count(LossCause.Gap, Losses.Between(gap.Wanted, gap.First));
                LogReplayGap(_logger, gap.Wanted, gap.First, item.Partition, channel);
                continue;
            }

            MeshMessage<T> read;
            try
            {
                read = ToMessage(channel, item.Header, _values.ReadMessage<T>(channel, item.Payload), item.Partition, item.Offset, item.StoredAt);
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                _node.Counters.Losses.Count(LossCause.GivenUp, 1);
                LogReplayUnreadable(_logger, item.Partition, item.Offset, channel, exception);
                continue;
            }

            yield return read;
        }
    }

    /// <summary>Returns the reports of a group whose handler retries by itself.</summary>
    internal FailureReports FailuresOf(string channel, string group) => new(_durable.Backend!, channel, group, _logger);

    /// <summary>Joins a group for a service of the node, which consumes until the node leaves.</summary>
    internal IMeshSubscription Consume(ConsumerSettings settings)
    {
        var handler = new ConsumerHandler(settings.Channel, () => Join(settings), EndConsumerAsync);
        handler.Start();
        return handler;
    }

    private GroupConsumer Join(ConsumerSettings settings)
    {
        var (channel, group) = (settings.Channel, settings.Group);
        CheckNames(channel, group);
        var backend = _durable.Backend ?? throw new InvalidOperationException("This node has no route for durable messages. Check Chirps:Routes.");
        backend.Use();
        lock (_consumers)
        {
            var former = _consumers.Keys.Where(one => one.Settings.Channel == channel && one.Settings.Group == group).ToArray();
            if (Array.Exists(former, static one => !one.IsLeaving))
            {
                throw new InvalidOperationException(
                    $"This node already consumes channel '{channel}' as '{group}'. To replace that consumer, dispose of it first. "
                        + "To handle more messages at the same time, set ConsumeOptions.Concurrency.");
            }

            var consumer = new GroupConsumer(_node, backend, settings, Task.WhenAll(former.Select(EndConsumerAsync)), _logger);
            _consumers[consumer] = true;
            ListConsumedChannels();
            return consumer;
        }
    }

    private void ListConsumedChannels()
    {
        lock (_consumers)
        {
            _consumedChannels = [.. _consumers.Keys.Select(static consumer => consumer.Settings.Channel)];
        }
    }

    private MessageHeaders? HeadersOf(SendOptions? options) => _ambient is null ? options?.Headers : _ambient.AddTo(options?.Headers);

    private PublishSettings PublishSettingsOf(SendOptions? options, MessageHeaders? headers)
    {
        // Without a key, all messages of a channel would go to one partition, and so to a single consumer.
        var id = StoreLink.MessageIdFor(options?.MessageId ?? Guid.Empty);
        return new PublishSettings(options?.OrderingKey ?? DurableChannels.SingleKey(id), MessageId: id, Deadline: options?.Deadline) { Headers = headers.ToBlock() };
    }

    private static void CheckNames(string channel, string group)
    {
        if (Encoding.UTF8.GetByteCount(channel) + Encoding.UTF8.GetByteCount(group) > NamesBytesMax)
        {
            throw new ArgumentException($"The names of the channel and the group must not exceed {NamesBytesMax} bytes of UTF-8 together.", nameof(channel));
        }

        if ((DurableChannels.IsReserved(channel) && !DurableChannels.IsArchive(channel)) || DurableChannels.IsReserved(group))
        {
            throw new ArgumentException($"Names that start with {DurableChannels.ReservedPrefix} are reserved.", nameof(channel));
        }
    }

    private static NodeId SenderOf(DurableHeader? header) => header?.Sender is { IsDefault: false } sender ? sender.ToNodeId() : default;

    private static MeshMessage<T> ToMessage<T>(string channel, DurableHeader? header, T value, int partition, ulong offset, DateTimeOffset storedAt)
        => new(SenderOf(header), header?.Topic is { Length: > 0 } topic ? topic : channel, MessageProfile.Durable, header?.MessageId ?? default, value, IsBroadcast: false)
        {
            Key = header?.ChosenKey,
            Partition = partition,
            Offset = offset,
            StoredAt = storedAt,
            Headers = (header?.Headers).ToHeaders(),
        };

    private async Task EndConsumerAsync(GroupConsumer consumer)
    {
        await consumer.DisposeAsync().ConfigureAwait(false);
        _consumers.TryRemove(consumer, out _);
        ListConsumedChannels();
    }

    /// <summary>On a node that has left, handlers that use the mesh would turn each message into a dead letter. Does not wait, because a handler may be the one that leaves.</summary>
    private Task BeginEndConsumers()
    {
        _ = Task.WhenAll(_consumers.Keys.Select(EndConsumerAsync));
        return Task.CompletedTask;
    }

    /// <summary>Stops all consumers while the server can still be reached, so that their progress is stored and no message is handled again.</summary>
    private async Task EndConsumersAsync(TimeSpan handlerTime, CancellationToken cancellationToken)
    {
        var consumers = _consumers.Keys.ToArray();
        var ending = Task.WhenAll(consumers.Select(EndConsumerAsync));
        await ending.WaitAsync(handlerTime, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Array.ForEach(consumers, static consumer => consumer.Cancel());
        await ending.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [LoggerMessage(2705, LogLevel.Warning,
        "A replay continues at offset {First} instead of {Wanted} in partition {Partition} of channel {Channel}, because the messages in between were removed or damaged")]
    private static partial void LogReplayGap(ILogger logger, ulong wanted, ulong first, int partition, string channel);

    [LoggerMessage(2706, LogLevel.Error, "A replay skipped a message that cannot be deserialized as the type that its reader expects: partition {Partition}, offset {Offset} of channel {Channel}")]
    private static partial void LogReplayUnreadable(ILogger logger, int partition, ulong offset, string channel, Exception exception);
}
