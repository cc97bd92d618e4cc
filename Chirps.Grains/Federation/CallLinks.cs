using System.Collections.Concurrent;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Chirps.Grains.Federation;

/// <summary>Sends and receives the frames of calls between clusters.</summary>
internal sealed class CallLinks : IDisposable
{
    /// <summary>The limit for concurrent calls from other clusters. Above it, messages are refused unread, so that callers can safely try another silo.</summary>
    private const int RunningMax = 100_000;

    private static readonly long _runningBytesMax = MemoryShare.AtMost(256 << 20);

    private readonly CallMetrics _metrics;
    private readonly LargeFrames _large;
    private readonly Utf8Map<string> _names = new(static name => name);
    private readonly ConcurrentDictionary<MemberId, (CallOutbox Calls, CallOutbox Results)> _peers = new();
    private readonly IDisposable[] _subscriptions;
    private readonly int _messageBytesMax;
    private volatile ForeignCalls? _caller;
    private volatile CallServer? _server;
    private int _unread;
    private int _running;
    private long _runningBytes;

    public CallLinks(MeshNode node, ClusterDirectory directory, CallMetrics metrics, IServiceProvider services)
    {
        (Node, _metrics, Self) = (node, metrics, Encoding.UTF8.GetBytes(directory.Self));
        var orleans = services.GetService<IOptions<SiloMessagingOptions>>()?.Value as MessagingOptions ?? services.GetRequiredService<IOptions<ClientMessagingOptions>>().Value;
        ResponseTimeout = orleans.ResponseTimeout;
        FrameBytesMax = orleans.MaxMessageBodySize - CallFrame.HeaderBytes - 2 - Self.Length;
        _messageBytesMax = node.Options.Limits.ControlBytes - CallFrame.HeaderBytes - 2 - Self.Length;
        _large = new LargeFrames(node, orleans.MaxMessageBodySize, ResponseTimeout, Take);
        _subscriptions = [node.Subscribers.Take(Topics.Calls, ReceiveCalls), node.Subscribers.Take(Topics.CallResults, ReceiveResults)];
    }

    public MeshNode Node { get; }

    /// <summary>The name of this cluster in UTF-8.</summary>
    public byte[] Self { get; }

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
    /// <returns><see langword="false"/> if the outbox is full.</returns>
    public bool TrySendCall(MemberId node, CallFrameKind kind, ulong number, ReadOnlySpan<byte> body, bool isAlone)
    {
        if (body.Length <= _messageBytesMax)
        {
            return Of(node).Calls.TryAdd(kind, number, body, isAlone);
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
        else if (!Of(node).Results.TryAdd(kind, number, body, isAlone))
        {
            _metrics.Served(ServedCallResult.ResultLost);
        }
    }

    /// <summary>Tells a caller which node hosts a grain.</summary>
    public void SendLocation(MemberId node, ReadOnlySpan<byte> place) => _ = Of(node).Results.TryAdd(CallFrameKind.Location, 0, place, isAlone: false);

    /// <summary>Handles a message that was not delivered, or whose delivery is uncertain.</summary>
    public void NotDelivered(MemberId node, string topic, ReadOnlySpan<byte> message, in SendResult sent)
    {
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

    public void Dispose()
    {
        Array.ForEach(_subscriptions, static taker => taker.Dispose());
        foreach (var (calls, results) in _peers.Values)
        {
            calls.Dispose();
            results.Dispose();
        }

        _large.Dispose();
    }

    private (CallOutbox Calls, CallOutbox Results) Of(MemberId node)
    {
        if (_peers.TryGetValue(node, out var peer))
        {
            return peer;
        }

        _peers.RemoveForgotten(Node.Membership);
        return _peers.GetOrAdd(node, static (id, self) => (
            new CallOutbox(self, id, Topics.Calls, self.Node.Options.Limits.ControlDeadline),
            // A result cannot be sent to another node, so its delivery is retried until the caller has timed out.
            new CallOutbox(self, id, Topics.CallResults, self.ResponseTimeout)), this);
    }

    private void SendLarge(MemberId node, string topic, CallFrameKind kind, ulong number, ReadOnlySpan<byte> body)
    {
        var message = new PooledBytes();
        CallFrame.Begin(message, Self);
        CallFrame.Write(message, kind, number, body);
        _ = SendLargeAsync(node, topic, message);
    }

    private async Task SendLargeAsync(MemberId node, string topic, PooledBytes message)
    {
        var sent = await _large.SendAsync(node, topic, message.Written).ConfigureAwait(false);
        if (sent.Outcome != Outcome.Delivered)
        {
            NotDelivered(node, topic, message.Written.Span, sent);
        }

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
