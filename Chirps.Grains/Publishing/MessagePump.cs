using System.Collections.Concurrent;
using System.Threading.Channels;
using Chirps.Grains.Cluster;
using Chirps.Grains.MeshStream;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains;

/// <summary>
/// Publishes the messages of one topic to one stream, in order. Those to all nodes only when this silo is responsible for them; otherwise they are kept for a while, in case the responsible one dies.
/// </summary>
internal sealed class MessagePump : IDisposable
{
    /// <summary>Maximum messages taken from the queue before they are published.</summary>
    private const int BatchMax = 256;

    /// <summary>Once the taken messages have this many bytes, no more are added.</summary>
    private const int BatchBytesMax = 1 << 20;

    /// <summary>Maximum confirmations that wait while the subscribers are slow; more are ignored.</summary>
    private const int ConfirmationsMax = 64;

    /// <summary>How long a message is kept that the responsible silo does not confirm: longer than the mesh needs to detect a dead node on an overloaded machine.</summary>
    private static readonly TimeSpan _retention = TimeSpan.FromMinutes(1);

    /// <summary>How long the receipts of a topic's first messages wait for Orleans.</summary>
    private static readonly TimeSpan _answerTimeout = TimeSpan.FromSeconds(2);

    private static readonly Task<bool?> _unknown = Task.FromResult<bool?>(null);

    private readonly MeshSubscription _subscription;
    private readonly Task<bool?> _isWanted;
    private readonly bool _isOwn;
    private readonly MeshNode _node;
    private readonly ClusterView _view;
    private readonly ClusterLink _link;
    private readonly MeshStreams _streams;
    private readonly ILogger _logger;
    private readonly Retained<Incoming> _retained = new(_retention, static one => one.Message.CountBytes(), static one => one.Stored?.Dispose());
    private readonly ConcurrentQueue<IReadOnlySet<Guid>> _confirmed = new();

    // Has room for one: however often the pump is woken meanwhile, it checks once more.
    private readonly Channel<bool> _turns = Channel.CreateBounded<bool>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task _running;
    private long _activeAt = Environment.TickCount64;
    private long _taken;
    private long _passedOn;

    /// <summary>Starts the pump.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="subscription">The subscription to the topic.</param>
    /// <param name="isWanted">Whether the stream has a subscription; until that is known, messages and their receipts wait.</param>
    /// <param name="isOwn">Whether the stream has all messages to this node, including broadcasts for which another silo is responsible.</param>
    /// <param name="node">Tells which silos get what this one emits.</param>
    /// <param name="view">Tells which silo is responsible for a broadcast.</param>
    /// <param name="link">Reports to the other silos what was published.</param>
    /// <param name="streams">Accept the messages.</param>
    /// <param name="logger">Logs failures.</param>
    public MessagePump(StreamId stream, MeshSubscription subscription, Task<bool?> isWanted, bool isOwn, MeshNode node, ClusterView view, ClusterLink link, MeshStreams streams, ILogger logger)
    {
        (Stream, _subscription, _isWanted, _isOwn, _node, _view, _link, _streams, _logger) = (stream, subscription, isWanted, isOwn, node, view, link, streams, logger);
        subscription.IsWanted = isWanted.IsCompleted ? null : InTimeAsync(isWanted);
        view.OrderChanged += Wake;
        link.PassedOnByOther += Forget;
        _running = Task.Run(RunAsync);
    }

    /// <summary>The stream.</summary>
    public StreamId Stream { get; }

    /// <summary>Received messages that are not in the stream yet, without those that another silo publishes. None if the stream has no subscription.</summary>
    public long Waiting => _isWanted is { IsCompletedSuccessfully: true, Result: false } ? 0 : _subscription.Received - Volatile.Read(ref _passedOn);

    /// <summary>The time since the last message; zero while some wait for a slow subscriber, because removing an idle pump discards them.</summary>
    public TimeSpan Idle => Waiting > 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(Environment.TickCount64 - Volatile.Read(ref _activeAt));

    /// <summary>Accepts no more messages. Completes when the received ones are published.</summary>
    public Task EndAsync()
    {
        _subscription.Dispose();
        return _running;
    }

    /// <summary>Sets whether the stream has a subscription. While that is unknown, senders get an uncertain result.</summary>
    public void Settle(bool? isWanted) => _subscription.IsWanted = isWanted is null ? _unknown : null;

    /// <summary>Makes the pump check again which messages it must publish.</summary>
    public void Wake() => _turns.Writer.TryWrite(true);

    /// <summary>Stops at once.</summary>
    public void Dispose()
    {
        _view.OrderChanged -= Wake;
        _link.PassedOnByOther -= Forget;
        _subscription.Dispose();
        _stopping.Cancel();
    }

