namespace Chirps;

/// <summary>How a message is retried after its handler has thrown. Each pause is twice as long as the previous one.</summary>
public sealed record RetryOptions
{
    private readonly TimeSpan? _duration;

    /// <summary>The pause after the first failure.</summary>
    /// <value>100 milliseconds.</value>
    public TimeSpan FirstPause { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>The maximum pause between two attempts.</summary>
    /// <value>30 seconds.</value>
    public TimeSpan LongestPause { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a message is retried. If the last attempt, at the end of this time, fails too, the message is moved to the dead-letter channel.</summary>
    /// <value>10 minutes, which is longer than most database outages.</value>
    public TimeSpan Duration
    {
        get => _duration ?? TimeSpan.FromMinutes(10);
        init => _duration = value;
    }

    /// <summary>The maximum number of attempts before the message is moved to the dead-letter channel; <see langword="null"/> for no limit.</summary>
    public int? AttemptsMax { get; init; }

    /// <summary>Chooses by the handler's exception: a dead letter now, a retry after a given time, or the usual retry. If it throws, the usual retry follows.</summary>
    public Func<Exception, RetryDecision>? Decide { get; init; }

    /// <summary>The default of <see cref="ConsumeOptions.OutageExtension"/>: none if the application wants to give up sooner than usual.</summary>
    internal TimeSpan OutageExtension => _duration >= new RetryOptions().Duration || (_duration is null && AttemptsMax is null) ? TimeSpan.FromHours(1) : TimeSpan.Zero;
}
