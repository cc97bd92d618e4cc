using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Queuing;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Publishing;

/// <summary>
/// Publishes the node's messages: adds the header, passes them to the <see cref="PublishBatcher"/>, and waits for the result. While the server cannot be reached, or earlier messages wait in the
/// outbox, they are added to the outbox.
/// </summary>
internal sealed partial class DurablePublisher : IPublishRules, IAsyncDisposable
{
    /// <summary>The maximum size of messages that wait for an answer of the server, in bytes. Further messages are rejected with <c>QueueFull</c>.</summary>
    private static readonly long _waitingBytesMax = MemoryShare.AtMost(128 * 1024 * 1024);

    /// <summary>
    /// If the outbox has fewer messages than this and the server can be reached, new messages wait until it is empty.
    /// Under load, it would never become empty if they were added to it.
    /// </summary>
    private const int NearlyEmpty = 1024;

    /// <summary>The longest timeout that the platform supports.</summary>
    private static readonly TimeSpan _timeoutMax = TimeSpan.FromMilliseconds(int.MaxValue);

    private readonly INodeContext _node;
    private readonly StoreLink _link;
    private readonly Outbox _outbox;
    private readonly HeldPartitions _held;
    private readonly DurableMetrics _metrics;
    private readonly Action<string> _stored;
    private readonly TimeSpan _timeout;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly PublishBatcher _batcher;
    private readonly MessageClock _clock;
    private readonly ChangeSignal _allReleased = new();
    private long _waitingBytes;
    private int _waitingMessages;
    private bool _isStopped;

    public DurablePublisher(INodeContext node, StoreLink link, Outbox outbox, HeldPartitions held, MessageClock clock, DurableMetrics metrics, Action<string> stored, TimeProvider time, ILogger log)
    {
        (_node, _link, _outbox, _held, _clock, _metrics, _stored, _time, _log) = (node, link, outbox, held, clock, metrics, stored, time, log);
        _timeout = node.Options.Backends.Iggy.SendTimeout;
        _batcher = new PublishBatcher(link, new ChannelWriter(link, new AppendWait(_timeout)), this, _timeout, time);
    }

    /// <summary>While a hosted server starts, a sender waits for the result of all steps, each of which has the timeout. The message is then stored or queued.</summary>
    private TimeSpan DefaultDeadline => _node.Options.Backends.Iggy.SendTimeout + (_link.AwaitsFirstMessage ? StoreLink.StartTimeout : TimeSpan.Zero);

    /// <summary>Counts a result, and returns it. Sends to inboxes and broadcasts pass through the node, which counts them itself.</summary>
    public static SendResult Count(INodeContext node, string channel, SendResult result) => DurableChannels.IsReserved(channel) ? result : node.CountDurableResult(result);

    /// <summary>Publishes a new message of this node. The payload is copied.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="target">The receiving node; the default value for all readers.</param>
    /// <param name="payload">The payload.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="settings">The id, key, trace, headers and deadline.</param>
    /// <param name="cancellationToken">Stops waiting. The message may still be stored.</param>
    /// <exception cref="ArgumentException">The key is empty or too long.</exception>
    public ValueTask<SendResult> PublishAsync(string channel, MemberId target, ReadOnlyMemory<byte> payload, string topic, in SendSettings settings, CancellationToken cancellationToken)
        => SendAsync(Create(channel, target, payload, topic, settings), settings.Deadline ?? DefaultDeadline, cancellationToken);

