namespace Chirps.Channels.Reading;

/// <summary>The pause after a partition has failed. It doubles with each failure to limit the load on the server.</summary>
internal sealed class PartitionPause
{
    public const long LongestMilliseconds = 5000;

    private static readonly TimeSpan _first = TimeSpan.FromMilliseconds(50);

    private TimeSpan _length;
    private long _until;

    /// <summary>Whether the partition can be tried again.</summary>
    public bool IsOver(long now) => _length == TimeSpan.Zero || now >= _until;

    /// <summary>Returns the remaining pause.</summary>
    public TimeSpan Left(long now) => TimeSpan.FromMilliseconds(IsOver(now) ? 0 : _until - now);

    /// <summary>Records a failure.</summary>
    /// <param name="now">The time, in milliseconds.</param>
    /// <param name="longest">The longest pause, in milliseconds.</param>
    /// <returns>The pause before the next attempt.</returns>
    public TimeSpan Begin(long now, long longest = LongestMilliseconds)
    {
        _length = new Backoff(_first, TimeSpan.FromMilliseconds(longest)).Next(_length);
        _until = now + (long)_length.TotalMilliseconds;
        return _length;
    }

    /// <summary>Records a success.</summary>
    /// <returns>Whether the partition had failed before.</returns>
    public bool End()
    {
        var was = _length > TimeSpan.Zero;
        _length = TimeSpan.Zero;
        return was;
    }
}
