using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Chirps.Engine.Time;

namespace Chirps.Consensus.Sessions;

/// <summary>The session in which this process holds leases. It is valid for the lease time, counted from when the last renewal that the leader answered was sent. Thread-safe.</summary>
/// <param name="id">The id of the session in the replicated state.</param>
/// <param name="clock">A monotonic clock that includes the time while the machine is suspended.</param>
[SuppressMessage("Reliability", "CA1001", Justification = "Leases read the token after the session has ended, and a source without a timer has nothing to release.")]
internal sealed class Session(Guid id, Func<MeshInstant> clock)
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _lost = new();
    private readonly CancellationTokenSource _ending = new();
    private long _until;
    private long _timeTicks;
    private long _attempts;
    private MeshInstant? _sentAt;
    private TimeSpan _longestPause; // between two renewals that were sent, since the last answer
    private int _ended;

    public Guid Id => id;

    /// <summary>Canceled when the session has ended. Its callbacks run on the thread that ends it, so they must not block.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Canceled just before <see cref="Lost"/>, in the same way.</summary>
    public CancellationToken Ending => _ending.Token;

    /// <summary>Whether the session is valid at this moment. Checks the clock, so it is correct even if <see cref="Lost"/> is not canceled yet, for example after a pause of the process.</summary>
    public bool IsValid => Volatile.Read(ref _ended) == 0 && clock().Nanoseconds < Volatile.Read(ref _until);

    /// <summary>When the session expires without another renewal. In the past until the first one.</summary>
    public MeshInstant Until => new(Volatile.Read(ref _until));

    /// <summary>The lease time that the last renewal has granted.</summary>
    public TimeSpan Time => new(Volatile.Read(ref _timeTicks));

    /// <summary>Returns how long the session is valid at least, but not beyond an instant.</summary>
    public TimeSpan LeftUntil(MeshInstant end)
    {
        var left = MeshInstant.Min(Until, end) - clock();
        return left > TimeSpan.Zero && Volatile.Read(ref _ended) == 0 ? left : TimeSpan.Zero;
    }

    /// <summary>Returns the number of the next attempt to acquire a lease.</summary>
    public long NextAttempt() => Interlocked.Increment(ref _attempts);

    /// <summary>Records that a renewal is sent.</summary>
    public void Renewing(MeshInstant now)
    {
        lock (_gate)
        {
            (_longestPause, _sentAt) = (LongestPause(now), now);
        }
    }

    /// <summary>Explains why the session is not valid.</summary>
    public string ExplainLoss()
    {
        lock (_gate)
        {
            var now = clock();
            if (now < Until)
            {
                return "the voters have ended its session";
            }

            var pause = LongestPause(now);
            return pause > Time / 2
                ? string.Create(CultureInfo.InvariantCulture, $"this process did not run for {pause.TotalSeconds:0.#} s, which is too long for the lease time of {Time.TotalSeconds:0.#} s")
                : string.Create(CultureInfo.InvariantCulture, $"no majority of the voters answered within the lease time of {Time.TotalSeconds:0.#} s");
        }
    }

    /// <summary>Extends the session after the leader has answered a renewal.</summary>
    public void Confirm(MeshInstant sentAt, TimeSpan time)
    {
        lock (_gate)
        {
            // An expired session stays expired: its leases were already reported as lost.
            if (_until == 0 || IsValid)
            {
                _longestPause = TimeSpan.Zero;
                Volatile.Write(ref _timeTicks, time.Ticks);
                Volatile.Write(ref _until, Math.Max(_until, (sentAt + time).Nanoseconds));
            }
        }
    }

    /// <summary>Ends the session if it has expired.</summary>
    /// <returns>How long it is still valid.</returns>
    public TimeSpan EndIfExpired()
    {
        var left = LeftUntil(MeshInstant.Never);
        if (left == TimeSpan.Zero)
        {
            End();
        }

        return left;
    }

    /// <summary>Ends the session, so its leases are lost.</summary>
    public void End()
    {
        if (Interlocked.Exchange(ref _ended, 1) != 0)
        {
            return;
        }

        try
        {
            _ending.Cancel();
        }
        finally
        {
            _lost.Cancel();
        }
    }

    private TimeSpan LongestPause(MeshInstant now) => _sentAt is { } sentAt && now - sentAt > _longestPause ? now - sentAt : _longestPause;
}
