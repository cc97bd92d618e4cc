namespace Chirps.Grains.EventStream;

/// <summary>What a pump does about the <see cref="HeadMessage"/>.</summary>
internal enum PumpState
{
    Passed,

    /// <summary>It pauses before a retry, rewinds, or waits for its subscriber, which can take minutes.</summary>
    Waiting,
    Working,
}

/// <summary>The message of a stream at which the group stands, until all pumps have passed it. Guarded by the lock of its stream.</summary>
internal sealed class HeadMessage(StreamMessage message, EventReader reader, CancellationToken token)
{
    private readonly TaskCompletionSource _settled = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TaskCompletionSource? _passed;
    private int _open;
    private int _working;

    /// <summary>The group and the pumps that have the events of the message.</summary>
    private int _holders = 1;
    private int _heldBytes;
    private bool _keepsEvents;

    /// <summary>It can be without its events once the group has deferred it, so that any number of streams can wait.</summary>
    public StreamMessage Message { get; private set; } = message;

    /// <summary>Canceled before another silo can take the partition over.</summary>
    public CancellationToken Token => token;

    /// <summary>Whether pumps continue without the group.</summary>
    public bool IsStalled { get; set; }

    /// <summary>Whether a pump was canceled before it had passed the message.</summary>
    public bool IsInterrupted { get; set; }

    public bool IsOpen => _open > 0;

    /// <summary>Completes when no pump is <see cref="PumpState.Working"/>.</summary>
    public Task Settled => _settled.Task;

    /// <summary>Completes when it is no longer open.</summary>
    public Task Passed => IsOpen ? (_passed ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task : Task.CompletedTask;

    public PumpWork Lend(ulong offset)
    {
        Interlocked.Add(ref _holders, Message.HasEvents ? 1 : 0);
        return new PumpWork(this, Message, offset);
    }

    /// <summary>Counts the events against the memory of the partition, until the pumps that have them are done. If that is short, later pumps read them again.</summary>
    public void Defer()
    {
        _heldBytes = Message.Source!.Bytes;
        _keepsEvents = reader.Hold(_heldBytes) && IsOpen;
        if (!_keepsEvents)
        {
            DropEvents();
        }
    }

    /// <summary>Reports that one holder is done. It needs no lock.</summary>
    public void Release()
    {
        if (Interlocked.Decrement(ref _holders) == 0)
        {
            reader.Hold(-_heldBytes);
        }
    }

    /// <summary>Counts the change of one pump.</summary>
    public void Count(PumpState before, PumpState after)
    {
        _open += Convert.ToInt32(after != PumpState.Passed) - Convert.ToInt32(before != PumpState.Passed);
        _working += Convert.ToInt32(after == PumpState.Working) - Convert.ToInt32(before == PumpState.Working);
        if (_working == 0)
        {
            _settled.TrySetResult();
        }

        if (_open == 0)
        {
            _passed?.TrySetResult();
        }

        if (_open == 0 && _keepsEvents)
        {
            DropEvents();
        }
    }

    private void DropEvents()
    {
        (_keepsEvents, Message) = (false, Message.WithoutEvents());
        Release();
    }
}

/// <summary>The next step of a pump: the head with its message, and the offset at which the pump continues. Dispose it before a pause.</summary>
internal readonly record struct PumpWork(HeadMessage Head, StreamMessage Message, ulong Offset) : IDisposable
{
    public void Dispose()
    {
        if (Message.HasEvents)
        {
            Head.Release();
        }
    }
}
