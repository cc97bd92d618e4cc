using System.Diagnostics;
using Chirps.Channels.Publishing;
using Chirps.Hosting.Schedules;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Node.Tracing;

namespace Chirps.Hosting;

/// <content>Delayed and recurring messages.</content>
internal sealed partial class Mesh
{
    public async Task<DelayedMessage> PublishAtAsync<T>(string channel, T message, DateTimeOffset dueAt, SendOptions? options, CancellationToken cancellationToken)
    {
        using var span = MeshTracing.StartSend(_node.Membership.Self.Id.ToString(), target: null, Profile.Durable, channel);
        try
        {
            var record = PrepareDelayed(channel, message, dueAt, options);
            _usage.PublishingAtOnce(channel);
            await _durable.OwnChannels.StoreConfirmedAsync(record, options?.Deadline, cancellationToken).ConfigureAwait(false);
            return new DelayedMessage(record.Id);
        }
        catch (Exception failure)
        {
            span.Activity?.SetTag("error.type", failure.GetType().FullName).SetStatus(ActivityStatusCode.Error);
            throw;
        }
    }

    public async Task CancelDelayedAsync(DelayedMessage message, CancellationToken cancellationToken)
        => await _durable.OwnChannels.StoreConfirmedAsync(PrepareCancellation(message), deadline: null, cancellationToken).ConfigureAwait(false);

    /// <summary>Returns the record that <see cref="PublishAtAsync"/> would store. Its id is the handle.</summary>
    internal OutgoingMessage PrepareDelayed<T>(string channel, T message, DateTimeOffset dueAt, SendOptions? options)
    {
        using var encoded = _values.Write(channel, message);
        var settings = new PublishSettings(options?.OrderingKey, MessageId: options?.MessageId) { Headers = HeadersOf(options).ToBlock() };
        return _durable.OwnChannels.PrepareDelayed(channel, encoded.Bytes, dueAt, settings);
    }

    /// <summary>Returns the record that <see cref="CancelDelayedAsync"/> would store.</summary>
    internal OutgoingMessage PrepareCancellation(DelayedMessage message)
    {
        ArgumentNullException.ThrowIfNull(message);
        return _durable.OwnChannels.PrepareCancellation(message.Id);
    }

    /// <summary>Returns whether a delayed message is due and not yet in its channel, for tests.</summary>
    internal Task<bool> HasDueAsync(CancellationToken cancellationToken) => _durable.OwnChannels.HasDueAsync(cancellationToken);

    /// <summary>Forwards waiting messages before their time, for tests.</summary>
    internal Task<int> ForwardDelayedAsync(TimeSpan? within, CancellationToken cancellationToken) => _durable.OwnChannels.ForwardDelayedAsync(within, cancellationToken);

    /// <summary>Returns a publisher that competes with those of other nodes when it is started.</summary>
    internal RecurringPublisher CreateRecurring(RecurringRule rule)
    {
        return new RecurringPublisher(rule, () => _durable.Backend, PrepareOccurrence, _logger);

        OutgoingMessage PrepareOccurrence(DateTimeOffset dueAt)
            => Prepare(rule.Name, new RecurringMessage(rule.Name, dueAt), new SendOptions(MessageId: rule.IdOf(dueAt), OrderingKey: rule.Name), isOfApplication: false);
    }
}
