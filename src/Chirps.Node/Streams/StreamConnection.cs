using Chirps.Engine.Membership;
using Chirps.Quic;

namespace Chirps.Node.Streams;

/// <summary>One connection for streams, dialed by either side. A stream stays on its connection; two nodes may have several.</summary>
internal sealed class StreamConnection(ITransportConnection transport, MemberId peer, StreamError error)
{
    /// <summary>How long a node that stops waits for a peer that takes no more bytes.</summary>
    private const long DrainStallMilliseconds = 5_000;

    private static readonly TimeSpan _drainPeriod = TimeSpan.FromMilliseconds(10);

    private readonly HashSet<NodeStream> _streams = [];
    private readonly HashSet<NodeStream> _lingering = []; // disposed, and waiting for the end of the peer's direction; guarded like _streams
    private List<NodeStream>? _lost = []; // ended with the connection, before its reason was known
    private PeerDeathTimer _death;
    private long _idleSince = Environment.TickCount64;
    private string? _closeReason;

    public ITransportConnection Transport => transport;

    public MemberId Peer => peer;

    /// <summary>Streams whose readers have not been notified of new bytes. On the transport's thread.</summary>
    public List<NodeStream> Arrived { get; } = [];

    /// <summary>The number of open streams.</summary>
    public int Count
    {
        get
        {
            lock (_streams)
            {
                return _streams.Count;
            }
        }
    }

    /// <summary>Returns whether new streams may use the connection.</summary>
    public bool IsCurrent(DateTimeOffset now) => transport.IsOpen && transport.HasCurrentCredentials && transport.ValidUntil > now;

    /// <summary>Returns how long no stream has used the connection.</summary>
    public TimeSpan IdleFor(long now)
    {
        lock (_streams)
        {
            return _streams.Count > 0 ? TimeSpan.Zero : TimeSpan.FromMilliseconds(now - _idleSince);
        }
    }

    /// <inheritdoc cref="PeerDeathTimer.Check"/>
    public bool IsDead(long now, bool isDead) => _death.Check(now, isDead, transport.GetStatistics().BytesReceived);

    public void Add(NodeStream stream)
    {
        lock (_streams)
        {
            _streams.Add(stream);
        }
    }

    public void AddLingering(NodeStream stream)
    {
        lock (_streams)
        {
            _lingering.Add(stream);
        }
    }

    /// <summary>Resets the disposed streams that have lingered long enough.</summary>
    public void CheckLingering(long now)
    {
        NodeStream[] lingering;
        lock (_streams)
        {
            lingering = _lingering.Count == 0 ? [] : [.. _lingering];
        }

        // Outside the lock: a reset may call back.
        foreach (var stream in lingering)
        {
            if (stream.CheckLinger(now))
            {
                lock (_streams)
                {
                    _lingering.Remove(stream);
                }
            }
        }
    }

    /// <summary>Waits until the peer has received what was written to the streams so far, as long as that makes progress.</summary>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        List<(NodeStream Stream, long Written)> waiting;
        lock (_streams)
        {
            waiting = [.. _streams.Select(static stream => (stream, stream.Written))];
        }

        var (lastLeft, progressAt) = (long.MaxValue, Environment.TickCount64);
        while (transport.IsOpen && Environment.TickCount64 - progressAt < DrainStallMilliseconds)
        {
            waiting.RemoveAll(static one => one.Stream.Acknowledged >= one.Written && !one.Stream.IsEnding);
            if (waiting.Count == 0)
            {
                break;
            }

            var left = waiting.Sum(static one => Math.Max(0, one.Written - one.Stream.Acknowledged));
            if (left < lastLeft)
            {
                (lastLeft, progressAt) = (left, Environment.TickCount64);
            }

            await Task.Delay(_drainPeriod, cancellationToken).ConfigureAwait(false);
        }

        await transport.ConfirmAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Removes a closed stream. On the transport's thread.</summary>
    public void Remove(NodeStream stream)
    {
        lock (_streams)
        {
            _streams.Remove(stream);
            _lingering.Remove(stream);
            _idleSince = Environment.TickCount64;
            if (!transport.IsOpen && _lost is not null)
            {
                _lost.Add(stream);
                return;
            }
        }

        stream.Gone();
    }

    /// <summary>Closes the connection. Its streams report the reason at both nodes.</summary>
    public void Close(string why)
    {
        _closeReason ??= why;
        transport.Close((ulong)StreamFailure.NodeGone, why);
    }

    /// <summary>Handles the end of the connection. On the transport's thread.</summary>
    public void Ended(in CloseInfo info)
    {
        _closeReason ??= info.Kind switch
        {
            CloseKind.Peer when info.Reason.Length > 0 => info.Reason,
            CloseKind.StatelessReset => "its process has ended",
            CloseKind.EndpointClosed => "this node is stopping",
            CloseKind.IdleTimeout => "the node does not respond",
            _ => $"the connection has ended ({info.Kind}: {info.Reason})",
        };
        List<NodeStream>? lost;
        lock (_streams)
        {
            (lost, _lost) = (_lost, null);
        }

        lost!.ForEach(static stream => stream.Gone());
    }

    /// <summary>Returns the error of a write to a stream that this side has disposed.</summary>
    public IOException ErrorOfDisposed(string service) => error(StreamFailure.Closed, $"This node has closed the stream '{service}' to {peer}.");

    /// <summary>Returns the reason why a stream of this connection cannot be used.</summary>
    public IOException ErrorOf(ITransportStream stream, string service) => stream.PeerReset switch
    {
        >= NodeStream.ApplicationCodes and var code
            => error(StreamFailure.Aborted, $"{peer} has aborted the stream '{service}' with code {code - NodeStream.ApplicationCodes}.", (int)(code - NodeStream.ApplicationCodes)),
        (ulong)StreamFailure.Busy => error(StreamFailure.Busy, $"{peer} has no room for another stream '{service}' at the moment."),
        not null => error(StreamFailure.Closed, $"{peer} has closed the stream '{service}'."),
        _ when _closeReason is { } why => error(StreamFailure.NodeGone, $"The stream '{service}' to {peer} has ended: {why}."),
        _ => error(StreamFailure.Closed, $"The stream '{service}' to {peer} is closed."),
    };
}
