namespace Chirps.Quic.Tcp;

/// <summary>A stream over TCP. Any thread writes into its buffer; everything else happens on the endpoint's thread.</summary>
internal sealed class TcpStream : LaneMember, ITransportStream
{
    /// <summary>Priority of incoming streams until their owner sets another.</summary>
    public const int DefaultPriority = 3;

    private const long NoReset = -1;

    /// <summary>The window granted to the peer. A field, because it changes in place.</summary>
    internal ReceiveWindow Window;

    private readonly TcpConnection _connection;
    private long _id = -1;
    private int _priority;
    private int _sendLimit;
    private long _credit; // returned by the owner, and not yet granted to the peer
    private long _resetCode = NoReset;
    private int _dirty; // 1 while the stream is in the connection's list of changed ones
    private volatile bool _closed;
    private volatile bool _autoCredit = true;

    public TcpStream(TcpConnection connection, int priority, int sendLimit, BlockPool blocks)
    {
        CheckPriority(priority);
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
            CheckPriority(value);
            Volatile.Write(ref _priority, value);
            MarkDirty();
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

    public ulong? PeerReset { get; internal set; }

    /// <summary>The data that waits to be sent.</summary>
    internal SendBuffer Send { get; }

    internal bool IsClosed => _closed;

    /// <summary>The offset up to which the peer accepts bytes.</summary>
    internal long SendMax { get; set; }

    /// <summary>Whether the stream waits for credit, or for the peer to allow another stream.</summary>
    internal bool IsBlocked { get; set; }

    /// <summary>The number of received bytes.</summary>
    internal long Received { get; set; }

    /// <summary>Received bytes for which the peer has got credit back.</summary>
    internal long Credited { get; set; }

    /// <summary>The offset up to which the peer may send.</summary>
    internal long Granted { get; set; }

    /// <summary>Whether the peer has completed its direction.</summary>
    internal bool EndReceived { get; set; }

    public bool TryWrite(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, bool flush = true)
    {
        if (!IsOpen || !Send.TryAppend(head, body, SendLimit))
        {
            return false;
        }

        if (flush)
        {
            MarkDirty();
        }

        return true;
    }

    public void Flush() => MarkDirty();

    public void Complete()
    {
        Send.Complete();
        MarkDirty();
    }

    public void Reset(ulong code)
    {
        if (Interlocked.CompareExchange(ref _resetCode, (long)(code & QuicConnection.CodeMax), NoReset) == NoReset)
        {
            MarkDirty();
        }
    }

    public void Credit(int bytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        if (bytes > 0 && !_closed)
        {
            Interlocked.Add(ref _credit, bytes);
            MarkDirty();
        }
    }

    internal void SetId(long id) => Volatile.Write(ref _id, id);

    /// <summary>Call this before the stream's state is read: a later change then puts the stream into the list again.</summary>
    internal void ClearDirty() => Interlocked.Exchange(ref _dirty, 0);

    internal long TakeCredit() => Interlocked.Exchange(ref _credit, 0);

    internal bool TryGetReset(out ulong code)
    {
        var value = Volatile.Read(ref _resetCode);
        code = (ulong)value;
        return value != NoReset;
    }

    /// <returns>True the first time.</returns>
    internal bool TryClose()
    {
        var wasOpen = !_closed;
        _closed = true;
        return wasOpen;
    }

    private void MarkDirty()
    {
        if (Interlocked.Exchange(ref _dirty, 1) == 0)
        {
            _connection.MarkDirty(this);
        }
    }

    private static void CheckPriority(int priority)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(priority);
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(priority, LaneScheduler.Levels);
    }
}
