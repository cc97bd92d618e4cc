namespace Chirps.Channels.Retries;

/// <summary>When a message is retried after its handler has failed. Each pause is about twice as long as the previous one.</summary>
/// <param name="FirstPause">The pause after the first failure.</param>
/// <param name="LongestPause">The maximum pause.</param>
/// <param name="Duration">How long a message is retried. The attempt at the end of this time is the last one.</param>
/// <param name="AttemptsMax">The maximum number of attempts; <see langword="null"/> for no limit.</param>
internal readonly record struct RetryRule(TimeSpan FirstPause, TimeSpan LongestPause, TimeSpan Duration, int? AttemptsMax = null)
{
    /// <summary>If this many keys of a reader fail, the cause is probably not in their messages.</summary>
    public const int OutageKeys = 10;

    /// <summary>A message gets this many attempts, even if <see cref="Duration"/> is over.</summary>
    public int AttemptsMin { get; init; }

    /// <summary>How much of the time of a key does not count if it fails in an outage.</summary>
    public TimeSpan OutageExtension { get; init; }

    /// <summary>Returns what the application wants after an exception. Does not throw, and runs the application's code, so no lock may be held.</summary>
    public Func<Exception, RetryChoice> Choose { get; init; } = static _ => default;

    /// <summary>Counts an attempt. Without a limit and with short pauses, the number would overflow within weeks.</summary>
    public static int Next(int attempts) => attempts == int.MaxValue ? attempts : attempts + 1;

    public static bool IsOutage(int failingKeys) => failingKeys >= OutageKeys;

    /// <summary>Calls <see cref="Choose"/>, unless another attempt cannot help.</summary>
    public RetryChoice ChoiceFor(Exception failure) => failure switch
    {
        CrashedHandlerException or UnreadableMessageException { HasUnknownType: false } => new RetryChoice(IsFinal: true),
        UnreadableMessageException => Choose(failure.InnerException!),
        _ => Choose(failure),
    };

    /// <summary>Decides what happens to a stored message after a failure. In an outage, all the time of the key so far is excused, because slow failures take long to reach enough keys.</summary>
    public Verdict Judge(Failure failure)
    {
        var extended = IsOutage(failure.FailingKeys) ? TimeSpan.FromTicks(Math.Min(failure.Elapsed.Ticks, OutageExtension.Ticks)) : failure.Extended;
        var pause = PauseAfter(failure.Attempts, failure.Elapsed - extended, failure.Chance, failure.Choice);
        return (pause is null ? Verdict.Last(failure.IsStopping) : new Verdict(VerdictKind.Retry, pause.Value)) with { Extended = extended };
    }

    /// <summary>Returns the pause after a failed attempt.</summary>
    /// <param name="attempts">The number of failed attempts, including this one.</param>
    /// <param name="sinceFirst">The time since the first failure.</param>
    /// <param name="chance">A random number below 1. It changes the pause by up to a quarter, so that messages that failed together are not all retried together.</param>
    /// <param name="choice">The result of <see cref="Choose"/>.</param>
    /// <returns>The pause before the next attempt; <see langword="null"/> if this was the last one.</returns>
    public TimeSpan? PauseAfter(int attempts, TimeSpan sinceFirst, double chance, RetryChoice choice = default)
    {
        if (choice.IsFinal || attempts >= AttemptsMax || (sinceFirst >= Duration && attempts >= AttemptsMin))
        {
            return null;
        }

        if (choice.Pause is { } chosen)
        {
            return chosen;
        }

        var pause = new Backoff(FirstPause, LongestPause).After(attempts) * (0.75 + (chance / 2));

        // Shorten the last pause, so that the last attempt is made exactly at the end of the duration.
        return pause < Duration - sinceFirst || sinceFirst >= Duration ? pause : Duration - sinceFirst;
    }
}

/// <summary>What the application wants after a failure.</summary>
/// <param name="IsFinal">Whether the message is given up at once. That says nothing about other messages.</param>
/// <param name="Pause">The pause before the next attempt; <see langword="null"/> for that of the rule.</param>
internal readonly record struct RetryChoice(bool IsFinal, TimeSpan? Pause = null);
