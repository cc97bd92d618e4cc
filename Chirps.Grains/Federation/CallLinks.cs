using System.Buffers;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node;
using Chirps.Node.Batching;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Chirps.Grains.Federation;

/// <summary>Sends and receives the frames of calls between clusters.</summary>
internal sealed class CallLinks : IDisposable
{
    /// <summary>The limit for concurrent calls from other clusters. Above it, messages are refused unread, so that callers can safely try another silo.</summary>
    private const int RunningMax = 100_000;

    private const int BatchBytes = 64 * 1024;
    private const int QueueBytes = 16 << 20;

    private static readonly long _runningBytesMax = MemoryShare.AtMost(256 << 20);

    private readonly CallMetrics _metrics;
    private readonly LargeFrames _large;
    private readonly Utf8Map<string> _names = new(static name => name);
    private readonly byte[] _prefix;
    private readonly BatchSender _calls;
    private readonly BatchSender _results; // another topic, because a node that refuses calls still accepts results
    private readonly IDisposable[] _subscriptions;
    private readonly int _messageBytesMax;
    private volatile ForeignCalls? _caller;
    private volatile CallServer? _server;
    private int _unread;
    private int _running;
    private long _runningBytes;

    public CallLinks(INodeContext node, ClusterDirectory directory, CallMetrics metrics, IServiceProvider services)
    {
        (Node, _metrics, _prefix) = (node, metrics, CallFrame.Prefix(Encoding.UTF8.GetBytes(directory.Self)));
        var orleans = services.GetService<IOptions<SiloMessagingOptions>>()?.Value as MessagingOptions ?? services.GetRequiredService<IOptions<ClientMessagingOptions>>().Value;
        ResponseTimeout = orleans.ResponseTimeout;
        FrameBytesMax = orleans.MaxMessageBodySize - CallFrame.HeaderBytes - _prefix.Length;
        _messageBytesMax = Math.Min(node.Options.Limits.ControlBytes, LimitOptions.ProtocolBytes) - CallFrame.HeaderBytes - _prefix.Length;
        _calls = CreateSender(Topics.Calls, deadline: null);

        // A result cannot be sent to another node, so its delivery is retried until the caller has timed out.
        _results = CreateSender(Topics.CallResults, ResponseTimeout);
        _large = new LargeFrames(node, orleans.MaxMessageBodySize, ResponseTimeout, Take);
        _subscriptions = [node.Receive(Topics.Calls, ReceiveCalls), node.Receive(Topics.CallResults, ReceiveResults)];
    }

    public INodeContext Node { get; }

    /// <summary>Orleans' timeout for calls.</summary>
    public TimeSpan ResponseTimeout { get; }

    /// <summary>The maximum length of a frame's body.</summary>
    public int FrameBytesMax { get; }

    /// <summary>Receives the results, and the calls that were not delivered.</summary>
    public ForeignCalls? Caller { get => _caller; set => _caller = value; }

    /// <summary>Executes calls from other clusters; <see langword="null"/> while this node refuses them.</summary>
    public CallServer? Server { get => _server; set => _server = value; }

    /// <summary>The number of running calls from other clusters, plus the messages with calls that have not been read yet.</summary>
    public int Running => Volatile.Read(ref _unread) + Volatile.Read(ref _running);

    /// <summary>Sends a call or its cancellation.</summary>
    /// <returns><see langword="false"/> if the queue is full.</returns>
    public bool TrySendCall(MemberId node, CallFrameKind kind, ulong number, ReadOnlySpan<byte> body, bool isAlone)
    {
        if (body.Length <= _messageBytesMax)
        {
            return TryQueue(_calls.To(node), kind, number, body, isAlone);
        }

        SendLarge(node, Topics.Calls, kind, number, body);
        return true;
    }

    /// <summary>Sends the outcome of a call to the caller's node, and stops counting the call as running.</summary>
    /// <param name="node">The caller's node.</param>
    /// <param name="kind">The kind of outcome.</param>
    /// <param name="number">The caller's number for the call.</param>
    /// <param name="body">The body. It is copied before this method returns.</param>
    /// <param name="callBytes">The length of the call's body.</param>
    public void SendResult(MemberId node, CallFrameKind kind, ulong number, ReadOnlySpan<byte> body, int callBytes)
    {
        _ = Interlocked.Add(ref _runningBytes, -callBytes);
        var isAlone = Interlocked.Decrement(ref _running) == 0;
        if (body.Length > _messageBytesMax)
        {
            SendLarge(node, Topics.CallResults, kind, number, body);
        }
        else if (!TryQueue(_results.To(node), kind, number, body, isAlone))
        {
            _metrics.Served(ServedCallResult.ResultLost);
        }
    }

    /// <summary>Tells a caller which node hosts a grain.</summary>
    public void SendLocation(MemberId node, ReadOnlySpan<byte> place) => _ = TryQueue(_results.To(node), CallFrameKind.Location, 0, place, isAlone: false);

    public void Dispose()
    {
        Array.ForEach(_subscriptions, static taker => taker.Dispose());
        _large.Dispose();
    }

    private static bool TryQueue(BatchQueue queue, CallFrameKind kind, ulong number, ReadOnlySpan<byte> body, bool isAlone)
    {
        Span<byte> header = stackalloc byte[CallFrame.HeaderBytes];
        CallFrame.WriteHeader(header, kind, number, body.Length);
        return queue.TryAdd(header, body, isAlone);
    }

