namespace Chirps.Grains.EventStream;

/// <summary>
/// Limits the calls to subscribers that run at a time. So that hung grains, and handlers that await another event, cannot stop all streams, a call counts for a limited time, and each
/// class of grains can always have one. A free place goes to the class that has the fewest. Thread-safe.
/// </summary>
internal sealed class CallLimit(int limit, TimeProvider time)
{
    public static readonly TimeSpan CountedTime = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private readonly Dictionary<IdSpan, Lane> _lanes = [];

    /// <summary>The calls that count, oldest first.</summary>
    private readonly LinkedList<Place> _running = [];
    private int _waiting;
    private bool _isWatching;

    /// <summary>Requests a place. Dispose it after the call, or to stop waiting.</summary>
    public Place Enter(GrainId subscriber)
    {
        // Each client handles one call at a time, so it counts as a class.
        var key = subscriber.IsClient() ? subscriber.Key : subscriber.Type.Value;
        lock (_gate)
        {
            if (!_lanes.TryGetValue(key, out var lane))
            {
                _lanes[key] = lane = new Lane(key);
            }

            var isFree = _running.Count < limit || lane.Running == 0;
            var place = new Place(this, lane, isFree);
            if (isFree)
            {
                Grant(place);
                return place;
            }

            lane.Waiting.AddLast(place.Node);
            _waiting++;
            if (!_isWatching)
            {
                _isWatching = true;
                WatchAsync().Ignore();
            }

            return place;
        }
    }

    private void Grant(Place place)
    {
        _running.AddLast(place.Node);
        place.Lane.Running++;
        place.Begin(time.GetTimestamp());
    }

    private void Leave(Place place)
    {
        lock (_gate)
        {
            if (place.Node.List is not { } list)
            {
                return;
            }

            list.Remove(place.Node);
            _ = list == _running ? place.Lane.Running-- : _waiting--;
            while (_waiting > 0 && _lanes.Values.Where(static lane => lane.Waiting.Count > 0).MinBy(static lane => lane.Running) is { } next && (_running.Count < limit || next.Running == 0))
            {
                var first = next.Waiting.First!.Value;
                next.Waiting.RemoveFirst();
                _waiting--;
                Grant(first);
            }

            if (place.Lane.Running == 0)
            {
                _lanes.Remove(place.Lane.Key);
            }
        }
    }

    private async Task WatchAsync()
    {
        for (var isNeeded = true; isNeeded;)
        {
            await Task.Delay(CountedTime / 20, time).ConfigureAwait(false);
            lock (_gate)
            {
                while (_running.First?.Value is { } oldest && time.GetElapsedTime(oldest.BegunAt) >= CountedTime)
                {
                    Leave(oldest);
                }

                isNeeded = _isWatching = _waiting > 0;
            }
        }
    }

    internal sealed class Lane(IdSpan key)
    {
        public IdSpan Key => key;

        public int Running { get; set; }

        public LinkedList<Place> Waiting { get; } = [];
    }

    internal sealed class Place(CallLimit owner, Lane lane, bool isFree) : IDisposable
    {
        private readonly TaskCompletionSource? _granted = isFree ? null : new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Granted => _granted?.Task ?? Task.CompletedTask;

        public Lane Lane => lane;

        public LinkedListNode<Place> Node => field ??= new(this);

        public long BegunAt { get; private set; }

        public void Begin(long now)
        {
            BegunAt = now;
            _granted?.SetResult();
        }

        public void Dispose() => owner.Leave(this);
    }
}
