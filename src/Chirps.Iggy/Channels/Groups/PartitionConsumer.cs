using Chirps.Channels.Groups.Core;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Node;

namespace Chirps.Channels.Groups;

/// <summary>Reads one partition for a consumer while it owns it, as its <see cref="PartitionWork"/> asks. Thread-safe.</summary>
internal sealed class PartitionConsumer : OwnedPartition, IClaimedPartition
{
    private readonly Lock _gate;
    private readonly Action _arrived;
    private readonly Func<int, ulong, IPartitionHandler>? _open;
    private readonly ChangeSignal _room = new();
    private readonly ChangeSignal _refill = new();

    /// <summary>None for an <see cref="IPartitionHandler"/>, which may keep its messages.</summary>
    private readonly SparePayloads? _spare;

    /// <summary>The offsets that were reported as missing when they were read again.</summary>
    private (ulong From, ulong To) _reported;

    /// <param name="services">The services of the readers.</param>
    /// <param name="claim">The partition.</param>
    /// <param name="gate">The lock of the consumer, which guards <see cref="Work"/>.</param>
    /// <param name="arrived">Called when there may be new messages to handle.</param>
    /// <param name="open">See <see cref="ConsumerSettings.OpenPartition"/>.</param>
    public PartitionConsumer(ReadServices services, PartitionClaim claim, Lock gate, Action arrived, Func<int, ulong, IPartitionHandler>? open)
        : base(services, claim)
    {
        (_gate, _arrived, _open, _spare) = (gate, arrived, open, open is null ? new() : null);
        Work = new PartitionWork(_refill.Raise);
    }

    public PartitionWork Work { get; }

    /// <summary>The handler of this partition, if it has its own.</summary>
    public IPartitionHandler? Handler { get; private set; }

    public bool MayServe => Claim.MayServe;

    public bool IsRevoked => Claim.Revoked.IsCompleted;

    public bool IsStillAssigned => Claim.IsStillAssigned;

    /// <summary>Reads and stores progress until it is stopped. Then stores the last progress, so no handler should be running.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        if (!await LoadAsync(stopping).ConfigureAwait(false))
        {
            return;
        }