    private BatchSender CreateSender(string topic, TimeSpan? deadline) => new(Node, Node.Log)
    {
        Topic = topic,
        Settings = new SendSettings(deadline) { ContinuesInline = true, IsAnswer = topic == Topics.CallResults },
        Prefix = _prefix,
        BatchBytes = Math.Min(BatchBytes, Node.Options.Limits.ControlBytes),
        QueueBytes = Math.Max(QueueBytes, Node.Options.Limits.ControlBytes),
        Settled = (peer, batch, sent) => Settled(peer, topic, batch.Written.Span, sent),
    };

    /// <summary>Reports the frames of a message that was not delivered, or whose delivery is uncertain.</summary>
    private void Settled(MemberId node, string topic, ReadOnlySpan<byte> message, in SendResult sent)
    {
        if (sent.Outcome == Outcome.Delivered)
        {
            return;
        }

        if (topic == Topics.CallResults)
        {
            _metrics.Served(ServedCallResult.ResultLost);
            return;
        }

        _ = CallFrame.TryBegin(ref message, out _);
        while (CallFrame.TryRead(ref message, out var frame))
        {
            if (frame.Kind == CallFrameKind.Call)
            {
                Caller?.NotDelivered(node, frame, sent);
            }
        }
    }

    private void SendLarge(MemberId node, string topic, CallFrameKind kind, ulong number, ReadOnlySpan<byte> body)
    {
        var message = new PooledBytes();
        message.Write(_prefix);
        CallFrame.Write(message, kind, number, body);
        _ = SendLargeAsync(node, topic, message);
    }

    private async Task SendLargeAsync(MemberId node, string topic, PooledBytes message)
    {
        var sent = await _large.SendAsync(node, topic, message.Written).ConfigureAwait(false);
        Settled(node, topic, message.Written.Span, sent);
        message.Dispose();
    }

    // ReceiveCalls and ReceiveResults run on the transport's thread and must not block.
    private RefusalReason? ReceiveCalls(InboundMessage message)
    {
        if (TryAccept(out var server) is { } refusal)
        {
            message.Dispose();
            return refusal;
        }

        GuardedWork.Queue(static one => one.Links.Serve(one.Message, one.Server), (Links: this, Message: message, Server: server), Node.Log);
        return null;
    }

    private RefusalReason? ReceiveResults(InboundMessage message)
    {
        if (CallFrame.IsSingle(message.Payload.Span))
        {
            // Only copies the bytes; the caller deserializes them on its own thread. That is cheaper than another thread switch.
            ReadResults(message);
        }
        else
        {
            // Waking many callers on this thread would delay the connection.
            GuardedWork.Queue(static one => one.Links.ReadResults(one.Message), (Links: this, Message: message), Node.Log);
        }

        return null;
    }

    private void ReadResults(InboundMessage message)
    {
        ReceiveResults(message.From, message.Payload.Span);
        message.Dispose();
    }

    /// <summary>Handles a large message, which has arrived over a stream.</summary>
    /// <returns>Whether the message was accepted.</returns>
    private bool Take(MemberId from, string topic, ReadOnlySpan<byte> message)
    {
        if (topic == Topics.CallResults)
        {
            ReceiveResults(from, message);
            return true;
        }

        if (TryAccept(out var server) is not null)
        {
            return false;
        }

        Serve(from, message, server);
        return true;
    }

    /// <summary>Accepts or refuses a message with calls. An accepted message counts as unread, so that a stopping silo waits for it.</summary>
    private RefusalReason? TryAccept(out CallServer server)
    {
        server = _server!;
        if (server is null)
        {
            return RefusalReason.NoSubscriber;
        }

        if (Volatile.Read(ref _running) < RunningMax && Interlocked.Read(ref _runningBytes) < _runningBytesMax)
        {
            _ = Interlocked.Increment(ref _unread);
            return null;
        }

        _metrics.Served(ServedCallResult.Busy);
        return RefusalReason.SubscriberFull;
    }

    private void Serve(InboundMessage message, CallServer server)
    {
        Serve(message.From, message.Payload.Span, server);
        message.Dispose();
    }

    private void Serve(MemberId from, ReadOnlySpan<byte> message, CallServer server)
    {
        if (CallFrame.TryBegin(ref message, out var name) && _names.Find(name) is { } cluster)
        {
            Dictionary<string, object>? context = null;
            while (CallFrame.TryRead(ref message, out var frame))
            {
                if (frame.Kind == CallFrameKind.Call)
                {
                    _ = Interlocked.Increment(ref _running);
                    _ = Interlocked.Add(ref _runningBytes, frame.Body.Length);
                }

                server.Take(from, cluster, frame, ref context);
            }
        }

        _ = Interlocked.Decrement(ref _unread);
    }

    private void ReceiveResults(MemberId from, ReadOnlySpan<byte> message)
    {
        if (Caller is not { } caller || !CallFrame.TryBegin(ref message, out var name) || _names.Find(name) is not { } cluster)
        {
            return;
        }

        while (CallFrame.TryRead(ref message, out var frame))
        {
            caller.Take(from, cluster, frame);
        }
    }
}
