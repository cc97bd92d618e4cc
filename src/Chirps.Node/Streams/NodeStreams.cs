using System.Collections.Concurrent;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node.Links;
using Chirps.Quic;

namespace Chirps.Node.Streams;

/// <summary>Byte streams between nodes, on other connections than messages. The endpoint for them is opened on first use.</summary>
/// <remarks>
/// A stream cannot move to another connection, so a connection stays open as long as it has streams. Either side dials, and new streams use <see cref="StreamPeer.Current"/>.
/// </remarks>
internal sealed partial class NodeStreams : IDisposable
{
    /// <summary>The maximum number of open streams of one name that one peer has opened.</summary>
    public const int AcceptedMax = 1000;

    /// <summary>The same for all names together, on one connection. Further streams wait.</summary>
    private const int StreamsMax = 16 * AcceptedMax;

    /// <summary>The application protocol of the connections.</summary>
    private const string Protocol = "chirps-streams/1";

    /// <summary>Close code if the other side does not support <see cref="Protocol"/>: TLS alert 120 (RFC 9001 section 8.1).</summary>
    private const ulong NoApplicationProtocol = 0x178;

    private static readonly TimeSpan _openingMax = TimeSpan.FromSeconds(10);

    /// <summary>How long to dial before the peer is asked to dial instead.</summary>
    private static readonly TimeSpan _reverseDialDelay = TimeSpan.FromMilliseconds(500);

    private readonly MeshNode _node;
    private readonly MemberId _self;
    private readonly SubscriberTable _subscribers;
    private readonly MeshMetrics _metrics;
    private readonly TimeProvider _wallClock;
    private readonly Func<ITransportHandler, Func<QuicEndpointOptions, QuicEndpointOptions>, ITransportEndpoint?> _open;
    private readonly ConcurrentDictionary<string, Func<NodeStream, bool>> _listeners = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<MemberId, StreamPeer> _peers = new();
    private readonly Lock _opening = new();
    private readonly GuardedTimer _timer;
    private ITransportEndpoint? _endpoint;
    private bool _stopped;

    /// <param name="node">The node. Its endpoint need not exist yet.</param>
    /// <param name="self">Its name.</param>
    /// <param name="subscribers">Receive the requests of peers to dial them.</param>
    /// <param name="metrics">Counts streams and bytes.</param>
    /// <param name="wallClock">The clock by which certificates expire.</param>
    /// <param name="open">Opens the endpoint for streams on the port of the node, with changed options; <see langword="null"/> if that is not possible.</param>
    public NodeStreams(
        MeshNode node,
        MemberId self,
        SubscriberTable subscribers,
        MeshMetrics metrics,
        TimeProvider wallClock,
        Func<ITransportHandler, Func<QuicEndpointOptions, QuicEndpointOptions>, ITransportEndpoint?> open)
    {
        (_node, _self, _subscribers, _metrics, _wallClock, _open) = (node, self, subscribers, metrics, wallClock, open);
        _timer = new GuardedTimer(Tick, node.Log);
        _ = subscribers.Take(Topics.Dial, DialForPeer);
    }

    /// <summary>Creates the exceptions that users get.</summary>
    public StreamError Error { get; set; } = static (_, text, _) => new IOException(text);

    /// <summary>The number of open connections for streams.</summary>
    public int Connections => _peers.Values.Sum(static peer => peer.Connections.Length);

    /// <summary>The number of open streams.</summary>
    public int Count => _peers.Values.Sum(static peer => peer.Count);

    /// <summary>Returns the number of open streams with a node.</summary>
    public int CountWith(MemberId id) => _peers.TryGetValue(id, out var peer) ? peer.Count : 0;

    /// <summary>Opens the endpoint unless it is already open.</summary>
    /// <returns><see langword="null"/> if the transport of this machine has no streams, or the node is stopping.</returns>
    public ITransportEndpoint? Start()
    {
        lock (_opening)
        {
            if (_endpoint is null && !_stopped)
            {
                try
                {
                    _endpoint = _open(this, Configure);
                }
                catch (SocketException)
                {
                    // The system does not let sockets share a port.
                }
            }

            return _endpoint;
        }
    }

    /// <summary>Uses other certificates for new connections. Open ones stay.</summary>
    public void ReplaceCredentials(TlsMaterial material)
    {
        lock (_opening)
        {
            _endpoint?.ReplaceCredentials(material);
        }
    }

    /// <summary>Accepts streams of a name.</summary>
    /// <param name="service">1 to 255 bytes of UTF-8.</param>
    /// <param name="take">Takes over a stream on the transport's thread, or returns <see langword="false"/> if there is no room.</param>
    /// <returns>An object to dispose to accept no more streams. Open ones stay.</returns>
    /// <exception cref="InvalidOperationException">Streams of this name are already accepted.</exception>
    public IDisposable Listen(string service, Func<NodeStream, bool> take)
    {
        _ = StreamOpening.Write(service);
        return _listeners.TryAdd(service, take) ? new Listener(this, service, take) : throw new InvalidOperationException($"This node already accepts streams '{service}'.");
    }

