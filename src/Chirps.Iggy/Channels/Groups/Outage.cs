namespace Chirps.Channels.Groups;

/// <summary>
/// Tells an outage of something that a consumer's handler needs from bad messages: many keys fail, and none succeeds. The consumer then only probes, and the time does not count against
/// its messages. Does no I/O. Times are monotonic milliseconds. Not thread-safe.
/// </summary>
/// <param name="extension">For how long it probes. After that, messages are retried and given up as usual.</param>
internal sealed class Outage(long extension)
{
    public const int KeysMin = 10;

    /// <summary>The extension unless the application limits its retries.</summary>
    public static readonly TimeSpan DefaultExtension = TimeSpan.FromHours(1);

    /// <summary>How long that many keys must fail. Until then the consumer runs at full speed, so that it passes a run of bad messages quickly.</summary>
    public const long DelayMilliseconds = 5000;

    /// <summary>In this time, it tries one failed key and one untried key.</summary>
    public const long ProbeMilliseconds = 1000;

    /// <summary>This many unused probes of untried keys are saved up. The failed keys may all be bad, and a good one should not wait behind a few more.</summary>
    public const int UntriedBurst = 256;

    private long? _since;
    private long _observedAt;
    private long _retryAt = long.MinValue;
    private long _untriedAt = long.MinValue;

    public long Extension => extension;

    /// <summary>When a handler last succeeded.</summary>
    public long SucceededAt { get; private set; } = long.MinValue;

    public bool IsActive => _observedAt - _since >= DelayMilliseconds;

    public bool IsProbing => IsActive && _observedAt - _since < extension;

    public void Succeed(long now) => (SucceededAt, _since) = (now, null);

    public bool MayProbe(long now, bool isUntried) => now >= (isUntried ? _untriedAt : _retryAt);

    /// <summary>Records that a probe has started.</summary>
    public void Probe(long now, bool isUntried)
    {
        if (isUntried)
        {
            _untriedAt = Math.Max(_untriedAt, now - ((UntriedBurst - 1) * ProbeMilliseconds)) + ProbeMilliseconds;
        }
        else
        {
            _retryAt = now + ProbeMilliseconds;
        }
    }

    /// <summary>Records how many keys have failed after <see cref="SucceededAt"/>. Call it about once a second while any do.</summary>
    /// <returns>The time that does not count against the failing keys. When probing begins, that is all of it: slow failures take long to reach enough keys.</returns>
    public long Observe(long now, int failingKeys)
    {
        var (wasProbing, probed) = (IsProbing, IsProbing ? now - _observedAt : 0);
        _since = failingKeys >= KeysMin ? _since ?? now : null;
        _observedAt = now;
        return IsProbing && !wasProbing ? extension : probed;
    }
}
