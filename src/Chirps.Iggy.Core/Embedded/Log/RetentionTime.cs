namespace Chirps.Iggy.Embedded.Log;

/// <summary>The time that message expiry is based on.</summary>
/// <param name="Microseconds">Microseconds since 1970.</param>
/// <param name="IsCertain">Whether the clock has been stable for so long that messages with a later timestamp can only result from a clock that was ahead.</param>
internal readonly record struct RetentionTime(ulong Microseconds, bool IsCertain)
{
    /// <summary>Smaller differences do not count as a step of the clock.</summary>
    public static TimeSpan StepMin { get; } = TimeSpan.FromMinutes(1);
}
