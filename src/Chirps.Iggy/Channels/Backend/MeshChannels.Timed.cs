using Chirps.Channels.Publishing;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed;
using Chirps.Channels.Timed.Core;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.Backend;

/// <content>Delayed and recurring messages.</content>
internal sealed partial class MeshChannels
{
    /// <summary>Returns the record that delays a message. Its id is the handle.</summary>
    /// <exception cref="ArgumentException">A name is not valid, the message is too large, or the time is too far ahead.</exception>
    internal OutgoingMessage PrepareDelayed(string channel, ReadOnlyMemory<byte> payload, DateTimeOffset dueAt, PublishSettings settings)
    {
        var delayed = (find() ?? throw NoRoute()).Delayed;
        var id = delayed.NewId(dueAt);
        var messageId = id;
        if (settings.MessageId is { } chosen && chosen != Guid.Empty)
        {
            messageId = chosen;
            id = DelayedId.Derive(id, channel, chosen, payload.Span);
        }

        var key = settings.Key ?? (settings.Topic is null ? DurableChannels.SingleKey(messageId) : null);
        return delayed.Delay(id, Prepare(channel, payload, settings with { MessageId = messageId, Key = key }));
    }

    /// <inheritdoc cref="DelayedMessages.Cancel"/>
    internal OutgoingMessage PrepareCancellation(Guid id) => (find() ?? throw NoRoute()).Delayed.Cancel(id);

    /// <inheritdoc cref="ConfirmedWriter.WriteAsync"/>
    internal Task StoreConfirmedAsync(OutgoingMessage record, TimeSpan? deadline, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return (find() ?? throw NoRoute()).Delayed.Writer.WriteAsync(record, deadline, cancellationToken);
    }

    /// <inheritdoc cref="DelayedMessages.Notice"/>
    internal void NoticeDelayed(IReadOnlyList<ChannelSummary> channels) => find()?.Delayed.Notice(channels);

    /// <summary>Returns the first waiting messages, without their payloads.</summary>
    /// <param name="channel">Only those for this channel; <see langword="null"/> for all.</param>
    /// <param name="limit">The maximum number.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    internal Task<List<DelayedSummary>> ListDelayedAsync(string? channel, int limit, CancellationToken cancellationToken)
        => DiscoverAndRequestAsync((backend, store) => new DelayedCommands(backend, store).ListAsync(channel, limit, cancellationToken), cancellationToken, static () => []);

    /// <summary>Returns whether a waiting message is due by the clock of this host or of the store.</summary>
    internal Task<bool> HasDueAsync(CancellationToken cancellationToken) => DiscoverAndRequestAsync(
        async (backend, store) => await new DelayedCommands(backend, store).ListAsync(channel: null, limit: 1, cancellationToken).ConfigureAwait(false) is [var first]
            && (first.DueAt <= backend.Reading.Time.GetUtcNow() || first.DueAt <= await backend.Link.ReadClockAsync(store, cancellationToken).ConfigureAwait(false)),
        cancellationToken,
        static () => false);

    /// <summary>Cancels a message if it waits.</summary>
    /// <returns>Whether it was waiting.</returns>
    internal async Task<bool> CancelWaitingAsync(Guid id, CancellationToken cancellationToken)
    {
        var isWaiting = DelayedId.IsValid(id) && await DiscoverAndRequestAsync(IsWaitingAsync, cancellationToken, static () => false).ConfigureAwait(false);
        if (isWaiting)
        {
            await StoreConfirmedAsync(PrepareCancellation(id), deadline: null, cancellationToken).ConfigureAwait(false);
        }

        return isWaiting;

        Task<bool> IsWaitingAsync(ChannelBackend backend, IChannelStore store) => new DelayedCommands(backend, store).IsWaitingAsync(id, cancellationToken);
    }

    /// <inheritdoc cref="DelayedCommands.ForwardAsync"/>
    internal Task<int> ForwardDelayedAsync(TimeSpan? within, CancellationToken cancellationToken)
        => DiscoverAndRequestAsync((backend, store) => new DelayedCommands(backend, store).ForwardAsync(within, cancellationToken), cancellationToken, static () => 0);

    /// <summary>Returns the recurring messages that have stored their progress, by name.</summary>
    internal Task<SortedList<string, RecurringProgress>> ListRecurringAsync(CancellationToken cancellationToken) => DiscoverAndRequestAsync(async (_, store) =>
    {
        var found = new SortedList<string, RecurringProgress>(StringComparer.Ordinal);
        var channels = await store.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (var channel in channels.Select(static channel => channel.Name).Where(TimedChannels.IsOfRecurring))
        {
            if (await new RecurringLog(store, channel).ReadAsync(cancellationToken).ConfigureAwait(false) is { } progress)
            {
                found[channel[TimedChannels.RecurringPrefix.Length..]] = progress;
            }
        }

        return found;
    }, cancellationToken, static () => []);
}
