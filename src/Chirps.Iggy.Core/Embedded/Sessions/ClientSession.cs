using System.Net;
using System.Net.Sockets;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>A client connection: reads requests, executes them, and responds in their order.</summary>
/// <remarks>
/// One task reads, another writes. Consecutive sends run concurrently, so that they share a sync; any other request waits for
/// those before it. Polls that wait for messages are the exception: they are answered as soon as there are any, regardless of
/// other requests. Memory is limited: small buffers, a number of responses, and for messages a share of the server's budget until
/// the response is written. A client that does not receive its responses is disconnected.
/// </remarks>
internal sealed partial class ClientSession : IDisposable
{
    /// <summary>Maximum body size before the login, and size of the buffer that a session keeps.</summary>
    public const int SmallBytes = 64 * 1024;

    private readonly Stream _stream;
    private readonly ServerContext _server;
    private readonly CancellationTokenSource _reading;
    private readonly CancellationTokenSource _abort;
    private byte[] _buffer = FramePool.Rent(SmallBytes);
    private int _start; // received and not yet consumed bytes are in _buffer from _start to _end
    private int _end;
    private long _loggedOutAt; // when the login timeout started: with the connection, or with a logout
    private long? _frameBegunAt; // when the first bytes of the current request arrived; null between requests
    private long _heardAt;
    private volatile bool _isInactive;
    private int _refused;

    public ClientSession(uint id, Stream stream, IPEndPoint remote, IPEndPoint local, ServerContext server, CancellationToken stopping, CancellationToken abort)
    {
        Id = id;
        Remote = remote;
        Local = local;
        _stream = stream;
        _server = server;
        _abort = CancellationTokenSource.CreateLinkedTokenSource(abort);
        _reading = CancellationTokenSource.CreateLinkedTokenSource(stopping, _abort.Token);
        _loggedOutAt = _heardAt = server.Time.GetTimestamp();
    }

    /// <summary>The client id, starting at 1.</summary>
    public uint Id { get; }

    public IPEndPoint Remote { get; }

    public IPEndPoint Local { get; }

    /// <summary>The dialect of the client. It is detected from the first bytes; the version of VSR is known after the login.</summary>
    public IIggyDialect Dialect { get; private set; } = ClassicDialect.Instance;

    public bool IsLoggedIn { get; private set; }

    /// <summary>The id of the logged-in user.</summary>
    public uint User { get; private set; }

    /// <summary>The mesh node named in the client's certificate; <see langword="null"/> without client certificates.</summary>
    public string? Node { get; set; }

    /// <summary>
    /// Whether this is the first denied access to data of another node. Returns <see langword="true"/> only once, so that it is
    /// logged once for each connection.
    /// </summary>
    public bool IsFirstRefusal => Interlocked.Exchange(ref _refused, 1) == 0;

    /// <summary>Whether the client can read the position of its messages in the response to a send.</summary>
    public bool WantsPlaces { get; private set; }

    /// <summary>Whether the client can read a separate position for each message.</summary>
    public bool WantsEachPlace { get; private set; }

    /// <summary>Time since the last request.</summary>
    public TimeSpan Silence => _server.Time.GetElapsedTime(Interlocked.Read(ref _heardAt));

    /// <summary>Whether other group members own its partitions until its next request.</summary>
    public bool IsInactive { get => _isInactive; set => _isInactive = value; }

    /// <summary>Whether no other request of this client is known to be pending. In that case, the session's thread may write to the log itself.</summary>
    public bool IsAlone { get; private set; }

    /// <summary>Canceled when the connection is closed.</summary>
    public CancellationToken Aborted => _abort.Token;

    /// <summary>Closes the connection immediately. Thread-safe.</summary>
    public void CutOff()
    {
        try
        {
            _abort.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // The session has just ended.
        }
    }

    public void UseDialect(IIggyDialect dialect) => Dialect = dialect;

    public void LogIn(uint user, bool wantsPlaces, bool wantsEachPlace)
    {
        User = user;
        IsLoggedIn = true;
        WantsPlaces = wantsPlaces;
        WantsEachPlace = wantsEachPlace;
        _failedLogins = 0;
    }

    public void LogOut()
    {
        IsLoggedIn = false;
        _loggedOutAt = _server.Time.GetTimestamp();
    }

