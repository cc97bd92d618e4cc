namespace Chirps.Grains.EventStream;

/// <summary>The streams of a partition that had messages recently. A stream that is forgotten looks up its subscribers again, and they tell it their positions. Thread-safe.</summary>
internal sealed class PartitionStreams(EventReader reader)
{
    /// <summary>For all partitions together. Streams that were not used during a whole generation are forgotten.</summary>
    private const int GenerationStreams = 256 * 1024;

    private const long GenerationMilliseconds = 15 * 60_000;

    private readonly Lock _gate = new();
    private Dictionary<StreamId, ActiveStream> _recent = [];
    private Dictionary<StreamId, ActiveStream> _older = [];
    private long _generationEnd;

    public ActiveStream? Find(StreamId id)
    {
        lock (_gate)
        {
            return _recent.GetValueOrDefault(id) ?? _older.GetValueOrDefault(id);
        }
    }

    /// <summary>Finds or adds a stream, and keeps it for another generation.</summary>
    public ActiveStream Use(StreamId id)
    {
        lock (_gate)
        {
            if (_recent.Count >= GenerationStreams / reader.Services.Options.Partitions || Environment.TickCount64 >= _generationEnd)
            {
                NextGeneration();
            }

            if (!_recent.TryGetValue(id, out var stream))
            {
                _recent[id] = stream = _older.Remove(id, out var known) ? known : new ActiveStream(reader, id);
            }

            return stream;
        }
    }

    private void NextGeneration()
    {
        foreach (var (id, stream) in _older.Where(static one => one.Value.IsBusy))
        {
            _recent[id] = stream;
        }

        (_older, _recent, _generationEnd) = (_recent, [], Environment.TickCount64 + GenerationMilliseconds);
    }
}
