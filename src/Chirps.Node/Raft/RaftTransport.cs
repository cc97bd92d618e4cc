using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Node.Batching;
using Chirps.Node.Links;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Node.Raft;

/// <summary>
/// The transport of consensus groups over a node. It has one topic on the urgent lane and one on the bulk lane, a send queue for each peer and lane, and a
/// bounded queue for each group.
/// </summary>
/// <remarks>Create one per node. Messages that arrive before their group is opened are dropped.</remarks>
public sealed partial class RaftTransport : IRaftTransport, IAsyncDisposable
{
    /// <summary>The topic of <see cref="RaftMessageClass.Consensus"/>.</summary>
    internal const string Topic = "chirps.raft";

    /// <summary>The topic of <see cref="RaftMessageClass.Bulk"/>.</summary>
    internal const string BulkTopic = "chirps.raft.bulk";

    private const int SizeWarningMilliseconds = 60_000;

    /// <summary>How many writes are unpacked before other work has its turn on the thread.</summary>
    private const int WritesPerTurn = 64;

    private readonly IMeshNode _node;
    private readonly WorkThread _thread; // leases depend on this transport, so it does not use the pool
    private readonly ConcurrentDictionary<ulong, RaftGroup> _groups = new();
    private readonly BatchSender _urgent;
    private readonly BatchSender _bulk;
    private readonly MeshSubscription[] _subscriptions;
    private readonly Task[] _pumps;
    private readonly int _messageBytesMax;
    private long _nextSizeWarning;
    private volatile bool _closed;

    /// <summary>Starts receiving.</summary>
    /// <param name="node">The node.</param>
    /// <param name="options">The limits of the transport.</param>
    /// <param name="limits">The limits of the node.</param>
    /// <param name="logger">Logs failed callbacks and snapshot sinks.</param>
    public RaftTransport(IMeshNode node, RaftOptions? options = null, LimitOptions? limits = null, ILogger<RaftTransport>? logger = null)
    {
        ArgumentNullException.ThrowIfNull(node);
        _node = node;
        Log = logger?.Guarded() ?? NullLogger.Instance;
        Options = options ?? new RaftOptions();
        Metrics = new RaftMetrics((node as MeshNode)?.Metrics);
        _thread = (node as MeshNode)?.Thread ?? new WorkThread("chirps-raft-transport", Log);
        Requests = new RaftRequests(Options.Requests, _thread.Clock, Log);
        SnapshotRate = new ByteRate(Options.SnapshotBytesPerSecond);
        _messageBytesMax = (limits ?? new LimitOptions()).ControlBytes;
        _urgent = CreateSender(RaftMessageClass.Consensus, Topic, MessageLanes.Urgent);
        _bulk = CreateSender(RaftMessageClass.Bulk, BulkTopic, MessageLanes.Bulk);

        // In the order of RaftMessageClass, because the index is the class.
        _subscriptions = [node.Subscribe(Topic), node.Subscribe(BulkTopic)];
        _pumps = [.. _subscriptions.Select((subscription, index)
            => LoopGuard.RunAsync("Receiving Raft messages", _ => PumpAsync(subscription, (RaftMessageClass)index), Log, TimeProvider.System, CancellationToken.None))];
    }

    /// <inheritdoc />
    public MemberId Self => _node.Membership.Self.Id;

    internal ILogger Log { get; }

    /// <summary>The limits of the transport.</summary>
    internal RaftOptions Options { get; }

    /// <summary>The length of a snapshot chunk: the configured value, limited by the maximum message length.</summary>
    internal int ChunkBytes => Math.Min(Options.SnapshotChunkBytes, _messageBytesMax - RaftFrame.HeaderBytes - 1 - RaftSnapshotCodec.HeaderBytes);

    /// <summary>The metrics of the transport.</summary>
    internal RaftMetrics Metrics { get; }

    /// <summary>The pending requests.</summary>
    internal RaftRequests Requests { get; }

    /// <summary>The rate limit that all snapshots share.</summary>
    internal ByteRate SnapshotRate { get; }

    /// <inheritdoc />
    public IRaftGroup Open(ulong group, RaftGroupOptions? options = null)
    {
        ObjectDisposedException.ThrowIf(_closed, this);
        var opened = new RaftGroup(this, group, options ?? new RaftGroupOptions());
        return _groups.TryAdd(group, opened) ? opened : throw new InvalidOperationException($"The group {group} is already open on this node.");
    }

    /// <inheritdoc />
    public RaftPeerFeed WatchPeers() => new(_node.WatchMembership());

    /// <summary>Closes all groups, and stops the transport.</summary>
    public async ValueTask DisposeAsync()
    {
        _closed = true;
        Requests.Dispose();
        Array.ForEach(_subscriptions, subscription => subscription.Dispose());
        await Task.WhenAll(_pumps).ConfigureAwait(false);
        foreach (var group in _groups.Values)
        {
            group.Dispose();
        }
    }

    /// <summary>Returns whether a topic belongs to the transport of consensus groups.</summary>
    internal static bool IsTopic(string topic) => topic is Topic or BulkTopic;

