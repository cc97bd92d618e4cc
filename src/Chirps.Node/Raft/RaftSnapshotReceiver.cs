using System.Threading.Channels;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Raft;

/// <summary>Processes the parts of snapshots for one group in order. Runs on a separate task, so that a slow disk does not delay other messages.</summary>
internal sealed partial class RaftSnapshotReceiver : IDisposable
{
    /// <summary>The maximum number of queued parts. A sender has fewer in flight.</summary>
    private const int PartsMax = 32;

    /// <summary>The number of queued bytes at which further parts are rejected.</summary>
    private const int PartsBytesMax = 4 << 20;

    private readonly RaftGroup _group;
    private readonly IRaftSnapshotSink _sink;
    private readonly ILogger _log;
    private readonly Channel<RaftDelivery> _parts = Channel.CreateBounded<RaftDelivery>(new BoundedChannelOptions(PartsMax) { SingleReader = true });
    private readonly CancellationTokenSource _closing = new(); // never disposed, because that would drop the callbacks that have not run yet
    private RaftSnapshotOffer? _offer;
    private MemberId _from;
    private long _received; // bytes of the offer that were written to the sink
    private long _queuedBytes;

    public RaftSnapshotReceiver(RaftGroup group, IRaftSnapshotSink sink, ILogger log)
    {
        (_group, _sink, _log) = (group, sink, log);
        _ = Task.Run(RunAsync);
    }

    /// <summary>Adds a part. One caller at a time.</summary>
    /// <returns><see langword="false"/> if the queue is full.</returns>
    public bool TryPost(in RaftDelivery part)
    {
        if (Interlocked.Read(ref _queuedBytes) >= PartsBytesMax || !_parts.Writer.TryWrite(part))
        {
            return false;
        }

        Interlocked.Add(ref _queuedBytes, part.Message.Length);
        return true;
    }

    public void Dispose()
    {
        _closing.CancelGuarded(_log);
        _parts.Writer.TryComplete();
    }

    private async Task RunAsync()
    {
        await foreach (var part in _parts.Reader.ReadAllAsync().ConfigureAwait(false))
        {
            Interlocked.Add(ref _queuedBytes, -part.Message.Length);
            if (!RaftSnapshotCodec.TryRead(part.Message, out var request))
            {
                continue; // damaged or invalid: without an answer, the sender sends it again
            }

            try
            {
                var status = request.Kind == RaftSnapshotCodec.Offer
                    ? await BeginAsync(part, request.Id, request.Offset, request.Content).ConfigureAwait(false)
                    : await ContinueAsync(part, request.Id, request.Offset, request.Content).ConfigureAwait(false);
                _group.AnswerSnapshot(part, RaftSnapshotCodec.WriteAnswer(status, _received));
            }
            catch (Exception exception)
            {
                _offer = null;
                _group.AnswerSnapshot(part, RaftSnapshotCodec.Refuse());
                if (!_closing.IsCancellationRequested)
                {
                    LogSinkFailed(_log, _group.Id, part.From, exception);
                }
            }
        }
    }

    private async ValueTask<RaftSnapshotStatus> BeginAsync(RaftDelivery part, Guid id, long length, ReadOnlyMemory<byte> metadata)
    {
        // After a loss, the sender repeats the offer to find out where to continue.
        if (_offer?.Id == id && _offer.Length == length && _from == part.From)
        {
            return RaftSnapshotStatus.Continue;
        }

        (_offer, _from) = (new RaftSnapshotOffer(id, length, metadata), part.From);
        var received = metadata.Length > RaftSnapshotCodec.MetadataBytesMax ? -1 : await _sink.BeginAsync(part.From, _offer, _closing.Token).ConfigureAwait(false);
        _received = Math.Max(0, received);
        if (received < 0 || received > length)
        {
            _offer = null;
            return RaftSnapshotStatus.Refused;
        }

        return received == length ? await CompleteAsync(part).ConfigureAwait(false) : RaftSnapshotStatus.Continue;
    }

    private async ValueTask<RaftSnapshotStatus> ContinueAsync(RaftDelivery part, Guid id, long offset, ReadOnlyMemory<byte> bytes)
    {
        if (_offer?.Id != id || _from != part.From)
        {
            return RaftSnapshotStatus.NotOffered;
        }

        // A lower offset is a duplicate. A higher one means that a part was lost. The answer says where to continue.
        if (offset != _received || bytes.IsEmpty || bytes.Length > _offer.Length - _received)
        {
            return RaftSnapshotStatus.Continue;
        }

        await _sink.WriteAsync(bytes, _closing.Token).ConfigureAwait(false);
        _received += bytes.Length;
        return _received == _offer.Length ? await CompleteAsync(part).ConfigureAwait(false) : RaftSnapshotStatus.Continue;
    }

    private async ValueTask<RaftSnapshotStatus> CompleteAsync(RaftDelivery part)
    {
        var offer = _offer!;
        _offer = null;
        return await _sink.CompleteAsync(part.From, offer, _closing.Token).ConfigureAwait(false) ? RaftSnapshotStatus.Complete : RaftSnapshotStatus.Refused;
    }

    [LoggerMessage(2601, LogLevel.Warning, "Group {Group} could not store the snapshot from {From}")]
    private static partial void LogSinkFailed(ILogger logger, ulong group, MemberId from, Exception exception);
}