    /// <summary>Opens a stream. Completes when the peer has accepted it.</summary>
    public Task<NodeStream> OpenAsync(MemberId target, string service, CancellationToken cancellationToken) => OpenAsync(target, service, isAnswer: false, cancellationToken);

    /// <summary>Opens a stream, which may carry an answer; see <see cref="SendSettings.IsAnswer"/>.</summary>
    public async Task<NodeStream> OpenAsync(MemberId target, string service, bool isAnswer, CancellationToken cancellationToken)
    {
        var opening = StreamOpening.Write(service);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(_openingMax);
        try
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                if (_node.Ended.IsCancellationRequested)
                {
                    throw Error(StreamFailure.NodeGone, $"This node has stopped or left the mesh, so the stream '{service}' to {target} was not opened.");
                }

                var connection = await ConnectAsync(target, mayAsk: true, isAnswer).WaitAsync(timeout.Token).ConfigureAwait(false);
                if (await TryOpenAsync(connection, opening, service, timeout.Token).ConfigureAwait(false) is { } stream)
                {
                    return stream;
                }
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw Error(StreamFailure.Unreachable, $"{target} did not answer within {_openingMax.TotalSeconds:F0} s.");
        }
    }

    /// <summary>Waits until the peers have received what was written to streams so far. Called before a graceful stop, because closing a connection discards the rest.</summary>
    /// <param name="cancellationToken">Ends the wait, without an exception.</param>
    public async Task DrainAsync(CancellationToken cancellationToken)
    {
        var connections = _peers.Values.SelectMany(static peer => peer.Connections);
        await Task.WhenAll(connections.Select(connection => connection.DrainAsync(cancellationToken))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public void Dispose()
    {
        ITransportEndpoint? endpoint;
        lock (_opening)
        {
            (_stopped, endpoint) = (true, _endpoint);
        }

        // Not under the lock: it waits for the endpoint's thread, which may wait for the lock.
        _timer.Dispose();
        endpoint?.Dispose();
    }

    private static QuicEndpointOptions Configure(QuicEndpointOptions options) => options with
    {
        Alpn = Protocol,
        Resumption = Resumption.None, // the first bytes of a stream must not be replayed
        KeepAlive = TimeSpan.FromMilliseconds(PeerDeathTimer.SilenceMax / 2), // so that a live peer is heard in time
        IdleTimeout = TimeSpan.FromSeconds(10),
        StreamWindowBytes = 512 * 1024, // less would slow down a stream whose packets are lost
        StreamSendLimitBytes = SendLimit.Usual,
        SharedWindow = false,
        StreamsPerPeerMax = StreamsMax,
    };

    /// <summary>Opens a stream on a connection.</summary>
    /// <returns><see langword="null"/> if the connection ended before the peer answered. No data was sent, so another connection can be tried.</returns>
    private async Task<NodeStream?> TryOpenAsync(StreamConnection connection, byte[] opening, string service, CancellationToken cancellationToken)
    {
        var transport = connection.Transport.OpenStream(priority: 3);
        var stream = new NodeStream(transport, connection, service, isIncoming: false, _metrics, _node.Log);
        transport.State = stream;
        connection.Add(stream);
        if (!transport.TryWrite(opening, default))
        {
            connection.Remove(stream); // closed from the start: no callback will come
            return null;
        }

        try
        {
            var answer = new byte[2];
            await stream.ReadExactlyAsync(answer.AsMemory(0, 1), cancellationToken).ConfigureAwait(false);
            if (answer[0] == 0)
            {
                _metrics.StreamOpened(isIncoming: false);
                return stream;
            }

            await stream.ReadExactlyAsync(answer.AsMemory(1, 1), cancellationToken).ConfigureAwait(false);
            var text = new byte[answer[1]];
            await stream.ReadExactlyAsync(text, cancellationToken).ConfigureAwait(false);
            await stream.DisposeAsync().ConfigureAwait(false);
            throw Error((StreamFailure)answer[0], System.Text.Encoding.UTF8.GetString(text));
        }
        catch (OperationCanceledException)
        {
            stream.Close(StreamFailure.Closed);
            throw;
        }
        catch (IOException) when (!connection.Transport.IsOpen)
        {
            return null;
        }
    }

    /// <summary>Returns a connection for a new stream: an existing one, or the next one.</summary>
    /// <param name="target">The node.</param>
    /// <param name="mayAsk">Whether the node may be asked to dial.</param>
    /// <param name="isAnswer">Whether to dial even if the node is considered dead.</param>
    private Task<StreamConnection> ConnectAsync(MemberId target, bool mayAsk, bool isAnswer = false)
    {
        if (_peers.GetValueOrDefault(target)?.Current(_wallClock.GetUtcNow()) is { } known)
        {
            return Task.FromResult(known);
        }

        if (!((IPeerEvents)_node).TryGetAddress(target, out var address))
        {
            return Task.FromException<StreamConnection>(Error(StreamFailure.UnknownNode, $"No node of this mesh is named '{target}'."));
        }

        if (!isAnswer && !IsPresent(target))
        {
            return Task.FromException<StreamConnection>(Error(StreamFailure.NodeGone, $"{target} is dead or has left."));
        }

        var peer = PeerOf(target);
        return Start() is { } endpoint
            ? peer.NextAsync(next => _ = DialAsync(endpoint, peer, address, next, mayAsk))
            : Task.FromException<StreamConnection>(Error(StreamFailure.NotSupported, "The transport of this node has no byte streams."));
    }

    /// <summary>Dials a peer. If this node's packets do not reach the peer, the peer may still reach this node, so it is asked to dial.</summary>
    private async Task DialAsync(ITransportEndpoint endpoint, StreamPeer peer, MemberAddress address, Task<StreamConnection> next, bool mayAsk)
    {
        try
        {
            var dial = new StreamDial();
            lock (_opening)
            {
                // Callbacks take the lock too, so they find the state.
                var connection = endpoint.Connect(address.ToIPEndPoint(), peer.Id.ToString());
                connection.State ??= dial;
            }

            await Waits.ForAnyAsync([next, dial.Task], _reverseDialDelay).ConfigureAwait(false);
            if (mayAsk && !next.IsCompleted && !dial.IsRefused && await TryAskAsync(peer.Id).ConfigureAwait(false))
            {
                await Waits.ForAnyAsync([next], _openingMax).ConfigureAwait(false);
            }

            if (await Task.WhenAny(next, dial.Task).ConfigureAwait(false) != next)
            {
                peer.Failed(next, ErrorOf(peer.Id, await dial.Task.ConfigureAwait(false)));
            }
        }
        catch (Exception exception) when (exception is ArgumentException or ObjectDisposedException)
        {
            peer.Failed(next, Error(StreamFailure.Unreachable, $"{peer.Id} cannot be reached at {address}: {exception.Message}"));
        }
    }

    private async Task<bool> TryAskAsync(MemberId peer)
        => (await _node.SendAsync(peer, default, Profile.Control, Topics.Dial, new SendSettings(_openingMax)).ConfigureAwait(false)).Outcome == Outcome.Delivered;

    private RefusalReason? DialForPeer(InboundMessage message)
    {
        TryConnect(message.From);
        message.Dispose();
        return null;
    }

    /// <summary>Starts connecting in the background. Errors are reported by the next call that needs the connection.</summary>
    private void TryConnect(MemberId target)
        => _ = Task.Run(() => ConnectAsync(target, mayAsk: false))
            .ContinueWith(static done => _ = done.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);

    private IOException ErrorOf(MemberId peer, in CloseInfo info) => info.Kind == CloseKind.Transport && info.Code == NoApplicationProtocol
        ? Error(StreamFailure.NotSupported, $"{peer} runs a version of Chirps without byte streams, or had no descriptor or thread to start them.")
        : Error(StreamFailure.Unreachable, $"{peer} cannot be reached ({info.Kind}: {info.Reason}).");

    private StreamPeer PeerOf(MemberId id) => _peers.GetOrAdd(id, static (id, self) => new StreamPeer(id, self), _self);

    /// <summary>Removes the nodes that membership has forgotten, unless they are connected. On the transport's thread, which alone adds connections.</summary>
    private void RemoveForgottenPeers()
    {
        var view = _node.Membership;
        foreach (var entry in _peers.Where(entry => !view.TryGet(entry.Key, out _) && entry.Value.Connections.Length == 0))
        {
            _peers.TryRemove(entry);
        }
    }

    private bool IsPresent(MemberId id) => _node.Membership.TryGet(id, out var member) && member.IsPresent;

    private sealed class Listener(NodeStreams owner, string service, Func<NodeStream, bool> take) : IDisposable
    {
        public void Dispose() => owner._listeners.TryRemove(new(service, take));
    }

    /// <summary>An attempt to connect. Completes with its failure.</summary>
    private sealed class StreamDial() : TaskCompletionSource<CloseInfo>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        /// <summary>Whether the attempt was refused by the peer or this node. Another path to the peer would not help.</summary>
        public bool IsRefused => Task.IsCompleted && Task.Result is { Refusal: not PeerRefusal.None } or { Code: NoApplicationProtocol } or { Kind: CloseKind.EndpointClosed };
    }
}
