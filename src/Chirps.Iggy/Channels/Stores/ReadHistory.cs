using Chirps.Iggy.Client;

namespace Chirps.Channels.Stores;

/// <summary>
/// What one reader has seen of a partition. A store compares it with what it has, to find out whether the offsets have started again. It has no position, and outlasts connections and stores.
/// Thread-safe.
/// </summary>
internal sealed class ReadHistory(string channel, uint partition)
{
    private readonly Lock _gate = new();
    private volatile ReadMark? _newest;
    private volatile ReadMark? _earlier;
    private StoreConnection? _checkedOn;
    private long _checkDueAt;
    private long _end;
    private bool _isMarked; // whether the message before the start position was requested

    public string Channel => channel;

    public uint Partition => partition;

    /// <summary>The newest message that was read.</summary>
    public ReadMark? Newest => _newest;

    /// <summary>The one that was the newest at the last check. A later one may already belong to a partition that was emptied and has grown again.</summary>
    public ReadMark? Earlier => _earlier;

    /// <summary>Messages that were stored until this time, in microseconds, belong to the partition of the last check.</summary>
    public ulong SameUntil { get; set; }

    /// <summary>Used by stores whose times cannot tell where to continue after a loss.</summary>
    public ReadTrail Trail { get; } = new();

    /// <summary>The offset after the newest message, as of the last answer. An empty answer before it is not believed.</summary>
    public ulong End
    {
        get => (ulong)Interlocked.Read(ref _end);
        set => Interlocked.Exchange(ref _end, (long)value);
    }

    /// <summary>The average size of the last messages that were read; 0 before the first.</summary>
    public long MessageBytes { get; private set; }

    /// <summary>When the store last made sure that an empty answer was true, as <see cref="Environment.TickCount64"/>.</summary>
    public long ConfirmedAt { get; set; } = Environment.TickCount64;

    /// <summary>Whether a store has answered a read since the offsets have last started again.</summary>
    public bool HasRead { get; set; }

    /// <summary>Whether <see cref="Mark"/> is still needed.</summary>
    public bool NeedsMark => !_isMarked && _newest is null;

    public bool IsCheckedOn(StoreConnection connection)
    {
        lock (_gate)
        {
            return _checkedOn == connection;
        }
    }

    public bool IsCheckDue(StoreConnection connection)
    {
        lock (_gate)
        {
            return _checkedOn != connection || Environment.TickCount64 >= _checkDueAt;
        }
    }

    /// <summary>Forgets the messages that were read, because the reader starts again from stored progress.</summary>
    public void Begin()
    {
        lock (_gate)
        {
            (_newest, _earlier, _checkedOn, _isMarked) = (null, null, null, false);
            HasRead = false;
            Trail.Clear();
        }
    }

    /// <summary>Makes the next check treat the partition as it does on a new connection.</summary>
    public void Invalidate()
    {
        lock (_gate)
        {
            _checkedOn = null;
        }
    }

    /// <summary>Records the message before a reader's start position, so that a replaced partition is also noticed before anything was read.</summary>
    public void Mark(ReadMark? mark)
    {
        lock (_gate)
        {
            (_newest, _earlier, _isMarked) = (_newest ?? mark, _earlier ?? mark, true);
        }
    }

    /// <summary>Records a check.</summary>
    /// <param name="connection">The connection before the check. After a reconnect in between, the check is repeated.</param>
    /// <param name="newest"><see cref="Newest"/> before the check.</param>
    /// <param name="isRestart">Whether the offsets have started again.</param>
    /// <param name="validMilliseconds">When the next check on this connection is due; <see langword="null"/> if each read is a check.</param>
    public void Checked(StoreConnection connection, ReadMark? newest, bool isRestart, long? validMilliseconds = null)
    {
        lock (_gate)
        {
            if (isRestart || _checkedOn != connection)
            {
                SameUntil = 0;
            }

            _checkedOn = connection;
            _checkDueAt = (Environment.TickCount64 + validMilliseconds) ?? long.MaxValue;
            _earlier = isRestart ? null : newest;
            if (isRestart)
            {
                (_newest, _isMarked, HasRead) = (null, false, false);
            }
        }
    }

    /// <summary>Records messages, at least one, that the reader gets.</summary>
    public void Remember(PolledMessages messages)
    {
        (End, MessageBytes) = (messages.CurrentOffset + 1, (messages.Bytes / messages.Count) + 1);
        var last = ReadMark.OfLast(messages)!;
        lock (_gate)
        {
            // Several positions are read concurrently, so this batch can be older than the last one.
            if (_newest is not { } newest || newest.Offset < last.Offset)
            {
                _newest = last;
            }

            _earlier ??= _newest;
        }
    }
}
