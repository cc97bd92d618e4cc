using System.ComponentModel;

namespace Chirps.Engine.Interest;

/// <summary>Counts patterns by their shape, and ignores plain topics. Not thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ShapeCounts
{
    private readonly Dictionary<PatternShape, int> _counts = [];
    private PatternShape[] _shapes = [];

    /// <summary>The shapes in use. A change replaces the array, so other threads may read this during one.</summary>
    public ReadOnlySpan<PatternShape> Shapes => _shapes;

    /// <summary>Counts a pattern.</summary>
    public void Add(PatternShape shape)
    {
        if (!shape.IsPattern)
        {
            return;
        }

        var count = _counts.GetValueOrDefault(shape);
        _counts[shape] = count + 1;
        if (count == 0)
        {
            _shapes = [.. _shapes, shape];
        }
    }

    /// <summary>Removes a pattern that was counted.</summary>
    public void Remove(PatternShape shape)
    {
        if (!shape.IsPattern)
        {
            return;
        }

        _counts[shape]--;
        if (_counts[shape] == 0)
        {
            _counts.Remove(shape);
            _shapes = Array.FindAll(_shapes, other => other != shape);
        }
    }
}
