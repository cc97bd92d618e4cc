using Orleans.Streams;

namespace Chirps.Grains.MeshStream;

/// <summary>The position of one subscription in a stream.</summary>
internal sealed class StreamCursor(StreamRing ring) : IQueueCacheCursor
{
    // After a call shorter than _quick the next one carries more events, after one longer than _slow fewer. Only the end of a call shows progress.
    private static readonly TimeSpan _quick = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _slow = TimeSpan.FromSeconds(1);

    private readonly Guid _id = Guid.NewGuid();
    private MeshStreamBatch? _batch;
    private MeshStreamCall? _call;
    private int _most = 1; // events that the next call may carry
    private int _aloneUntil; // events before this index are sent one at a time: one of them failed in another process, and it is not known which
    private bool _isGivenUp; // the events of the current call
    private long _missed;

    /// <summary>When it has last handled an event, or has got work after it had none. A timestamp of <see cref="MeshStreamRules.Clock"/>.</summary>
    public long ProgressAt { get; set; } = ring.Rules.Clock.GetTimestamp();

    /// <summary>Whether the subscriber is known to be a client outside of the silos.</summary>
    public bool IsClient { get; set; }

    /// <summary>The number of missed events of which the subscriber was not told yet.</summary>
    public long Missed => Interlocked.Read(ref _missed);

    /// <summary>The batch that is being delivered, or the next one.</summary>
    public long Next { get; set; }

    public bool IsDelivering { get; set; }

    /// <summary>The number of events of that batch that are known to be handled.</summary>
    public int Handled => _call?.Current ?? 0;

    /// <summary>Whether the cursor may belong to a new subscription, and was not read yet.</summary>
    public bool IsExpected { get; set; }

    /// <summary>Whether another agent delivers the stream now.</summary>
    public bool IsEnded { get; set; }

    public void AddMissed(long events) => Interlocked.Add(ref _missed, events);

    public bool MoveNext()
    {
        var next = FinishCall();
        if (_batch is null || IsEnded || next == _batch.Events.Length)
        {
            (_batch, next, _aloneUntil) = (ring.Take(this), 0, 0);
        }

        if (_batch is not { } batch)
        {
            return false;
        }

        var end = next < _aloneUntil ? next + 1 : Math.Min(next + _most, batch.Events.Length);
        _call = new MeshStreamCall(batch, next, end, _id, ring.Rules) { Cursor = this };
        return true;
    }

    public IBatchContainer GetCurrent(out Exception exception)
    {
        exception = null!;
        return _call!;
    }

    public void Refresh(StreamSequenceToken token)
    {
        // The cursor checks for events itself.
    }

    /// <summary>Skips the event that was given up for this subscription.</summary>
    public void RecordDeliveryFailure()
    {
        _isGivenUp = true;
        _call?.Isolate();
    }

    public void Dispose() => ring.Close(this);

    /// <summary>Completes the last call: its events were delivered or given up.</summary>
    /// <returns>The next event of the batch.</returns>
    private int FinishCall()
    {
        if (_call is not { } call)
        {
            return 0;
        }

        if (!_isGivenUp)
        {
            ProgressAt = ring.Rules.Clock.GetTimestamp();
        }

        (_call, _isGivenUp) = (null, false);
        var carried = call.End - call.First;
        if (call.Attempts > 1)
        {
            _aloneUntil = call.IsRemote ? Math.Max(_aloneUntil, call.EndWanted) : 0;
        }
        else if (call.Age < _quick)
        {
            // A quick call with one event says little about one with hundreds.
            _most = Math.Max(_most, carried * 2);
        }
        else if (call.Age > _slow)
        {
            _most = Math.Max((int)(carried * (_slow / call.Age) / 2), 1);
        }

        return call.End;
    }
}
