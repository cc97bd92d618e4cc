namespace Chirps.Channels.Groups;

/// <content>The part of a partition in an <see cref="Outage"/>.</content>
internal sealed partial class PartitionWork
{
    /// <summary>While set, reading continues although many keys fail, so that there are untried ones.</summary>
    public bool IsProbing { get; set; }

    /// <summary>Returns the number of keys that still fail, and have last done so after a time.</summary>
    public int KeysFailedAfter(long time) => _keys.Values.Count(key => key.FailedAt > time);

    /// <summary>Does not count a time against the failing keys, up to a total for each.</summary>
    public void ExtendRetries(long now, long time, long totalMax)
    {
        foreach (var key in _keys.Values.Where(static key => key.FailingSince is not null))
        {
            var extension = Math.Min(Math.Min(time, now - key.FailingSince!.Value), totalMax - key.Extended);
            (key.FailingSince, key.Extended) = (key.FailingSince + extension, key.Extended + extension);
        }
    }

    /// <summary>Returns the message of a key that has not failed. It is the newest one, which is the least likely to belong to a run of bad messages.</summary>
    public WorkItem? TryStartUntried()
    {
        if (_awaited is not null || _ready.Where(static item => item.Key.FailingSince is null).MaxBy(static item => item.Message.Offset) is not { } newest)
        {
            return null;
        }

        for (var left = _ready.Count; left > 0; left--)
        {
            var item = _ready.Dequeue();
            if (item != newest)
            {
                _ready.Enqueue(item);
            }
        }

        return Started(newest);
    }
}
