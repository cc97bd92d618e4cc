namespace Chirps;

/// <summary>What happens to a message whose handler has thrown; see <see cref="RetryOptions.Decide"/>.</summary>
public readonly record struct RetryDecision
{
    /// <summary>Retries after the usual pause.</summary>
    public static RetryDecision Default => default;

    /// <summary>Moves the message to the dead-letter channel now, because another attempt would fail too.</summary>
    public static RetryDecision DeadLetter => new() { IsDeadLetter = true };

    /// <summary>Whether the message is not retried.</summary>
    public bool IsDeadLetter { get; private init; }

    /// <summary>The pause before the next attempt; <see langword="null"/> for the usual one.</summary>
    public TimeSpan? Pause { get; private init; }

    /// <summary>Retries after a pause, unless <see cref="RetryOptions.Duration"/> or <see cref="RetryOptions.AttemptsMax"/> is already reached.</summary>
    /// <param name="pause">The pause. A negative one counts as zero, and the longest is 24 days.</param>
    public static RetryDecision After(TimeSpan pause) => new() { Pause = TimeSpan.FromTicks(Math.Clamp(pause.Ticks, 0, 24 * TimeSpan.TicksPerDay)) };
}
