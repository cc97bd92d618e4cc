namespace Chirps.Tests.Fakes;

/// <summary>The system's clock, except that a test can skip time.</summary>
internal sealed class FastClock : TimeProvider
{
    private long _skipped;

    public void Skip(TimeSpan time) => Interlocked.Add(ref _skipped, (long)(time.TotalSeconds * TimestampFrequency));

    public override long GetTimestamp() => base.GetTimestamp() + Interlocked.Read(ref _skipped);
}
