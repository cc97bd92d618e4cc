using System.Diagnostics.CodeAnalysis;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;

namespace Chirps.Iggy.Consumers;

/// <summary>The right of a member to work on a partition, from its grant until its release. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "Its token sources have no timers, and handlers may use their tokens after the release.")]
internal sealed class PartitionClaim(ReadServices services, GroupSession session, LocalMember member, Grant grant, ChangeSignal channelChanged)
{
    /// <summary>How long other members are preferred for a partition that this one cannot read.</summary>
    private const long DeclineMilliseconds = 60_000;

    private readonly TaskCompletionSource _revoked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CancellationTokenSource _work = new();
    private string? _handedOver = grant.Claim.Progress;
    private bool _hasLapsed;
    private volatile bool _isCanceled;

    /// <summary>The claim, with the progress of the previous owner.</summary>
    public ClaimRecord State => grant.Claim;

    public int Partition => grant.Claim.Partition;

    /// <summary>Whether no other member can own the partition now, so that progress may be stored.</summary>
    public bool IsFresh => session.IsFresh && !IsLost;

    /// <summary>Whether a handler may start now.</summary>
    public bool IsActive => session.IsActive(member, grant);

    /// <summary>Whether the session has ended.</summary>
    public bool IsLost => session.Read(_ => grant.IsLost);

    /// <summary>Completes when the partition must be released, or is lost.</summary>
    public Task Revoked => _revoked.Task;

    /// <summary>Raised when <see cref="IsActive"/> or <see cref="Token"/> may have changed.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>The token for a handler that starts now. It is canceled shortly before another member can take over.</summary>
    public CancellationToken Token => Volatile.Read(ref _work).Token;

    /// <summary>Follows a change of the session. Only the member calls it.</summary>
    public void Update()
    {
        var (hasLapsed, isLost) = (session.HasLapsed, IsLost);
        if (isLost)
        {
            Cancel();
        }
        else if (hasLapsed && !_hasLapsed && !_isCanceled)
        {
            // If the session is renewed after all, the log proves that the partition had no other owner, and the work continues.
            Interlocked.Exchange(ref _work, new CancellationTokenSource()).CancelGuarded();
        }

        _hasLapsed = hasLapsed;
        if (session.Read(_ => grant.IsRevoked))
        {
            _revoked.TrySetResult();
        }

        Changed.Raise();
    }

    /// <summary>Calls an action now and after each <see cref="Changed"/>, until the claim is revoked.</summary>
    public async Task FollowUntilRevokedAsync(Action onChange)
    {
        while (!Revoked.IsCompleted)
        {
            var changed = Changed.Next;
            onChange();
            await Task.WhenAny(changed, Revoked).ConfigureAwait(false);
        }
    }

    /// <summary>Cancels the running handlers, for good.</summary>
    public void Cancel()
    {
        _isCanceled = true;
        Volatile.Read(ref _work).CancelGuarded();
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

            if (!IsActive)
            {
                return false;
            }

            await Task.WhenAny(changes).ConfigureAwait(false);
        }
    }

    /// <summary>Sets what the next owner gets with the release; <see langword="null"/> if the stored offset is sufficient.</summary>
    public void HandOver(WorkProgress? progress) => _handedOver = progress?.ToString();

    /// <summary>Reacts to an error of reading. If it lasts, another member gets the partition, provided that one can read it.</summary>
    public void ReportFailure(Exception exception, PartitionCursor cursor)
    {
        if (exception is IggyException missing && PartitionCursor.IsMissing(missing))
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
}
