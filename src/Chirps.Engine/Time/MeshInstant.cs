namespace Chirps.Engine.Time;

/// <summary>A point of protocol time, in nanoseconds since an arbitrary origin chosen by the owner of the clock.</summary>
/// <remarks>
/// Protocol code never reads a clock: it receives the instant. Instants of one engine never go back.
/// Instants of two nodes are not comparable and are never sent.
/// Arithmetic saturates at the first and the last instant: a duration too long to be added means forever, never an instant long past.
/// </remarks>
/// <param name="Nanoseconds">Nanoseconds since the origin.</param>
public readonly record struct MeshInstant(long Nanoseconds) : IComparable<MeshInstant>
{
    /// <summary>The origin.</summary>
    public static MeshInstant Zero => default;

    /// <summary>The last instant, for a deadline that never comes.</summary>
    public static MeshInstant Never => new(long.MaxValue);

    /// <summary>Returns the earlier of two instants.</summary>
    /// <param name="left">One instant.</param>
    /// <param name="right">The other instant.</param>
    /// <returns>The earlier one.</returns>
    public static MeshInstant Min(MeshInstant left, MeshInstant right) => left <= right ? left : right;

    /// <summary>Returns the later of two instants.</summary>
    /// <param name="left">One instant.</param>
    /// <param name="right">The other instant.</param>
    /// <returns>The later one.</returns>
    public static MeshInstant Max(MeshInstant left, MeshInstant right) => left >= right ? left : right;

    /// <summary>The instant a duration after another.</summary>
    public static MeshInstant operator +(MeshInstant instant, TimeSpan duration) =>
        new(Sum(instant.Nanoseconds, ToNanoseconds(duration)));

    /// <summary>The instant a duration before another.</summary>
    public static MeshInstant operator -(MeshInstant instant, TimeSpan duration) =>
        new(Difference(instant.Nanoseconds, ToNanoseconds(duration)));

    /// <summary>The duration between two instants, negative when <paramref name="left"/> is earlier.</summary>
    public static TimeSpan operator -(MeshInstant left, MeshInstant right) =>
        new(Difference(left.Nanoseconds, right.Nanoseconds) / TimeSpan.NanosecondsPerTick);

    /// <summary>Whether <paramref name="left"/> is earlier.</summary>
    public static bool operator <(MeshInstant left, MeshInstant right) => left.Nanoseconds < right.Nanoseconds;

    /// <summary>Whether <paramref name="left"/> is later.</summary>
    public static bool operator >(MeshInstant left, MeshInstant right) => left.Nanoseconds > right.Nanoseconds;

    /// <summary>Whether <paramref name="left"/> is not later.</summary>
    public static bool operator <=(MeshInstant left, MeshInstant right) => left.Nanoseconds <= right.Nanoseconds;

    /// <summary>Whether <paramref name="left"/> is not earlier.</summary>
    public static bool operator >=(MeshInstant left, MeshInstant right) => left.Nanoseconds >= right.Nanoseconds;

    /// <summary>Returns the instant a duration after this one.</summary>
    /// <param name="duration">The duration.</param>
    /// <returns>The later instant.</returns>
    public MeshInstant Add(TimeSpan duration) => this + duration;

    /// <summary>Returns the duration since an earlier instant.</summary>
    /// <param name="earlier">The earlier instant.</param>
    /// <returns>The duration.</returns>
    public TimeSpan Subtract(MeshInstant earlier) => this - earlier;

    /// <inheritdoc/>
    public int CompareTo(MeshInstant other) => Nanoseconds.CompareTo(other.Nanoseconds);

    /// <summary>Returns the instant in seconds, for traces.</summary>
    /// <returns>Seconds with six decimals.</returns>
    public override string ToString() => $"{Nanoseconds / 1_000_000_000}.{Nanoseconds % 1_000_000_000 / 1_000:D6}s";

    // A TimeSpan covers a range a hundred times larger than 64 bits of nanoseconds, which end after 292 years.
    private static long ToNanoseconds(TimeSpan duration) =>
        Math.Clamp(duration.Ticks, long.MinValue / TimeSpan.NanosecondsPerTick, long.MaxValue / TimeSpan.NanosecondsPerTick) * TimeSpan.NanosecondsPerTick;

    private static long Sum(long left, long right)
    {
        // It overflowed if both numbers have the same sign and the sum has the opposite one.
        var sum = unchecked(left + right);
        return ((left ^ sum) & (right ^ sum)) < 0 ? EndOf(left) : sum;
    }

    private static long Difference(long left, long right)
    {
        // It overflowed if the numbers have different signs and the difference does not have that of the first.
        var difference = unchecked(left - right);
        return ((left ^ right) & (left ^ difference)) < 0 ? EndOf(left) : difference;
    }

    private static long EndOf(long sign) => sign < 0 ? long.MinValue : long.MaxValue;
}