    private static async Task<bool?> InTimeAsync(Task<bool?> isWanted)
    {
        await ((Task)isWanted).WaitAsync(_answerTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return isWanted.IsCompletedSuccessfully ? await isWanted : null;
    }

    private void Forget(IReadOnlySet<Guid> ids)
    {
        if (_confirmed.Count < ConfirmationsMax)
        {
            _confirmed.Enqueue(ids);
        }

        Wake();
    }

    private async Task RunAsync()
    {
        try
        {
            // Without an answer there may be subscriptions.
            if (await _isWanted == false)
            {
                return;
            }

            Settle(await _isWanted);

            var messages = _subscription.Messages;
            var (message, turn) = (messages.WaitToReadAsync(_stopping.Token).AsTask(), _turns.Reader.WaitToReadAsync(_stopping.Token).AsTask());
            // Ends when the subscription is disposed and its queue is empty.
            while (await await Task.WhenAny(message, turn))
            {
                _ = _turns.Reader.TryRead(out _);
                if (Take(messages) is { Count: > 0 } batch)
                {
                    await PassOnAsync(batch);
                }

                Volatile.Write(ref _passedOn, _taken);

                // Only one pending wait of each kind, because abandoned ones would accumulate.
                if (message.IsCompleted)
                {
                    message = messages.WaitToReadAsync(_stopping.Token).AsTask();
                }

                if (turn.IsCompleted)
                {
                    turn = _turns.Reader.WaitToReadAsync(_stopping.Token).AsTask();
                }
            }
        }
        catch (Exception exception) when (SiloShutdown.Explains(exception))
        {
        }
    }

    private async Task PassOnAsync(List<Incoming> batch)
    {
        try
        {
            InboundMessage[] stored = [.. batch.Select(static one => one.Stored).OfType<InboundMessage>()];
            await _streams.AddAsync(Stream, [.. batch.Select(static one => one.Message)], stored.Length > 0 ? () => Array.ForEach(stored, static one => one.Dispose()) : null)
                .WaitAsync(_stopping.Token);
            foreach (var (message, _) in batch.Where(one => one.Message.IsBroadcast && !_isOwn))
            {
                _link.PassedOn.Add(message.MessageId);
            }
        }
        catch (Exception exception) when (!SiloShutdown.Explains(exception))
        {
            _node.Counters.Losses.Count(LossCause.StreamFailed, batch.Count);
            MessagePublisher.LogLost(_logger, batch.Count, batch[0].Message.Topic, exception);
        }
    }

    /// <summary>Whether this silo publishes a message to all nodes to the cluster. A stored one also reaches its sender's node.</summary>
    /// <remarks>So does an emitted one. Other silos cannot tell it from a broadcast and publish it, so the sender does that only if none of them gets it.</remarks>
    private bool IsMine(MeshMessage message, bool reachesOtherSilo)
    {
        if (message.Profile == MessageProfile.Durable)
        {
            return _view.IsObserver;
        }

        return message.From == _view.Self.Node ? !reachesOtherSilo : _view.ShouldPassOn(message.From);
    }

    private List<Incoming> Take(ChannelReader<InboundMessage> messages)
    {
        while (_confirmed.TryDequeue(out var ids))
        {
            _retained.Remove(one => ids.Contains(one.Message.MessageId));
        }

        var reachesOtherSilo = _view.Order.Any(card => card != _view.Self && _node.EmitsTo(card.Node.ToMemberId(), _subscription.Topic));
        var batch = _retained.Take(one => IsMine(one.Message, reachesOtherSilo));
        if (batch.Count > 0)
        {
            _node.Counters.Losses.Report(LossCause.Takeover, _subscription.Topic, _retained.TakeOverflow());
        }

        var bytes = 0;
        while (batch.Count < BatchMax && bytes < BatchBytesMax && messages.TryRead(out var message))
        {
            Volatile.Write(ref _activeAt, Environment.TickCount64);
            _taken++;
            var next = new Incoming(message.ToContract(_view.Self.Node), message.Profile == Profile.Durable ? message : null);
            if (_isOwn || !message.IsBroadcast || IsMine(next.Message, reachesOtherSilo))
            {
                bytes += next.Message.CountBytes();
                batch.Add(next);
            }
            else
            {
                _retained.Add(next);
            }

            if (next.Stored is null)
            {
                message.Dispose();
            }
        }

        return batch;
    }

    /// <summary>A message for the stream.</summary>
    /// <param name="Message">The message as subscribers get it.</param>
    /// <param name="Stored">The message if it is durable. It is disposed, which marks it as processed, when every subscription has it; otherwise it is delivered again after a restart.</param>
    private readonly record struct Incoming(MeshMessage Message, InboundMessage? Stored);
}
