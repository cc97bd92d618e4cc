namespace Chirps.Engine.Membership;

/// <summary>The smoothed round-trip time to one member (RFC 6298, section 2).</summary>
/// <param name="Smoothed">The smoothed round-trip time; zero before the first sample.</param>
/// <param name="Deviation">The variation of the samples.</param>
internal readonly record struct RttEstimate(TimeSpan Smoothed, TimeSpan Deviation)
{
    /// <summary>Whether there is a sample.</summary>
    public bool IsKnown => Smoothed > TimeSpan.Zero;

    /// <summary>The time within which an answer usually arrives: the smoothed round-trip time and four deviations.</summary>
    public TimeSpan Bound => Smoothed + (Deviation * 4);

    /// <summary>Returns the estimate after another sample: the time from a ping to its own ack.</summary>
    public RttEstimate With(TimeSpan sample)
    {
        if (sample <= TimeSpan.Zero)
        {
            sample = TimeSpan.FromTicks(1);
        }

        return IsKnown
            ? new RttEstimate((Smoothed * 0.875) + (sample * 0.125), (Deviation * 0.75) + ((Smoothed - sample).Duration() * 0.25))
            : new RttEstimate(sample, sample / 2);
    }

    /// <summary>Returns how long to wait for an answer: the bound within limits, or the longest wait before the first sample.</summary>
    public TimeSpan Timeout(TimeSpan min, TimeSpan max)
    {
        if (!IsKnown || Bound > max)
        {
            return max;
        }

        return Bound < min ? min : Bound;
    }
}
