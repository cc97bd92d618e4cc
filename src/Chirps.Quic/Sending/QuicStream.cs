using System.Runtime.InteropServices;

namespace Chirps.Quic;

/// <summary>A stream on ngtcp2. Its public members only record work, which the thread that runs the connection does.</summary>
internal sealed class QuicStream : LaneMember, ITransportStream
{
    /// <summary>Priority of incoming streams until their owner sets another.</summary>
    public const int DefaultPriority = 3;

    private const long NoReset = -1;

    /// <summary>The window granted to the peer. Under the connection's gate; a field, because it changes in place.</summary>
    internal ReceiveWindow Window;

    private readonly QuicConnection _connection;
    private long _id = -1;
    private int _priority;
    private int _sendLimit;
    private long _credit; // returned by the owner, and not yet granted to the peer
    private long _resetCode = NoReset;
    private bool _resetTaken;
    private int _dirty; // 1 while the stream is in the connection's dirty list
    private volatile bool _closed;
    private volatile bool _autoCredit = true;

    public QuicStream(QuicConnection connection, int priority, int sendLimit, BlockPool blocks)
    {
        _connection = connection;
        _priority = priority;
        _sendLimit = sendLimit;
        Send = new SendBuffer(blocks);
    }

    public long Id => Volatile.Read(ref _id);

    public ITransportConnection Connection => _connection;

    public object? State { get; set; }

    public int Priority
    {
        get => Volatile.Read(ref _priority);
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(value, LaneScheduler.Levels);
            Volatile.Write(ref _priority, value);
            _connection.MarkDirty(this);
        }
    }

    public int SendLimit
    {
        get => Volatile.Read(ref _sendLimit);
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1);
            Volatile.Write(ref _sendLimit, value);
        }
    }

    public int BufferedBytes => _closed ? 0 : (int)Send.Buffered;

    public bool IsOpen => !_closed && Send.IsOpen && Volatile.Read(ref _resetCode) == NoReset && !_connection.IsEnding;

    public bool AutoCredit
    {
        get => _autoCredit;
        set => _autoCredit = value;
    }

    public ulong? PeerReset { get; private set; }

    /// <summary>The data that waits to be sent or acknowledged.</summary>
    internal SendBuffer Send { get; }

    /// <summary>Link of the connection's dirty list.</summary>
    internal QuicStream? NextDirty { get; set; }

    /// <summary>Whether the peer's credit for the stream is used up; more credit makes the stream ready again.</summary>
    internal bool IsBlocked { get; set; }

    /// <summary>Received bytes for which the peer has not got credit back.</summary>
    internal long Uncredited { get; set; }

    /// <summary>When the oldest unacknowledged bytes were sent, or when the last acknowledgement came if that was later; 0 when all have arrived.</summary>
    internal ulong AwaitsSince { get; set; }

    internal bool IsClosed => _closed;

    /// <summary>Whether a reset was requested.</summary>
    internal bool IsReset => Volatile.Read(ref _resetCode) != NoReset;

    /// <summary>The handle by which the native library refers to this object.</summary>
    internal GCHandle Handle { get; set; }

    public bool TryWrite(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, bool flush = true)
    {
        if (!IsOpen || !Send.TryAppend(head, body, SendLimit))
        {
            return false;
        }

        if (flush)
        {
            _connection.MarkDirty(this);
        }

        return true;
    }

    public void Flush() => _connection.MarkDirty(this);

    public void Complete()
    {
        Send.Complete();
        _connection.MarkDirty(this);
    }

    public void Reset(ulong code)
    {
        if (Interlocked.CompareExchange(ref _resetCode, (long)(code & QuicConnection.CodeMax), NoReset) == NoReset)
        {
            _connection.MarkDirty(this);
        }
    }

    /// <summary>Handles a reset by the peer. Under the connection's gate.</summary>
    internal void ResetByPeer(ulong code)
    {
        PeerReset ??= code;
        Reset(code);
    }

    public void Credit(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        if (bytes > 0 && !_closed)
        {
            Interlocked.Add(ref _credit, bytes);
            _connection.MarkDirty(this);
        }
    }

    /// <summary>Sets the id that the native stream has got.</summary>
    internal void SetId(long id) => Volatile.Write(ref _id, id);

    /// <summary>Prepares the stream to be opened again and to resend everything, after its native stream was lost with rejected early data.</summary>
    internal void Reopen()
    {
        Handle.Free();
        Handle = default;
        SetId(-1);
        IsBlocked = false;
        _resetTaken = false; // the peer has not received a reset either
        Send.Rewind();
        AwaitsSince = 0;
    }

    /// <summary>Returns whether the caller must put the stream into the dirty list.</summary>
    internal bool TryMarkDirty() => Interlocked.Exchange(ref _dirty, 1) == 0;

    internal void ClearDirty() => Interlocked.Exchange(ref _dirty, 0);

    /// <summary>Takes the credit to grant to the peer, never more than was received.</summary>
    internal long TakeCredit()
    {
        var credit = Math.Min(Interlocked.Exchange(ref _credit, 0), Uncredited);
        Uncredited -= credit;
        return credit;
    }

    /// <summary>Takes a requested reset, once.</summary>
    internal bool TryTakeReset(out ulong code)
    {
        code = (ulong)Volatile.Read(ref _resetCode);
        if (_resetTaken || code == unchecked((ulong)NoReset))
        {
            return false;
        }

        _resetTaken = true;
        return true;
    }

    /// <summary>Marks the stream as ended.</summary>
    /// <returns>True the first time.</returns>
    internal bool TryClose()
    {
        if (_closed)
        {
            return false;
        }

        _closed = true;
        return true;
    }
}