    /// <summary>Returns a new message of this node, and counts it as sent. The payload is copied.</summary>
    /// <exception cref="ArgumentException">The key is empty or too long.</exception>
    public OutgoingMessage Create(string channel, MemberId target, ReadOnlyMemory<byte> payload, string topic, in SendSettings settings)
    {
        if (settings.OrderingKey is { } key && Encoding.UTF8.GetByteCount(key) is 0 or > IggyLimits.NameBytesMax)
        {
            throw new ArgumentException($"An ordering key must have 1 to {IggyLimits.NameBytesMax} bytes of UTF-8.", nameof(settings));
        }

        var chosen = settings.MessageId ?? Guid.Empty;
        var header = new DurableHeader(_link.MessageIdFor(chosen), _node.Self, topic, _clock.Next(), target, settings.OrderingKey, settings.Trace)
        {
            Headers = settings.Headers,
        };
        var message = new OutgoingMessage(channel, header, payload.ToArray()) { HasChosenId = chosen != Guid.Empty };
        _node.CountDurableSent(payload.Length);
        return message;
    }

    /// <summary>Publishes a message with its original sender and id, as a dead letter or after it. The payload is copied.</summary>
    /// <exception cref="ArgumentException">A text in the header does not have 1 to 255 bytes.</exception>
    public ValueTask<SendResult> RepublishAsync(string channel, in DurableHeader header, ReadOnlyMemory<byte> payload)
    {
        var message = new OutgoingMessage(channel, header with { Timestamp = _clock.Next() }, payload.ToArray()) { HasChosenId = true };
        return SendAsync(message, DefaultDeadline, CancellationToken.None);
    }

