using System.Runtime.CompilerServices;
using Chirps.Channels.Retries;
using Chirps.Node;

namespace Chirps.Hosting;

/// <content>Messages.</content>
internal sealed partial class Mesh
{
    public ValueTask<SendReceipt> SendToAsync<T>(NodeId target, T message, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
    {
        EncodedValue encoded;
        try
        {
            options = WithAmbient(options, topic);
            encoded = _values.Write(topic, message);
        }
        catch (Exception exception)
        {
            return ValueTask.FromException<SendReceipt>(exception);
        }

        return ReceiptTask.Send(_node, target, encoded, profile, topic, options, cancellationToken);
    }

    public ValueTask<BroadcastReceipt> BroadcastAsync<T>(T message, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
    {
        if (profile == MessageProfile.Durable)
        {
            return BroadcastStoredAsync(message, topic, options, cancellationToken);
        }

        try
        {
            var (known, settings) = (profile.ToProfile(), WithAmbient(options, topic).ToSettings());
            var encoded = _values.Write(topic, message);
            return _node.BroadcastAsync(encoded.Bytes, known, topic, settings, FanOutReceipts.OfBroadcast, encoded.Buffer, cancellationToken);
        }
        catch (Exception exception)
        {
            return ValueTask.FromException<BroadcastReceipt>(exception);
        }
    }

    public ValueTask<EmitReceipt> EmitAsync<T>(T message, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
        => EmitAsync(message, profile, topic, options, isOfApplication: true, cancellationToken);

    public ValueTask<EmitReceipt> EmitAsync<T>(T message, MessageProfile profile, string topic, SendOptions? options, bool isOfApplication, CancellationToken cancellationToken)
    {
        try
        {
            var complete = isOfApplication ? WithAmbient(options, topic) : options;
            var (known, settings) = (profile.ToProfile(), complete.ToSettings());
            var encoded = _values.Write(topic, message);
            var emitting = _node.EmitAsync(encoded.Bytes, known, topic, settings, FanOutReceipts.OfEmit, encoded.Buffer, cancellationToken);
            return _consumedChannels.Contains(topic) ? CheckSubscribersAsync(emitting, topic) : emitting;
        }
        catch (Exception exception)
        {
            return ValueTask.FromException<EmitReceipt>(exception);
        }
    }

    public IMeshSubscription Subscribe<T>(string topic, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, SubscribeOptions? options)
        => _handlers.StartDelegate(CreateSubscriber(topic, handler, options, isClass: false));

    public IMeshSubscription SubscribeMatching<T>(string pattern, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, SubscribeOptions? options)
    {
        ThrowIfStopped();
        ArgumentNullException.ThrowIfNull(handler);
        var chosen = Check(options);
        _usage.Ignore(chosen.Retry, nameof(chosen.Retry), "pattern subscriber", pattern);
        return _handlers.StartDelegate(new MessageHandler<T>(_node.Subscribers.AddPattern(pattern, chosen.Capacity ?? 0), handler, chosen, _handlerServices));
    }

    public async IAsyncEnumerable<MeshMessage<T>> SubscribeAsync<T>(string topic, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var subscription = _node.Subscribe(topic);
        try
        {
            await foreach (var message in subscription.ReadAllAsync(cancellationToken).ConfigureAwait(false))
            {
                MeshMessage<T> read;
                try
                {
                    read = message.ToMessage(_values.ReadMessage<T>(message.Topic, message.Payload));
                }
                catch (Exception exception) when (exception is not OutOfMemoryException)
                {
                    var isLeft = message.Profile == Profile.Durable && Verdict.Last(_handlers.AreServicesEnding()).Kind == VerdictKind.Leave;
                    if (isLeft || !await _failures.GiveUpAsync(message, exception, HandlerFailure.Unreadable, onError: null, () => cancellationToken.IsCancellationRequested).ConfigureAwait(false))
                    {
                        // Requesting the next message would mark this one as processed.
                        cancellationToken.ThrowIfCancellationRequested();
                        yield break;
                    }

                    continue;
                }

                yield return read;
            }
        }
        finally
        {
            _node.Counters.Losses.Report(LossCause.Unsubscribed, topic, subscription.Discard());
        }
    }

    /// <summary>Subscribes to a topic. Its messages wait until the handler is started.</summary>
    internal MessageHandler<T> CreateSubscriber<T>(string topic, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, SubscribeOptions? options, bool isClass)
    {
        ThrowIfStopped();
        ArgumentNullException.ThrowIfNull(handler);
        var chosen = Check(options);
        return new MessageHandler<T>(_node.Subscribe(topic, chosen.Capacity ?? 0), handler, chosen, _handlerServices) { IsClass = isClass };
    }

    private async ValueTask<EmitReceipt> CheckSubscribersAsync(ValueTask<EmitReceipt> emitting, string topic)
    {
        var receipt = await emitting.ConfigureAwait(false);
        if (receipt is { Accepted: 0, IsAccepted: true } && !_handlers.IsStopping)
        {
            _usage.EmittedToChannel(topic);
        }

        return receipt;
    }

    private async ValueTask<BroadcastReceipt> BroadcastStoredAsync<T>(T message, string topic, SendOptions? options, CancellationToken cancellationToken)
    {
        var settings = WithAmbient(options, topic).ToSettings();
        using var encoded = _values.Write(topic, message);
        return (await _node.BroadcastAsync(encoded.Bytes, Profile.Durable, topic, settings, cancellationToken).ConfigureAwait(false)).ToReceipt();
    }

    private SendOptions? WithAmbient(SendOptions? options, string topic) => _ambient is null ? options : _ambient.AddTo(options, topic);

    private static SubscribeOptions Check(SubscribeOptions? options)
    {
        options ??= new SubscribeOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Concurrency, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Capacity ?? 1, 1, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(HandlerTimeout.OrForever(options.WarnAfter), TimeSpan.Zero, nameof(options));
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout ?? TimeSpan.MaxValue, TimeSpan.Zero, nameof(options));
        options.Retry?.Check();
        return options;
    }
}
