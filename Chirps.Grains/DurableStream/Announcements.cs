using Orleans.Streams;

namespace Chirps.Grains.DurableStream;

/// <summary>
/// Tells the pulling agent of one queue which streams have something to deliver, or may have subscribers that it must look up. An announcement has no messages. Its token is where a
/// subscriber without a position begins. Thread-safe.
/// </summary>
internal sealed class Announcements(DurableStreamOptions options)
{
    private readonly Lock _gate = new(); // taken after the lock of the cache
    private readonly Dictionary<StreamId, ulong[]> _ends = []; // at the last check
    private readonly Dictionary<StreamId, DurableToken> _waiting = [];

    /// <summary>Where streams start that had no reader yet. Orleans may need several attempts until it knows their subscriptions.</summary>
    private readonly Dictionary<StreamId, DurableToken> _begin = [];
    private TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _hasEnded;

    /// <summary>Completes when there are announcements, or when there will be none.</summary>
    public Task Ready
    {
        get
        {
            lock (_gate)
            {
                return _ready.Task;
            }
        }
    }

    public bool Knows(StreamId stream)
    {
        lock (_gate)
        {
            return _ends.ContainsKey(stream);
        }
    }

    /// <summary>Returns the end of a channel at the last check.</summary>
    public DurableToken EndOf(StreamId stream)
    {
        lock (_gate)
        {
            return DurableToken.Behind(_ends.GetValueOrDefault(stream, []), options.SiloReader);
        }
    }

    /// <summary>Announces a channel that was found. Earlier subscriptions without a token start where the node's former ones ended, or otherwise at <paramref name="begin"/>.</summary>
    public void Found(StreamId stream, ulong[] begin, ulong[] end)
    {
        lock (_gate)
        {
            (_ends[stream], _begin[stream]) = (end, DurableToken.Resume(options.SiloReader, begin));
            Add(stream);
        }
    }

    /// <summary>Records the new end of a channel. The announcement holds the previous end: a subscription without a token that is made because of it, or in the meantime, starts there.</summary>
    public void Moved(StreamId stream, ulong[] end)
    {
        lock (_gate)
        {
            Add(stream);
            _ends[stream] = end;
        }
    }

    /// <summary>Records that a channel has a reader.</summary>
    public void Begun(StreamId stream)
    {
        lock (_gate)
        {
            _ = _begin.Remove(stream);
        }
    }

    public void Deleted(StreamId stream)
    {
        lock (_gate)
        {
            _ = _ends.Remove(stream);
            _ = _begin.Remove(stream);
        }
    }

    public void Add(StreamId stream)
    {
        lock (_gate)
        {
            if (!_waiting.ContainsKey(stream))
            {
                _waiting[stream] = _begin.GetValueOrDefault(stream) ?? EndOf(stream);
                _ready.TrySetResult();
            }
        }
    }

    /// <summary>Completes <see cref="Ready"/> without an announcement.</summary>
    public void Wake()
    {
        lock (_gate)
        {
            _ready.TrySetResult();
        }
    }

    public void AddAllExcept(IEnumerable<StreamId> streams)
    {
        lock (_gate)
        {
            foreach (var stream in _ends.Keys.Except(streams))
            {
                Add(stream);
            }
        }
    }

    /// <summary>Returns the announcements since the last call.</summary>
    public IBatchContainer[] Take()
    {
        lock (_gate)
        {
            IBatchContainer[] taken = [.. _waiting.Select(static announcement => DurableBatch.News(announcement.Key, announcement.Value))];
            _waiting.Clear();
            if (_ready.Task.IsCompleted && !_hasEnded)
            {
                _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            return taken;
        }
    }

    /// <summary>Completes <see cref="Ready"/> for good.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            _ready.TrySetResult();
        }
    }
}
