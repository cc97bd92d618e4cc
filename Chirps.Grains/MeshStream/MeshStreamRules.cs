using Chirps.Grains.DurableStream;

namespace Chirps.Grains.MeshStream;

/// <summary>Decides when the delivery of an event is given up, and how long others wait for a subscription.</summary>
/// <param name="retry">How long an event is retried.</param>
/// <param name="isUnsettled">Whether a silo is dead and Orleans does not know it yet: failures then say nothing about the handler.</param>
internal sealed class MeshStreamRules(RetryOptions retry, Func<bool> isUnsettled)
{
    /// <summary>How long deliveries to another process may fail: the mesh detects a dead silo sooner.</summary>
    private static readonly TimeSpan _deliveryTimeout = TimeSpan.FromSeconds(5);

    /// <summary>After this time without progress, a subscription no longer holds up the others of its stream. One failing event takes less.</summary>
    private static readonly TimeSpan _standstill = TimeSpan.FromSeconds(8);

    /// <summary>After this time without progress, a client no longer holds up the stop. It may have ended.</summary>
    private static readonly TimeSpan _clientTime = TimeSpan.FromSeconds(3);

    private volatile bool _isStopping;

    public static MeshStreamRules Default => new(new ChirpsStreamOptions().Retry, static () => false);

    /// <summary>Measures the progress of subscriptions.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    public void BeginStop() => _isStopping = true;

    public bool StandsStill(StreamCursor cursor) => Clock.GetElapsedTime(cursor.ProgressAt) >= _standstill;

    /// <summary>Whether nothing waits for a subscription, even if it is the only one.</summary>
    public bool IsAbandoned(StreamCursor cursor) => _isStopping && cursor.IsClient && Clock.GetElapsedTime(cursor.ProgressAt) >= _clientTime;

    /// <param name="attempts">The number of failed attempts.</param>
    /// <param name="age">The time since the first one.</param>
    /// <param name="outcome">Why the last one failed.</param>
    public bool IsOver(int attempts, TimeSpan age, DeadLetterReason outcome)
        => (attempts >= retry.AttemptsMax || age >= retry.Duration) && (outcome == DeadLetterReason.Refused || age > _deliveryTimeout) && !isUnsettled();
}
