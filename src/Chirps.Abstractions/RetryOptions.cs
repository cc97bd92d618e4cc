namespace Chirps;

/// <summary>How a message is retried after its handler has thrown. Each pause is twice as long as the previous one.</summary>
public sealed record RetryOptions
{
    /// <summary>The pause after the first failure.</summary>
    /// <value>100 milliseconds.</value>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum pause between two attempts.</summary>
    /// <value>30 seconds.</value>
    public TimeSpan LongestPause { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a message is retried. If the last attempt, at the end of this time, fails too, the message is moved to the dead-letter channel.</summary>
    /// <value>10 minutes, which is longer than most database outages.</value>
    public TimeSpan Duration { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>The maximum number of attempts before the message is moved to the dead-letter channel; <see langword="null"/> for no limit.</summary>
    public int? AttemptsMax { get; init; }
}
