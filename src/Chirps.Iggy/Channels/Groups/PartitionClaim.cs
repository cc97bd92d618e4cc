using System.Diagnostics.CodeAnalysis;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;

namespace Chirps.Channels.Groups;

/// <summary>The right of a member to work on a partition, from its grant until its release. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Its token sources have no timers, and handlers may use their tokens after the release.")]
internal sealed class PartitionClaim(ReadServices services, GroupSession session, LocalMember member, Grant grant, ChangeSignal channelChanged)
{
    /// <summary>How long other members are preferred for a partition that this one has declined.</summary>
    public const long DeclineMilliseconds = 60_000;

    private readonly TaskCompletionSource _revoked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private CancellationTokenSource? _work; // null until a handler needs a token
    private string? _handedOver = grant.Claim.Progress;
    private (CancellationToken Token, long At)? _lapsed;
    private bool _isCanceled;

    /// <summary>The claim, with the progress of the previous owner.</summary>
    public ClaimRecord State => grant.Claim;

    public int Partition => grant.Claim.Partition;

    /// <summary>Whether progress may be stored: no other member can own the partition now, and the store has not failed over since the work began.</summary>
    public bool IsFresh => session.IsFresh && session.Read(_ => grant is { IsLost: false, IsDoubted: false });

    /// <summary>Whether a handler may start now, and no other member waits for the partition.</summary>
    public bool IsActive => session.MayServe(member, grant, whileRevoked: false);

    /// <summary>Whether a handler may start now, even though it may delay a handover.</summary>
    public bool MayServe => session.MayServe(member, grant, whileRevoked: true);

    /// <summary>Whether nothing waits for the release of the partition.</summary>
    public bool IsStillAssigned => session.Read(_ => grant is { IsAssigned: true, IsLost: false, IsDoubted: false });

    /// <summary>Whether the session has ended.</summary>
    public bool IsLost => session.Read(_ => grant.IsLost);

    /// <summary>Completes when the partition must be released, or is lost.</summary>
    public Task Revoked => _revoked.Task;

    /// <summary>Raised when <see cref="IsActive"/> or <see cref="Token"/> may have changed.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>The token for a handler that starts now. It is canceled shortly before another member can take over.</summary>
    public CancellationToken Token
    {
        get
        {
            lock (_gate)
            {
                if (_isCanceled)
                {
                    return new CancellationToken(canceled: true);
                }

                _work ??= BeginWork();
                return _work.Token;
            }
        }
    }

    /// <summary>Follows a change of the session. Only the member calls it.</summary>
    public void Update()
    {
        if (IsLost)
        {
            Cancel();
        }
        else if (Volatile.Read(ref _work) is { } work)
        {
            CancelIfLapsed(work); // the application's clock can skip time
        }

        if (session.Read(_ => grant.IsRevoked))
        {
            _revoked.TrySetResult();
        }

        Changed.Raise();
    }

    /// <summary>Calls an action now and after each <see cref="Changed"/>, until the claim is revoked.</summary>
    public Task FollowUntilRevokedAsync(Action onChange) => services.GuardAsync("Following a claim", async () =>
    {
        while (!Revoked.IsCompleted)
        {
            var changed = Changed.Next;
            onChange();
            await Task.WhenAny(changed, Revoked).ConfigureAwait(false);
        }
    }, CancellationToken.None);

    /// <summary>Cancels the running handlers, for good.</summary>
    public void Cancel()
    {
        lock (_gate)
        {
            _isCanceled = true;
            _work?.CancelGuarded(services.Log);
        }
    }

    /// <summary>Reports that a handler has given up because of its token.</summary>
    public void ReportCanceled(CancellationToken token)
    {
        long? lapsedAt;
        lock (_gate)
        {
            lapsedAt = _lapsed?.Token == token ? _lapsed.Value.At : null;
        }

        if (lapsedAt is { } at)
        {
            session.ReportLapse(at, hasEndedHandler: true);
        }
    }

    /// <summary>Writes progress to the group log, after a delay at the latest.</summary>
    public void Save(WorkProgress progress, long delayMilliseconds)
    {
        var text = progress.ToString();
        session.Save(grant, text, services.Now + delayMilliseconds);
        _handedOver = text;
    }

    /// <summary>Waits until the log has the progress that was saved before this call.</summary>
    /// <returns><see langword="false"/> if the claim stopped being active first.</returns>
    public async Task<bool> FlushAsync()
    {
        var version = session.Read(_ => grant.Version);
        while (true)
        {
            Task[] changes = [session.Applied.Next, Changed.Next];
            if (session.Read(_ => grant.SavedVersion >= version))
            {
                return true;
            }

            if (!MayServe)
            {
                return false;
            }

            await Task.WhenAny(changes).ConfigureAwait(false);
        }
    }

    /// <summary>Removes the progress from the log.</summary>
    /// <inheritdoc cref="FlushAsync" path="/returns"/>
    public Task<bool> ClearAsync()
    {
        session.Save(grant, "", services.Now);
        _handedOver = null;
        return FlushAsync();
    }

    /// <summary>Sets what the next owner gets with the release; <see langword="null"/> if the stored offset is sufficient.</summary>
    public void HandOver(WorkProgress? progress) => _handedOver = progress?.ToString();

    /// <summary>Reacts to an error of reading. If it lasts, another member gets the partition, provided that one can read it.</summary>
    public void ReportFailure(Exception exception, PartitionCursor cursor)
    {
        if (exception is StoreException { IsMissing: true })
        {
            ReportChannelChange();
        }
        else if (cursor.IsUnreadable)
        {
            session.Change(() => member.Declined[Partition] = services.Now + DeclineMilliseconds);
        }
    }

    /// <summary>Reports that the channel was deleted or created again.</summary>
    public void ReportChannelChange() => channelChanged.Raise();

    /// <summary>Frees the partition. Only the member calls it.</summary>
    public void Release() => session.Change(() => grant.Release(_handedOver));

    private CancellationTokenSource BeginWork()
    {
        var work = new CancellationTokenSource();
        Watchdog.Watch(() => CancelIfLapsed(work));
        return work;
    }

    /// <returns>How long the token stays valid; zero if it needs no further check.</returns>
    private TimeSpan CancelIfLapsed(CancellationTokenSource work)
    {
        var (until, isReleased) = session.FreshnessOf(grant);
        var now = services.Now;
        lock (_gate)
        {
            if (_work != work || isReleased)
            {
                return TimeSpan.Zero;
            }

            if (now < until)
            {
                return TimeSpan.FromMilliseconds(until - now);
            }

            // If the session is renewed after all, the log proves that the partition had no other owner, and the work continues with a new token.
            _lapsed = until == long.MinValue ? null : (work.Token, until);
            GuardedCancellation.Observe(Watchdog.CancelAsync(work), services.Log);
            _work = null;
        }

        if (until != long.MinValue)
        {
            session.ReportLapse(until, hasEndedHandler: false);
        }

        return TimeSpan.Zero;
    }
}