    /// <summary>Adds a frame to the send queue of a peer.</summary>
    internal RaftSend Send(MemberId to, RaftMessageClass messageClass, RaftFrameKind kind, ulong group, ulong correlation, ReadOnlySpan<byte> message)
    {
        if (_closed)
        {
            return RaftSend.Closed;
        }

        // A write starts with one byte for the version.
        if (1 + RaftFrame.HeaderBytes + message.Length > Topics.PayloadBytesMax(Topic, _messageBytesMax))
        {
            return RaftSend.TooLarge;
        }

        Span<byte> header = stackalloc byte[RaftFrame.HeaderBytes];
        RaftFrame.WriteHeader(header, kind, group, correlation, message.Length);
        var queue = SenderOf(messageClass).To(to);
        if (queue.TryAdd(header, message, isAlone: queue.InFlight == 0))
        {
            return RaftSend.Taken;
        }

        Metrics.Drop(RaftDrop.PeerFull);
        return RaftSend.QueueFull;
    }

    /// <summary>Returns the bytes in the send queue of a peer.</summary>
    internal int QueuedBytes(MemberId peer, RaftMessageClass messageClass) => SenderOf(messageClass).QueuedBytes(peer);

    /// <summary>Removes a closed group.</summary>
    internal void Remove(RaftGroup group) => _groups.TryRemove(new KeyValuePair<ulong, RaftGroup>(group.Id, group));

    private BatchSender SenderOf(RaftMessageClass messageClass) => messageClass == RaftMessageClass.Consensus ? _urgent : _bulk;

    private BatchSender CreateSender(RaftMessageClass messageClass, string topic, int lane) => new(_node, Log)
    {
        Topic = topic,
        Settings = new SendSettings(Options.SendDeadline, Lane: lane),
        Prefix = [RaftFrame.Version],
        BatchBytes = Math.Min(Options.BatchBytes, Math.Min(_messageBytesMax, LimitOptions.ProtocolBytes)),
        QueueBytes = Options.PeerQueueBytes,
        Thread = _thread,
        InFlightMax = Options.WritesUnderWay,
        Settled = (peer, batch, result) => Settled(peer, messageClass, batch, result),
    };

    private void Settled(MemberId peer, RaftMessageClass messageClass, Batch batch, SendResult result)
    {
        if (result.Outcome == Outcome.Delivered)
        {
            Metrics.Written(messageClass, batch.Count);
            return;
        }

        Metrics.Drop(RaftDrop.NotDelivered, batch.Count);
        if (result.Reason == FailureReason.TooLarge && Environment.TickCount64 >= Volatile.Read(ref _nextSizeWarning))
        {
            Volatile.Write(ref _nextSizeWarning, Environment.TickCount64 + SizeWarningMilliseconds);
            LogTooLargeForPeer(Log, batch.Length, peer.ToString());
        }

        // Only Rejected means that nothing was sent. Requests that may have arrived are answered or time out.
        if (result.Outcome == Outcome.Rejected)
        {
            Requests.NotSent(batch.Written[1..]);
        }
    }

    private async Task PumpAsync(MeshSubscription subscription, RaftMessageClass messageClass)
    {
        await _thread;
        while (await subscription.Queue.WaitAsync().ConfigureAwait(true))
        {
            if (UnpackSome(subscription, messageClass) == WritesPerTurn)
            {
                await Task.Yield();
            }
        }
    }

    private int UnpackSome(MeshSubscription subscription, RaftMessageClass messageClass)
    {
        // What the callback of a group awaits must not continue on the node's thread.
        using var callbacks = WorkThread.Use(null);
        var count = 0;
        for (; count < WritesPerTurn && subscription.Messages.TryRead(out var message); count++)
        {
            Unpack(message.From, message.Payload, messageClass);
            message.Dispose();
        }

        return count;
    }

    private void Unpack(MemberId from, ReadOnlyMemory<byte> bytes, RaftMessageClass messageClass)
    {
        if (bytes.IsEmpty || bytes.Span[0] != RaftFrame.Version)
        {
            Metrics.Drop(RaftDrop.Malformed);
            return;
        }

        bytes = bytes[1..];
        while (RaftFrame.TryRead(ref bytes, out var frame))
        {
            // Copy each message: readers keep it, the node reuses the buffer, and a short message must not keep a long write in memory.
            Metrics.Received(messageClass);
            Dispatch(from, frame with { Message = frame.Message.ToArray() }, messageClass);
        }

        if (!bytes.IsEmpty)
        {
            Metrics.Drop(RaftDrop.Malformed);
        }
    }

    private void Dispatch(MemberId from, in RaftFrame frame, RaftMessageClass messageClass)
    {
        if (frame.Kind is RaftFrameKind.Answer or RaftFrameKind.NoGroup)
        {
            Requests.Answered(from, frame);
            return;
        }

        // Without a correlation number, the sender does not wait for an answer, whatever the kind.
        var delivery = new RaftDelivery(from, frame.Message, messageClass, frame.Kind == RaftFrameKind.OneWay ? 0 : frame.Correlation);
        if (_groups.TryGetValue(frame.Group, out var group) && (frame.Kind == RaftFrameKind.Snapshot ? group.TryPostSnapshot(delivery) : group.TryPost(delivery)))
        {
            return;
        }

        // A group that closes at this moment refuses the message too, but is not full.
        if (group is { IsClosed: false })
        {
            Metrics.Drop(RaftDrop.GroupFull);
            return;
        }

        Metrics.Drop(RaftDrop.NoGroup);
        if (frame.Kind is RaftFrameKind.Request or RaftFrameKind.Snapshot)
        {
            Send(from, messageClass, RaftFrameKind.NoGroup, frame.Group, frame.Correlation, []);
        }
    }

    [LoggerMessage(2072, LogLevel.Error, "A consensus message of {Bytes} bytes is too large for {Peer}, which falls behind or gets no answer. Raise its Chirps:Limits:ControlBytes")]
    private static partial void LogTooLargeForPeer(ILogger logger, int bytes, string peer);
}
