using System.ComponentModel;
using System.Runtime.InteropServices;

namespace Chirps.Engine.Interest;

/// <summary>The topics and patterns that this node wants, and their latest changes, which the <see cref="InterestFeed"/> of each connection reads. Not thread-safe.</summary>
/// <param name="limits">The limits.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class InterestLog(InterestLimits limits)
{
    private readonly Dictionary<InterestKey, int> _subscriptions = [];
    private readonly ShapeCounts _shapes = new();

    // The last one has led to Version.
    private readonly List<InterestChange> _changes = [];

    /// <summary>Increases with each change that peers must learn.</summary>
    public ulong Version { get; private set; } = 1;

    /// <summary>The number of different topics and patterns.</summary>
    public int Count => _subscriptions.Count;

    /// <summary>Whether a limit is exceeded, so that <see cref="InterestKey.All"/> is announced in place of the keys.</summary>
    public bool IsOverLimit { get; private set; }

    /// <summary>The keys of a snapshot.</summary>
    internal IEnumerable<InterestKey> Keys => IsOverLimit ? [InterestKey.All] : _subscriptions.Keys;

    /// <summary>Counts a subscription. A peer knows of it once it has acknowledged the current <see cref="Version"/>.</summary>
    public void Add(InterestKey key)
    {
        var count = _subscriptions.GetValueOrDefault(key);
        _subscriptions[key] = count + 1;
        if (count == 0)
        {
            _shapes.Add(key.Shape);
            Record(new InterestChange(key, IsRemoved: false));
        }
    }

    /// <summary>Removes a subscription that was counted.</summary>
    public void Remove(InterestKey key)
    {
        _subscriptions[key]--;
        if (_subscriptions[key] == 0)
        {
            _subscriptions.Remove(key);
            _shapes.Remove(key.Shape);
            Record(new InterestChange(key, IsRemoved: true));
        }
    }

    /// <summary>Returns the changes after a version, if all of them are still known.</summary>
    internal bool TryGetChanges(ulong after, out ReadOnlySpan<InterestChange> changes)
    {
        var isKnown = after > 0 && Version - after <= (ulong)_changes.Count;
        changes = isKnown ? CollectionsMarshal.AsSpan(_changes)[^(int)(Version - after)..] : default;
        return isKnown;
    }

    private void Record(InterestChange change)
    {
        // It ends at three quarters of the limits, because each switch costs a snapshot for every peer.
        var quarters = IsOverLimit ? 3L : 4L;
        var isOverLimit = 4L * Count > quarters * limits.Keys || 4L * _shapes.Shapes.Length > quarters * limits.Shapes;
        if (isOverLimit != IsOverLimit)
        {
            IsOverLimit = isOverLimit;
            _changes.Clear();
            Version++;
        }
        else if (!isOverLimit)
        {
            if (_changes.Count == 2 * limits.Changes)
            {
                _changes.RemoveRange(0, limits.Changes);
            }

            _changes.Add(change);
            Version++;
        }
    }
}
