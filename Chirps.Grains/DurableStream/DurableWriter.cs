using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Node;

namespace Chirps.Grains.DurableStream;

/// <summary>Publishes to channels through the same batcher as the node, but without an outbox, so that the caller learns whether the server has stored everything. Any thread.</summary>
internal sealed class DurableWriter : IPublishRules
{
    /// <summary>
    /// How long to wait for the server: once for a channel's partitions, and once for its answer to a send. Together they end before Orleans gives up the publishing grain call, after 30 s.
    /// </summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    private readonly DurableStreamOptions _options;
    private readonly PublishBatcher _batcher;
    private readonly MessageClock _clock;

    public DurableWriter(DurableStreamOptions options)
    {
        _options = options;
        _clock = new MessageClock(options.Time);
        _batcher = new PublishBatcher(options.Source, new ChannelWriter(options.Source, new AppendWait(_timeout, AwaitsConnection: true)), this, _timeout, TimeProvider.System);
    }

    /// <summary>Stores messages. Completes when the server has confirmed them.</summary>
    /// <exception cref="ArgumentException">A name or key is empty or too long; nothing was stored.</exception>
    /// <exception cref="DurablePublishException">Not all messages were stored, or that is unknown.</exception>
    public async Task WriteAsync(string channel, IReadOnlyList<DurableEntry> entries)
    {
        // Throws if a name is too long, before any of the messages is sent.
        var messages = entries.Select(entry => ToOutgoing(channel, entry)).ToArray();
        foreach (var message in messages)
        {
            _batcher.Add(message);
        }

        var results = await Task.WhenAll(messages.Select(message => message.Result));
        var stored = results.Count(result => result.Outcome == Outcome.Persisted);
        if (stored < messages.Length)
        {
            var failure = messages.Select(message => message.Failure).OfType<Exception>().FirstOrDefault();
            var cause = failure is null or OperationCanceledException ? "The durable server did not answer in time." : failure.Message;
            var isUnknown = results.Any(result => result.Outcome == Outcome.Unknown);

            // Messages that waited behind a failed request get its error, although they were never sent.
            var verdict = isUnknown ? "were not confirmed to be stored" : "were not stored, because their request or an earlier one failed";
            throw new DurablePublishException($"{messages.Length - stored} of {messages.Length} messages for channel {channel} {verdict}: {cause}", stored > 0 || isUnknown);
        }
    }

    ValueTask<bool> IPublishRules.MustWaitAsync(string channel, uint? partition) => ValueTask.FromResult(false);

    void IPublishRules.Stored(string channel)
    {
        // Readers of streams check the server themselves.
    }

    Task IPublishRules.NotStoredAsync(string channel, IReadOnlyList<OutgoingMessage> messages, Exception? failure, bool isUnknown)
    {
        var reason = failure is StoreException { IsFinal: true } ? FailureReason.Refused : FailureReason.NotConnected;
        foreach (var message in messages)
        {
            message.Failure = failure;
            message.Complete(isUnknown ? Outcome.Unknown : Outcome.Rejected, reason);
        }

        return Task.CompletedTask;
    }

    private OutgoingMessage ToOutgoing(string channel, DurableEntry entry)
    {
        var isChosen = entry.MessageId != default;
        var id = isChosen ? entry.MessageId : _options.Source.NewMessageId();
        var header = new DurableHeader(id, _options.Node(), entry.Topic ?? channel, _clock.Next(), default, entry.Key) { Headers = entry.Headers.ToBlock() };
        return new OutgoingMessage(channel, header, entry.Payload) { HasChosenId = isChosen };
    }
}
