namespace Chirps.Channels.Retries;

internal enum VerdictKind
{
    Retry,
    GiveUp,

    /// <summary>The next owner makes the last attempt. A reader that still has the message after the pause tries it again.</summary>
    Leave,
}

/// <summary>What happens to a stored message after a failed attempt. All readers get it from <see cref="RetryRule.Judge"/>.</summary>
/// <param name="Kind">The decision.</param>
/// <param name="Pause">The time before the next attempt.</param>
internal readonly record struct Verdict(VerdictKind Kind, TimeSpan Pause = default)
{
    /// <summary>The new value of <see cref="Failure.Extended"/>.</summary>
    public TimeSpan Extended { get; init; }

    /// <summary>Returns the verdict after the last attempt. A stop makes no dead letter, because a service that the handler or the serializer needs may have ended.</summary>
    public static Verdict Last(bool isStopping) => isStopping ? new(VerdictKind.Leave, TimeSpan.FromSeconds(1)) : new(VerdictKind.GiveUp);
}

/// <summary>A failed attempt.</summary>
/// <param name="Attempts">The number of failed attempts of the message, including this one.</param>
/// <param name="Elapsed">The time since the first failure that counts against the message.</param>
/// <param name="Choice">The result of <see cref="RetryRule.ChoiceFor"/>.</param>
/// <param name="Chance">A random number below 1.</param>
internal readonly record struct Failure(int Attempts, TimeSpan Elapsed, RetryChoice Choice, double Chance)
{
    /// <summary>The part of <see cref="Elapsed"/> that earlier verdicts have excused.</summary>
    public TimeSpan Extended { get; init; }

    /// <summary>The number of keys of the reader that have failed, and have not succeeded since.</summary>
    public int FailingKeys { get; init; }

    /// <summary>Whether the host of the reader stops.</summary>
    public bool IsStopping { get; init; }
}
