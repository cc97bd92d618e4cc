using Chirps.Channels.Reading;
using Chirps.Channels.Retries;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Node;

namespace Chirps.Channels.Groups;

/// <summary>Reads one partition for a consumer while it owns it. <see cref="PartitionWork"/> decides which message is handled when. Thread-safe.</summary>
/// <remarks><paramref name="arrived"/> runs without the lock, so the consumer may call this class while it holds its own.</remarks>
/// <param name="services">The services of the readers.</param>
/// <param name="claim">The partition.</param>
/// <param name="arrived">Called when there may be new messages to handle.</param>
/// <param name="open">See <see cref="ConsumerSettings.OpenPartition"/>.</param>
internal sealed class PartitionConsumer(ReadServices services, PartitionClaim claim, Action arrived, Func<int, ulong, IPartitionHandler>? open) : OwnedPartition(services, claim)
{
    /// <summary>Many messages are deferred together, as when all grains of a partition resume after a restart.</summary>
    private const int DeferredMax = 16 * 1024;

    private static readonly TimeSpan _hotTime = TimeSpan.FromMilliseconds(PartitionWork.HotMilliseconds);

    private readonly Lock _gate = new();
    private readonly PartitionWork _work = new() { BlockedMax = open is null ? PartitionWork.OpenMax : DeferredMax };
    private readonly ChangeSignal _room = new();
    private readonly ChangeSignal _refill = new();

    /// <summary>None for an <see cref="IPartitionHandler"/>, which may keep its messages.</summary>
    private readonly SparePayloads? _spare = open is null ? new() : null;
    private IPartitionHandler? _handler;
    private ulong _recordBefore;
    private int _recorded;

    /// <inheritdoc cref="PartitionWork.HasWaiting"/>
    /// <remarks>Read without the lock, because the consumer checks every partition after each message. A stale value is harmless: adding work triggers another check.</remarks>
    public bool HasWaiting => _work.HasWaiting;

    /// <summary>Runs a function that reads the work.</summary>
    public T Read<T>(Func<PartitionWork, T> read)
    {
        lock (_gate)
        {
            return read(_work);
        }
    }

    /// <summary>Runs a function that changes the work.</summary>
    public void Change(Action<PartitionWork> change)
    {
        lock (_gate)
        {
            change(_work);
            SignalRoom();
        }
    }

    /// <summary>Reads and stores progress until it is stopped. Then stores the last progress, so no handler should be running.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        if (!await LoadAsync(stopping).ConfigureAwait(false))
        {
            return;
        }