    /// <summary>Rejects new messages, and waits until the others have their result. Dispose the link first, which ends their requests, and the outbox afterwards.</summary>
    public async ValueTask DisposeAsync()
    {
        Interlocked.Exchange(ref _isStopped, true);
        for (var released = _allReleased.Next; Volatile.Read(ref _waitingMessages) > 0; released = _allReleased.Next)
        {
            await released.ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Whether a message must go to the outbox: the server cannot be reached, the partition accepts no messages, or earlier messages wait in the outbox. If only a few wait there, waits until they
    /// are sent. Messages that wait for other partitions do not count.
    /// </summary>
    async ValueTask<bool> IPublishRules.MustWaitAsync(string channel, uint? partition)
    {
        for (var start = _time.GetTimestamp(); ;)
        {
            var (linkChanged, outboxChanged) = (_link.Changed.Next, _outbox.Changed.Next);
            var (isConnected, ahead) = (_link.IsConnected, _held.Ahead(channel, partition, _outbox));
            var endsSoon = isConnected ? ahead is > 0 and < NearlyEmpty : _link.IsBeginning;

            // Use only half of the timeout here. The other half is for the send.
            var left = (_timeout / 2) - _time.GetElapsedTime(start);
            if (!endsSoon || left <= TimeSpan.Zero)
            {
                // A message must not overtake the ones in the outbox.
                return ahead != 0 || !isConnected;
            }

            await Waits.ForAnyAsync([linkChanged, outboxChanged], left, _time, CancellationToken.None).ConfigureAwait(false);
        }
    }

    void IPublishRules.Stored(string channel)
    {
        _link.Stored(channel);
        _stored(channel);
    }

    async Task IPublishRules.NotStoredAsync(string channel, IReadOnlyList<OutgoingMessage> messages, Exception? failure, bool isUnknown)
    {
        if (failure is not null)
        {
            _link.NotStored(channel, failure);
        }

        // The outcome of messages that were not stored:
        //   rejected for good        Rejected
        //   certainly not stored     added to the outbox: Queued, or Rejected if it is full or this node lacks the store of its mesh
        //   possibly stored          Unknown, so that the sender decides whether to resend. Added to the outbox if that has room, and the store is sure to detect the repeat
        if (failure is StoreException { IsFinal: true } refusal)
        {
            LogRefused(_log, messages.Count, channel, refusal.Message);
            Complete(messages, Outcome.Rejected, FailureReason.Refused);
        }
        else if (!isUnknown && _link.Misconfiguration is not null)
        {
            Complete(messages, Outcome.Rejected, FailureReason.NoRoute);
        }
        else if ((!isUnknown || _link.MayRepeatUnknown) && failure is null or StoreException or OperationCanceledException)
        {
            await QueueAsync(messages, isUnknown, failure).ConfigureAwait(false);
        }
        else if (failure is StoreException lost)
        {
            Complete(messages, Outcome.Unknown, ReasonOf(lost));
        }
        else
        {
            LogBroken(_log, failure!);
            Complete(messages, Outcome.Unknown, FailureReason.NotConnected);
        }
    }

    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    private async ValueTask<SendResult> SendAsync(OutgoingMessage message, TimeSpan timeout, CancellationToken cancellationToken)
    {
        // Counted before the check, so that DisposeAsync waits for every message that passes it.
        Interlocked.Increment(ref _waitingMessages);
        var isFull = Interlocked.Add(ref _waitingBytes, message.Bytes) > _waitingBytesMax;
        if (isFull || Volatile.Read(ref _isStopped))
        {
            Release(message);
            return Count(_node, message.Channel, SendResult.Rejected(isFull ? FailureReason.QueueFull : FailureReason.Stopping, message.Id));
        }

        var start = Stopwatch.GetTimestamp();
        _batcher.Add(message);
        try
        {
            var result = await message.Result.WaitAsync(timeout < _timeoutMax ? timeout : _timeoutMax, cancellationToken).ConfigureAwait(false);
            if (result.Outcome == Outcome.Persisted)
            {
                _metrics.Published(Stopwatch.GetElapsedTime(start));
            }

            return Count(_node, message.Channel, result);
        }
        catch (TimeoutException)
        {
            return Count(_node, message.Channel, new SendResult(Outcome.Unknown, message.Id, FailureReason.DeadlinePassed));
        }
        finally
        {
            _ = ReleaseWhenCompletedAsync(message);
        }
    }

    /// <summary>A payload stays in memory until its message is completed, also if the sender no longer waits.</summary>
    private async Task ReleaseWhenCompletedAsync(OutgoingMessage message)
    {
        await message.Result.ConfigureAwait(false);
        Release(message);
    }

    private void Release(OutgoingMessage message)
    {
        Interlocked.Add(ref _waitingBytes, -message.Bytes);
        if (Interlocked.Decrement(ref _waitingMessages) == 0)
        {
            _allReleased.Raise();
        }
    }

    private async Task QueueAsync(IReadOnlyList<OutgoingMessage> messages, bool isUnknown, Exception? failure)
    {
        var appends = messages.Select(_outbox.TryAppendAsync).ToArray();
        for (var index = 0; index < messages.Count; index++)
        {
            if (await appends[index].ConfigureAwait(false))
            {
                _metrics.Queued();
                messages[index].Complete(Outcome.Queued);
            }
            else if (isUnknown)
            {
                messages[index].Complete(Outcome.Unknown, failure is StoreException lost ? ReasonOf(lost) : FailureReason.DeadlinePassed);
            }
            else
            {
                messages[index].Complete(Outcome.Rejected, FailureReason.OutboxFull);
            }
        }
    }

    private static FailureReason ReasonOf(StoreException failure) => failure switch
    {
        { Fault: StoreFault.ConnectionLost } => FailureReason.NotConnected,
        { IsAnswer: true } => FailureReason.ServerFailed,
        _ => FailureReason.DeadlinePassed,
    };

    private static void Complete(IReadOnlyList<OutgoingMessage> messages, Outcome outcome, FailureReason reason)
    {
        foreach (var message in messages)
        {
            message.Complete(outcome, reason);
        }
    }

    [LoggerMessage(3230, LogLevel.Warning, "The server rejected {Count} messages to channel {Channel}: {Why}")]
    private static partial void LogRefused(ILogger logger, int count, string channel, string why);

    [LoggerMessage(3231, LogLevel.Error, "Unexpected error while publishing")]
    private static partial void LogBroken(ILogger logger, Exception exception);
}
