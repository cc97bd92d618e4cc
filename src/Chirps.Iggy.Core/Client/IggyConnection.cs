using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Client;

/// <summary>
/// One connection. Requests from any thread are sent in the order of the calls, several per write. Responses are matched in that
/// order, or by operation and number in dialects that have them. When the connection ends, all outstanding requests fail.
/// </summary>
internal sealed partial class IggyConnection : IThreadPoolWorkItem, IAsyncDisposable
{
    private const int KeepBytesMax = 1024 * 1024;

    private readonly IggyException _lossOnFullHeap = IggyException.Lost(default, written: true, new InsufficientMemoryException());
    private readonly Lock _gate = new();
    private readonly Stream _stream;
    private readonly IggyClientOptions _options;
    private readonly PendingPool _pool;
    private readonly PendingRequests _pending = new();
    private readonly TaskCompletionSource<Exception> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private readonly GuardedTimer _timer;
    private Task _receiving = Task.CompletedTask;
    private WireBuffer _filling = new(); // two buffers: requests are encoded into one while the other is written, so callers never wait for the socket
    private WireBuffer _writing = new();
    private TaskCompletionSource? _room; // completes when the queued bytes have been taken for writing
    private volatile Exception? _failure;

    // _numbers counts all requests, _written those handed to the socket. A request with a number above _written has certainly not reached the server.
    private long _numbers;
    private long _written;

    private long _timerAt = long.MaxValue;
    private long _lastProgress;
    private bool _flushing; // whether a work item is writing or scheduled

    /// <summary>Creates a connection on an open stream. The login follows later.</summary>
    public IggyConnection(Stream stream, IIggyDialect dialect, WireSession session, IggyClientOptions options, PendingPool pool)
    {
        _stream = stream;
        Dialect = dialect;
        Session = session;
        _options = options;
        _pool = pool;
        _lastProgress = options.Time.GetTimestamp();
        _timer = new GuardedTimer(CheckDeadlines, options.Logger, options.Time);
    }

    /// <summary>The dialect of the connection.</summary>
    public IIggyDialect Dialect { get; }

    /// <summary>The session that the requests belong to.</summary>
    public WireSession Session { get; }

    /// <summary>The local address, if it can vanish.</summary>
    public SourceAddress? Source { get; init; }

    /// <summary>Whether the connection has not ended.</summary>
    public bool IsOpen => _failure is null;

    /// <summary>When the server last sent bytes, or accepted a part of a large write.</summary>
    public long LastProgress => Volatile.Read(ref _lastProgress);

    /// <summary>Completes with the reason when the connection has ended.</summary>
    public Task<Exception> Closed => _closed.Task;

    /// <summary>Canceled when the connection has ended.</summary>
    public CancellationToken Stopping => _stop.Token;

    /// <summary>Starts receiving.</summary>
    public void Start() => _receiving = Task.Run(ReceiveAsync);

    /// <summary>The protocol versions that the server reported when it rejected the client's version.</summary>
    public VersionWindow Accepted { get; private set; }

    /// <summary>Whether new requests must wait for <see cref="RoomAsync"/>.</summary>
    public bool IsFull
    {
        get
        {
            lock (_gate)
            {
                return _failure is null && _filling.Length > _options.QueuedBytesMax;
            }
        }
    }

    /// <summary>Waits until the queued bytes have been taken for writing, or the connection has ended.</summary>
    public Task RoomAsync()
    {
        lock (_gate)
        {
            if (_failure is not null || _filling.Length <= _options.QueuedBytesMax)
            {
                return Task.CompletedTask;
            }

            _room ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return _room.Task;
        }
    }

    /// <summary>Sends a request.</summary>
    /// <param name="command">The command.</param>
    /// <param name="body">The payload, encoded before this method returns.</param>
    /// <param name="number">The request number; 0 for the next one of the session.</param>
    /// <param name="deadline">The deadline for the response, in clock ticks.</param>
    /// <param name="cancellationToken">Stops waiting for the response; the request may still take effect.</param>
    /// <returns>The response, which the caller must return. Server errors are responses too.</returns>
    /// <exception cref="IggyException">There was no response.</exception>
    /// <exception cref="ArgumentException">The payload cannot be encoded; nothing was sent.</exception>
    public ValueTask<ResponseLease> CallAsync<TBody>(IggyCommand command, in TBody body, ulong number, long deadline, CancellationToken cancellationToken)
        where TBody : struct, IRequestBody
    {
        PendingRequest pending;
        bool schedule;
        lock (_gate)
        {
            if (_failure is not null)
            {
                throw IggyException.Lost(command, written: false, _failure);
            }

            // Encoding, numbering and queueing happen under one lock: responses are matched in the order in which requests were written.
            var mark = Encode(command, body, number);
            var now = _options.Time.GetTimestamp();
            pending = _pool.Take();
            pending.Begin(command, mark, ++_numbers, now, deadline);
            _pending.Enqueue(pending);
            Arm(now, Math.Min(deadline, SilenceEnd(now)));
            schedule = !_flushing;
            _flushing = true;
        }

        var answer = pending.AsTask(cancellationToken);
        if (schedule)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }

        return answer;
    }

    /// <summary>Sends a request that belongs to the connection itself, regardless of the client's limits.</summary>
    /// <returns>A successful response, which the caller must return.</returns>
    /// <exception cref="IggyException">The server rejected the request or did not respond.</exception>
    public async Task<ResponseLease> RequestAsync<TBody>(IggyCommand command, TBody body, long deadline, CancellationToken cancellationToken)
        where TBody : struct, IRequestBody
        => (await CallAsync(command, body, 0, deadline, cancellationToken).ConfigureAwait(false)).OrThrow(command);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Fail(new ObjectDisposedException(nameof(IggyConnection)));
        await _receiving.ConfigureAwait(false);
    }

    /// <summary>Ends the connection. Only the first reason is kept.</summary>
    public void Fail(Exception reason)
    {
        TaskCompletionSource? room;
        lock (_gate)
        {
            if (_failure is not null)
            {
                return;
            }

            _failure = reason;
            room = _room;
            _timer.Dispose();
            while (_pending.TryDequeue(out var pending))
            {
                pending.Abandon(LossOf(pending, reason));
            }

            // A running writer still uses the buffers and frees them itself.
            if (!_flushing)
            {
                FreeBuffers();
            }
        }

        try
        {
            _stop.Cancel();
            _stream.Dispose();
        }
        finally
        {
            room?.TrySetResult();
            _closed.TrySetResult(reason);
        }
    }

    private IggyException LossOf(PendingRequest pending, Exception reason)
    {
        try
        {
            return IggyException.Lost(pending.Command, pending.Number <= _written, reason);
        }
        catch (OutOfMemoryException)
        {
            return _lossOnFullHeap;
        }
    }

    private RequestMark Encode<TBody>(IggyCommand command, in TBody body, ulong number)
        where TBody : struct, IRequestBody
    {
        var start = _filling.Length;
        var next = Session.RequestNumber;
        try
        {
            var mark = Dialect.Frames.BeginRequest(_filling, command, Session, number);
            body.Write(_filling, Dialect);
            Dialect.Frames.EndRequest(_filling, mark);
            return mark;
        }
        catch
        {
            _filling.CutTo(start);

            // In 0.12, other connections share the counter, and a gap does no harm.
            if (!Dialect.Messages.HasContext)
            {
                Session.RequestNumber = next;
            }

            throw;
        }
    }

    // Requires the lock, or that no other thread uses the buffers.
    private void FreeBuffers()
    {
        _filling.Dispose();
        _writing.Dispose();
    }
}