        var storing = StoreAsync(stopping);
        await Services.GuardAsync("Reading a partition", () => KeepReadingAsync(stopping), stopping).ConfigureAwait(false);
        Handler?.Dispose();
        await Task.WhenAll(storing, Handler?.SaveAsync() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Changes the key of an attempt, and writes that to the group log.</summary>
    /// <returns><see langword="false"/> if the claim stopped being active first.</returns>
    public Task<bool> RecordAsync(Attempt attempt, Action<KeyQueue> change)
    {
        lock (_gate)
        {
            change(attempt.Key);
        }

        return SaveAsync();
    }

    /// <inheritdoc cref="PartitionWork.IsLeaving"/>
    public void BeginLeave()
    {
        Work.IsLeaving = true;
        Signal.Passed();
    }

    /// <summary>Follows the end of an attempt. Call it with the lock held.</summary>
    public void OnEnded(Attempt attempt, bool isHandled)
    {
        Signal.Finished();
        _room.Raise();

        // The error handler of a message that was given up may keep its payload.
        if (isHandled)
        {
            _spare?.Return(attempt.Message.Payload);
        }
    }

    /// <summary>Offers a deferred key again when a task has ended.</summary>
    public async Task ResumeAsync(KeyQueue key, Task until)
    {
        await until.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (_gate)
        {
            Work.Offer(key);
        }

        _room.Raise();
        _arrived();
    }

    protected override (ulong Done, int Keys) Position()
    {
        lock (_gate)
        {
            return (Work.Done, Work.Keys.Count);
        }
    }

    protected override (ulong Done, WorkProgress? Progress) CurrentProgress()
    {
        lock (_gate)
        {
            return (Work.Done, Work.Progress(Services.Now));
        }
    }

    protected override void Begin(ulong done, WorkProgress? progress, ulong recordBefore)
    {
        lock (_gate)
        {
            Work.Begin(Services.Now, done, progress, recordBefore);
            Handler = _open?.Invoke(Claim.Partition, Work.Next);
        }

        // Keys that were failing are read when their turn has come.
        _arrived();
    }

    private async Task KeepReadingAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var reconnected = Services.ServerChanged;
            try
            {
                await ReadAsync(Services.Source.Required(), reconnected, stopping).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                await RecoverAsync(exception, reconnected, stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task ReadAsync(IChannelStore store, Task reconnected, CancellationToken stopping)
    {
        // Taken before the decision, so that any later change ends the wait.
        var (room, refill) = (_room.Next, _refill.Next);
        (ulong From, int Count)? wanted;
        lock (_gate)
        {
            Work.CachedBytesMax = Services.Memory.Share;
            wanted = Handler?.IsFull == true ? null : Work.TakeRead(Services.Now, Services.Memory.BatchFor(Cursor.MessageBytes));
        }

        if (wanted is not var (from, count))
        {
            // Progress is stored only on a connection on which the partition was checked.
            Restart(await Cursor.CheckAsync(store, 0, stopping).ConfigureAwait(false));
            await Services.PauseAsync(TimeSpan.FromMilliseconds(PartitionWork.KeptMilliseconds), [room, refill, reconnected], stopping).ConfigureAwait(false);
            return;
        }

        var answer = await Cursor.ReadAsync(store, from, count, stopping).ConfigureAwait(false);
        var hasMoved = Take(from, answer);
        Cursor.Succeed();
        ulong next;
        bool needsRefill;
        lock (_gate)
        {
            (next, needsRefill) = (Work.Next, Work.NeedsRefill);
        }

        if (from < next && !hasMoved)
        {
            // Messages that were read before are not returned now, perhaps by a server that is behind.
            await Services.PauseAsync(Services.PollInterval, [], stopping).ConfigureAwait(false);
        }
        else if (!needsRefill && !answer.IsRestart && (!hasMoved || next >= Cursor.End))
        {
            _spare?.Clear();
            await Cursor.WaitAsync(store, next, [reconnected, refill], hints: [], stopping).ConfigureAwait(false);
        }
    }

    /// <returns>Whether there were messages or a gap.</returns>
    private bool Take(ulong from, PartitionAnswer answer)
    {
        if (answer.IsRestart || (answer.Messages is null && answer.Next == from))
        {
            Restart(answer.IsRestart ? answer.Next : null);
            return answer.IsRestart;
        }

        using var polled = answer.Messages;
        var messages = polled is null ? [] : ConsumedMessage.AllOf(Claim.Partition, polled, _spare);
        var to = messages.Count > 0 ? messages[^1].Offset + 1 : answer.Next;
        Handler?.Preview(messages.Where(message => message.Offset >= Work.Next)); // only this loop changes Next
        var isRefill = from < Work.Next;
        lock (_gate)
        {
            Work.Add(Services.Now, from, messages, to);
        }

        foreach (var message in messages)
        {
            ReportMissing(from, message.Offset, isRefill);
            from = message.Offset + 1;
        }

        ReportMissing(from, to, isRefill);
        Signal.Passed();
        _arrived();
        return true;
    }

    private void ReportMissing(ulong expected, ulong found, bool isRefill)
    {
        if (found > expected && isRefill)
        {
            // Each waiting key finds the same expired messages.
            var known = expected <= _reported.To && found >= _reported.From ? _reported : (From: expected, To: expected);
            _reported = (Math.Min(expected, known.From), Math.Max(found, known.To));
            ReportMissing(expected, known.From, isRefill: false);
            expected = known.To;
        }

        if (found > expected)
        {
            Services.Losses?.Count(LossCause.Gap, Losses.Between(expected, found));
            ChannelReader.LogMissing(Services.Log, expected, found - 1, Claim.Partition, Claim.State.Channel);
        }
    }

    /// <summary>Starts again if the partition has other messages from an offset on than those that were read.</summary>
    private void Restart(ulong? offset)
    {
        var former = Handler;
        lock (_gate)
        {
            if (offset is not { } first || first >= Work.Next)
            {
                return;
            }

            // Unprocessed messages before that offset may still exist.
            Work.Begin(Services.Now, Math.Min(first, Work.Done));
            Handler = _open?.Invoke(Claim.Partition, Work.Next);
        }

        former?.Dispose();
        _reported = default;
        RestartProgress();
        ChannelReader.LogEmptied(Services.Log, Claim.Partition, Claim.State.Channel, offset.Value);
    }
}