    /// <summary>Runs until the client disconnects, violates the protocol or is too slow, or the server stops.</summary>
    public async Task RunAsync()
    {
        var writing = WriteAnswersAsync();
        try
        {
            if (!await ReadAsync(DialectDetection.BytesNeeded).ConfigureAwait(false))
            {
                return;
            }

            Dialect = DialectDetection.OfClient(_buffer.AsSpan(_start, _end - _start));
            while (!_reading.IsCancellationRequested && await HandleRequestAsync().ConfigureAwait(false))
            {
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // The client left or was too slow, or the server stops. A response is not possible.
        }
        finally
        {
            await EndWaitsAsync().ConfigureAwait(false);
            _answers.Writer.Complete();
            await writing.ConfigureAwait(false);
        }
    }

    public void Dispose()
    {
        _reading.Dispose();
        _abort.Dispose();
        _out.Dispose();
        FramePool.Return(_buffer);
        _buffer = [];
    }

    /// <summary>Reads one request, and starts or completes its execution.</summary>
    /// <returns>Whether the connection continues.</returns>
    private async Task<bool> HandleRequestAsync()
    {
        FrameState state;
        RequestHead head;
        _frameBegunAt = null;
        while ((state = Dialect.Frames.TryReadRequest(_buffer.AsSpan(_start, _end - _start), IsLoggedIn ? _server.Options.RequestBytesMax : SmallBytes, out head)) == FrameState.Incomplete)
        {
            if (!await ReadAsync(_end - _start + 1).ConfigureAwait(false))
            {
                return false;
            }
        }

        if (state == FrameState.Malformed)
        {
            return false;
        }

        // Memory is reserved before the body is received, and for a poll before its messages are read. So the large requests and responses of all
        // clients together stay below MemoryBytesMax.
        var frameBytes = head.HeaderLength + head.BodyLength;
        var held = head.Command == IggyCommand.PollMessages ? _server.Options.PollBytesMax : 0L;
        held += head.Command == IggyCommand.SendMessages || frameBytes > SmallBytes ? frameBytes : 0;
        var answer = new Answer(head, held > 0 ? await _server.Budget.TakeAsync(held).ConfigureAwait(false) : default);
        var isQueued = false;
        try
        {
            if (!await ReadAsync(frameBytes).ConfigureAwait(false))
            {
                return false;
            }

            Interlocked.Exchange(ref _heardAt, _server.Time.GetTimestamp());
            _server.Silent.Heard(this);
            // No further bytes were received, and only waiting polls are outstanding.
            IsAlone = _end - _start == frameBytes && Volatile.Read(ref _unwritten) == _waits.Count;
            isQueued = await StartAsync(answer, _buffer.AsMemory(_start + head.HeaderLength, head.BodyLength)).ConfigureAwait(false);
            _start += frameBytes;
            Shrink();
            return isQueued && !answer.IsLast;
        }
        finally
        {
            if (!isQueued)
            {
                answer.Dispose();
            }
        }
    }

    /// <summary>Reads until a number of unconsumed bytes is available.</summary>
    /// <returns><see langword="false"/> if the client finished sending before that.</returns>
    private async ValueTask<bool> ReadAsync(int count)
    {
        MakeRoom(count);
        while (_end - _start < count)
        {
            _reading.CancelAfter(TimeLeft());
            var read = await _stream.ReadAsync(_buffer.AsMemory(_end), _reading.Token).ConfigureAwait(false);
            if (read == 0)
            {
                return false;
            }

            _end += read;
        }

        return true;
    }

    /// <summary>Returns the time left to log in, or to finish the current request. Between requests, a logged-in client may be silent indefinitely.</summary>
    private TimeSpan TimeLeft()
    {
        if (IsLoggedIn && _end == _start)
        {
            return Timeout.InfiniteTimeSpan;
        }

        _frameBegunAt ??= _server.Time.GetTimestamp();
        var left = IsLoggedIn
            ? _server.Options.TransferTimeout - _server.Time.GetElapsedTime(_frameBegunAt.Value)
            : _server.Options.LoginTimeout - _server.Time.GetElapsedTime(_loggedOutAt);
        return left > TimeSpan.Zero ? left : TimeSpan.Zero;
    }

    private void MakeRoom(int count)
    {
        if (_buffer.Length - _start >= count && _end < _buffer.Length)
        {
            return;
        }

        var larger = count > _buffer.Length ? FramePool.Rent(count) : _buffer;
        _buffer.AsSpan(_start, _end - _start).CopyTo(larger);
        if (larger != _buffer)
        {
            FramePool.Return(_buffer);
            _buffer = larger;
        }

        (_start, _end) = (0, _end - _start);
    }

    /// <summary>Replaces a large buffer that is no longer needed.</summary>
    private void Shrink()
    {
        if (_start == _end)
        {
            (_start, _end) = (0, 0);
        }

        if (_buffer.Length > 2 * SmallBytes && _end - _start <= SmallBytes)
        {
            var smaller = FramePool.Rent(SmallBytes);
            _buffer.AsSpan(_start, _end - _start).CopyTo(smaller);
            FramePool.Return(_buffer);
            _buffer = smaller;
            (_start, _end) = (0, _end - _start);
        }
    }
}
