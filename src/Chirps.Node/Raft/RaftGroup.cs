using System.Threading.Channels;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Raft;

/// <summary>One group of <see cref="RaftTransport"/>.</summary>
internal sealed partial class RaftGroup : IRaftGroup
{
    private readonly RaftTransport _transport;
    private readonly RaftGroupOptions _options;
    private readonly RaftSnapshotReceiver? _snapshots;
    private readonly Lock _gate = new();
    private readonly Queue<RaftDelivery> _queue = [];

    // Only wakes the reader, which finds the messages in _queue. A capacity of 1 is enough, because the reader checks the queue before it waits.
    private readonly Channel<bool> _signal = Channel.CreateBounded<bool>(1);
    private long _bytes;
    private bool _closed;

    public RaftGroup(RaftTransport transport, ulong id, RaftGroupOptions options)
    {
        (_transport, Id, _options) = (transport, id, options);
        _snapshots = options.Snapshots is { } sink ? new RaftSnapshotReceiver(this, sink, transport.Log) : null;
    }

    public ulong Id { get; }

    /// <summary>Whether the group was closed.</summary>
    public bool IsClosed => _closed;

    /// <summary>Returns the bytes of all groups that wait for a write to a peer.</summary>
    public int QueuedBytes(MemberId peer, RaftMessageClass messageClass) => _transport.QueuedBytes(peer, messageClass);

    public RaftSend Send(MemberId peer, ReadOnlySpan<byte> message, RaftMessageClass messageClass = RaftMessageClass.Consensus)
        => _closed ? RaftSend.Closed : _transport.Send(Checked(peer), messageClass, RaftFrameKind.OneWay, Id, 0, message);

    public ValueTask<RaftAnswer> RequestAsync(
        MemberId peer, ReadOnlyMemory<byte> message, TimeSpan deadline, RaftMessageClass messageClass = RaftMessageClass.Consensus, CancellationToken cancellationToken = default)
        => AskAsync(Checked(peer), RaftFrameKind.Request, message, deadline, messageClass, cancellationToken);

    public RaftSend Answer(in RaftDelivery request, ReadOnlySpan<byte> answer)
    {
        if (!request.WantsAnswer)
        {
            throw new ArgumentException("The sender does not wait for an answer to this message.", nameof(request));
        }

        return _closed ? RaftSend.Closed : _transport.Send(request.From, request.Class, RaftFrameKind.Answer, Id, request.Correlation, answer);
    }

    public bool TryReceive(out RaftDelivery delivery)
    {
        lock (_gate)
        {
            if (!_queue.TryDequeue(out delivery))
            {
                return false;
            }

            _bytes -= delivery.Message.Length;
            return true;
        }
    }

    public async ValueTask<bool> WaitToReceiveAsync(CancellationToken cancellationToken = default)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_queue.Count > 0 || _closed)
                {
                    return _queue.Count > 0;
                }
            }

            if (await _signal.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false))
            {
                _signal.Reader.TryRead(out _);
            }
        }
    }

    public Task<RaftTransfer> SendSnapshotAsync(MemberId peer, RaftSnapshotOffer offer, Stream content, IProgress<long>? progress = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(offer);
        ArgumentNullException.ThrowIfNull(content);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(offer.Metadata.Length, RaftSnapshotCodec.MetadataBytesMax, nameof(offer));
        ArgumentOutOfRangeException.ThrowIfNegative(offer.Length, nameof(offer));
        if (content.Length < offer.Length)
        {
            throw new ArgumentException($"The offer has {offer.Length} bytes, the content only {content.Length}.", nameof(content));
        }

        return new RaftSnapshotSender(this, _transport, Checked(peer), offer, content, progress).RunAsync(cancellationToken);
    }

    public void Dispose()
    {
        lock (_gate)
        {
            if (_closed)
            {
                return;
            }

            _closed = true;
        }

        _transport.Remove(this);
        _snapshots?.Dispose();
        _signal.Writer.TryComplete();
    }

    /// <summary>Sends a request of the group or of a snapshot transfer, and waits for the answer.</summary>
    public ValueTask<RaftAnswer> AskAsync(MemberId peer, RaftFrameKind kind, ReadOnlyMemory<byte> message, TimeSpan deadline, RaftMessageClass messageClass, CancellationToken cancellationToken)
        => _closed
            ? ValueTask.FromResult(new RaftAnswer(RaftOutcome.NotSent))
            : _transport.Requests.AskAsync(peer, Id, deadline, correlation => _transport.Send(peer, messageClass, kind, Id, correlation, message.Span), cancellationToken);

    /// <summary>Adds a message to the queue of the reader.</summary>
    /// <returns><see langword="false"/> if the queue is full or the group is closed.</returns>
    public bool TryPost(in RaftDelivery delivery)
    {
        var limits = _transport.Options;
        lock (_gate)
        {
            // The limit does not count a message that is longer than itself, which could otherwise never be received.
            var counted = delivery.Message.Length > limits.GroupQueueBytes ? 0L : delivery.Message.Length;
            if (_closed || _queue.Count >= limits.GroupQueue || _bytes + counted > limits.GroupQueueBytes)
            {
                return false;
            }

            _queue.Enqueue(delivery);
            _bytes += delivery.Message.Length;

            // Readers take all waiting messages, so only the first message in an empty queue needs a signal.
            if (_queue.Count > 1)
            {
                return true;
            }
        }

        _signal.Writer.TryWrite(true);
        try
        {
            _options.Arrived?.Invoke(this);
        }
        catch (Exception exception)
        {
            // An exception must not stop the delivery to the other groups.
            LogReaderFailed(_transport.Log, Id, exception);
        }

        return true;
    }

    /// <summary>Accepts a part of a snapshot.</summary>
    /// <returns><see langword="false"/> if the queue of the receiver is full. The sender then sends the part again.</returns>
    public bool TryPostSnapshot(in RaftDelivery delivery)
    {
        if (_snapshots is not null)
        {
            return _snapshots.TryPost(delivery);
        }

        AnswerSnapshot(delivery, RaftSnapshotCodec.Refuse());
        return true;
    }

    /// <summary>Answers a part of a snapshot, if its sender waits for an answer.</summary>
    public void AnswerSnapshot(in RaftDelivery part, ReadOnlySpan<byte> answer)
    {
        if (part.WantsAnswer)
        {
            Answer(part, answer);
        }
    }

    private static MemberId Checked(MemberId peer) => peer.IsDefault ? throw new ArgumentException("The member id is empty.", nameof(peer)) : peer;

    [LoggerMessage(2600, LogLevel.Error, "The callback of group {Group} for new messages failed; the messages wait in its queue")]
    private static partial void LogReaderFailed(ILogger logger, ulong group, Exception exception);
}