        var storing = StoreAsync(stopping);
        await Services.GuardAsync("Reading a partition", () => KeepReadingAsync(stopping), stopping).ConfigureAwait(false);
        _handler?.Dispose();
        await Task.WhenAll(storing, _handler?.SaveAsync() ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Returns the next message that can be handled, if the claim allows it.</summary>
    public WorkItem? TryStart(long now, bool isUntried)
    {
        lock (_gate)
        {
            if (_work.InMemory == 0 || !Claim.MayServe)
            {
                return null;
            }

            var item = isUntried ? _work.TryStartUntried() : _work.TryStart(now);
            item?.Handler = _handler;
            return item;
        }
    }

    /// <summary>Writes an attempt to the group log if its message may have ended the process of the previous owner. Call it once before each attempt.</summary>
    /// <returns><see langword="false"/> if the claim stopped being active first.</returns>
    public Task<bool> RecordIfSuspectAsync(WorkItem item)
    {
        lock (_gate)
        {
            var isSuspect = item.Crashes > 0 || (item.Message.Offset < _recordBefore && _recorded < RecordedMax);
            if (!isSuspect)
            {
                return Task.FromResult(true);
            }

            _recorded++;
            item.IsRecorded = true;
        }

        return SaveAsync();
    }

    /// <inheritdoc cref="PartitionWork.IsLeaving"/>
    public void BeginLeave()
    {
        Change(static work => work.IsLeaving = true);
        Signal.Passed();
    }

    /// <inheritdoc cref="PartitionWork.Fail"/>
    public TimeSpan? Fail(WorkItem item, RetryRule rule, RetryChoice choice)
    {
        lock (_gate)
        {
            return PartitionWork.Fail(item, rule, Services.Now, Random.Shared.NextDouble(), choice);
        }
    }

    /// <summary>Ends an attempt.</summary>
    /// <param name="item">The message.</param>
    /// <param name="isHandled">Whether its handler succeeded.</param>
    /// <param name="retryAfter">The pause before the next attempt; <see langword="null"/> if the message is processed.</param>
    public void End(WorkItem item, bool isHandled, TimeSpan? retryAfter)
    {
        lock (_gate)
        {
            if (retryAfter is { } pause)
            {
                _work.Retry(item, Services.Now + (long)pause.TotalMilliseconds);
            }
            else
            {
                _work.Finish(item, isHandled);
            }

            Signal.Finished();
            SignalRoom();
        }

        // The error handler of a message that was given up may keep its payload.
        if (isHandled)
        {
            _spare?.Return(item.Message.Payload);
        }
    }

    /// <summary>Ends an attempt without a result, and offers its message again when a task has ended.</summary>
    public async Task DeferAsync(WorkItem item, Task until)
    {
        Change(work => work.Defer(item));
        Signal.Passed();
        await until.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        Change(work => work.Resume(item));
        arrived();
    }

    protected override (ulong Done, WorkProgress? Progress) CurrentProgress()
    {
        lock (_gate)
        {
            return (_work.Done, _work.Progress(Services.Now));
        }
    }

    protected override void Begin(ulong done, WorkProgress? progress, ulong recordBefore)
    {
        lock (_gate)
        {
            _work.Begin(Services.Now, done, progress);
            (_recordBefore, _handler) = (recordBefore, open?.Invoke(Claim.Partition, _work.Next));
        }
    }

    /// <summary>Signals that there may be space for more messages. Call it with the lock held.</summary>
    private void SignalRoom()
    {
        _room.Raise();
        if (_work.NeedsRefill)
        {
            _refill.Raise();
        }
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
        ulong? wanted;
        lock (_gate)
        {
            _work.OpenBytesMax = Services.Memory.Share;
            wanted = _work.TakeReadOffset(Services.Now);
        }

        if (wanted is not { } from)
        {
            // Progress is stored only on a connection on which the partition was checked.
            Restart(await Cursor.CheckAsync(store, 0, stopping).ConfigureAwait(false));
            await Services.PauseAsync(_hotTime, [room, reconnected], stopping).ConfigureAwait(false);
            return;
        }

        var answer = await Cursor.ReadAsync(store, from, Services.Memory.BatchFor(Cursor.MessageBytes), stopping).ConfigureAwait(false);
        var hasMoved = Take(from, answer);
        Cursor.Succeed();
        ulong next;
        bool needsRefill;
        lock (_gate)
        {
            (next, needsRefill) = (_work.Next, _work.NeedsRefill);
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
        _handler?.Preview(messages.Where(message => message.Offset >= _work.Next)); // only this loop changes Next
        lock (_gate)
        {
            _work.Add(Services.Now, from, messages, to);
        }

        foreach (var message in messages)
        {
            ReportMissing(from, message.Offset);
            from = message.Offset + 1;
        }

        ReportMissing(from, to);
        Signal.Passed();
        arrived();
        return true;
    }

    private void ReportMissing(ulong expected, ulong found)
    {
        if (found > expected)
        {
            Services.Losses?.Count(LossCause.Gap, Losses.Between(expected, found));
            ChannelReader.LogMissing(Services.Log, expected, found - 1, Claim.Partition, Claim.State.Channel);
        }
    }

    /// <summary>Starts again if the partition has other messages from an offset on than those that were read.</summary>
    private void Restart(ulong? offset)
    {
        var former = _handler;
        lock (_gate)
        {
            if (offset is not { } first || first >= _work.Next)
            {
                return;
            }

            // Unprocessed messages before that offset may still exist.
            _work.Begin(Services.Now, Math.Min(first, _work.Done));
            _handler = open?.Invoke(Claim.Partition, _work.Next);
        }

        former?.Dispose();
        RestartProgress();
        ChannelReader.LogEmptied(Services.Log, Claim.Partition, Claim.State.Channel, offset.Value);
    }
}
