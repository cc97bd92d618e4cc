namespace Chirps.Channels.Crashes;

internal enum AttemptEnd
{
    /// <summary>The handler has returned or thrown, which ends a series of crashes.</summary>
    Survived,

    /// <summary>The call has not reached the handler. Earlier crashes still count.</summary>
    NotRun,

    /// <summary>The handler still runs. Its mark stays.</summary>
    Running,

    /// <summary>The handler was in another process, which has ended.</summary>
    Crashed,
}

/// <summary>An attempt to handle a message under a <see cref="BacklogGuard"/>. The default value has no mark.</summary>
/// <param name="Marks">Set if the attempt is marked. It must then have no other message.</param>
/// <param name="Partition">The partition of the message.</param>
/// <param name="Offset">Its offset.</param>
/// <param name="Crashes">How many processes in a row have ended during its marked attempts.</param>
internal readonly record struct GuardedAttempt(AttemptMarks? Marks, int Partition, ulong Offset, int Crashes);
