using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Consumers;

/// <summary>Reads one partition for a consumer while it owns it, and stores its progress. <see cref="PartitionWork"/> decides which message is handled when.</summary>
internal sealed class PartitionConsumer : IDisposable
{
    private const int BatchMessages = 256;

    private readonly ReadServices _services;
    private readonly Lock _gate;
    private readonly Action _arrived;
    private readonly PartitionCursor _cursor;
    private readonly OwnedPartition _progress;
    private readonly ChangeSignal _room = new();
    private readonly ChangeSignal _refill = new();
    private ulong _recordBefore;
    private int _recorded;

    /// <param name="services">The services of the readers.</param>
    /// <param name="claim">The partition.</param>
    /// <param name="gate">The lock for <see cref="Work"/>.</param>
    /// <param name="arrived">Called when there may be new messages to handle.</param>
    public PartitionConsumer(ReadServices services, PartitionClaim claim, Lock gate, Action arrived)
    {
        (_services, Claim, _gate, _arrived) = (services, claim, gate, arrived);
        _cursor = new PartitionCursor(services, claim.State.Channel, (uint)claim.Partition, IggyConsumer.Of(DurableChannels.GroupPrefix + claim.State.Group));
        _progress = new OwnedPartition(services, claim, _cursor);
    }

    public PartitionClaim Claim { get; }

    /// <summary>Called with the partition when it has other messages than those that were read.</summary>
    public Action<int>? Restarted { get; init; }

    /// <summary>The messages that are read and not processed. Use it only with the lock held.</summary>
    public PartitionWork Work { get; } = new();

    /// <summary>Reads and stores progress until it is stopped. Then stores the last progress, so no handler should be running.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        Task? storing = null;
        while (!stopping.IsCancellationRequested)
        {
            var reconnected = _services.ServerChanged;
            try
            {
                var client = _services.Client();
                if (storing is null)
                {
                    await BeginAsync(client, stopping).ConfigureAwait(false);
                    storing = _progress.RunAsync(CurrentProgress, stopping);
                }

                await ReadAsync(client, reconnected, stopping).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                Claim.ReportFailure(exception, _cursor);
                await _cursor.RecoverAsync(exception, reconnected, stopping).ConfigureAwait(false);
            }
        }

        await (storing ?? Task.CompletedTask).ConfigureAwait(false);
    }

    /// <summary>Returns whether an attempt must be recorded first, because its message may have ended the process of the previous owner. Call it once for each attempt, with the lock held.</summary>
    public bool MustRecord(WorkItem item)
    {
        var mustRecord = item.Crashes > 0 || (item.Message.Offset < _recordBefore && _recorded < OwnedPartition.RecordedMax);
        _recorded += mustRecord ? 1 : 0;
        return mustRecord;
    }

    /// <inheritdoc cref="OwnedPartition.SaveAsync"/>
    public Task<bool> SaveAsync() => _progress.SaveAsync(CurrentProgress);

    /// <summary>Signals that a message was processed or has failed. Call it with the lock held.</summary>
    public void OnWorkChanged()
    {
        _progress.Signal.Finished();
        OnRoomChanged();
    }

    /// <summary>Signals that there may be space for more messages. Call it with the lock held.</summary>
    public void OnRoomChanged()
    {
        _room.Raise();
        if (Work.NeedsRefill)
        {
            _refill.Raise();
        }
    }

    public void Dispose() => _cursor.Dispose();

    private (ulong Done, WorkProgress? Progress) CurrentProgress()
    {
        lock (_gate)
        {
            return (Work.Done, Work.Progress(_services.Now));
        }
    }

    private async Task BeginAsync(IggyClient client, CancellationToken stopping)
    {
        var (done, progress) = await _progress.LoadAsync(client, stopping).ConfigureAwait(false);
        var recordBefore = Claim.State.Unclean ? await _cursor.FetchEndAsync(client, stopping).ConfigureAwait(false) : 0;
        lock (_gate)
        {
            Work.Begin(_services.Now, done, progress);
            _recordBefore = recordBefore;
        }
    }

    private async Task ReadAsync(IggyClient client, Task reconnected, CancellationToken stopping)
    {
        // Taken before the decision, so that any later change ends the wait.
        var (room, refill) = (_room.Next, _refill.Next);
        ulong? wanted;
        lock (_gate)
        {
            wanted = Work.TakeReadOffset();
        }

        if (wanted is not { } from)
        {
            // Progress is stored only on a connection on which the partition was checked.
            Restart(await _cursor.CheckAsync(client, 0, stopping).ConfigureAwait(false));
            await _services.PauseAsync(Timeout.InfiniteTimeSpan, [room, reconnected], stopping).ConfigureAwait(false);
            return;
        }

        var answer = await _cursor.ReadAsync(client, from, BatchMessages, stopping).ConfigureAwait(false);
        var hasMoved = Take(from, answer);
        _cursor.Succeed();
        ulong next;
        bool needsRefill;
        lock (_gate)
        {
            (next, needsRefill) = (Work.Next, Work.NeedsRefill);
        }

        if (from < next && !hasMoved)
        {
            // Messages that were read before are not returned now, perhaps by a server that is behind.
            await _services.PauseAsync(_services.PollInterval, [], stopping).ConfigureAwait(false);
        }
        else if (!needsRefill && !answer.IsRestart && (!hasMoved || next >= _cursor.End))
        {
            await _cursor.WaitAsync(client, next, [reconnected, refill], stopping).ConfigureAwait(false);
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
        var messages = polled is null ? [] : ConsumedMessage.AllOf(Claim.Partition, polled);
        var (first, to) = messages.Count > 0 ? (messages[0].Offset, messages[^1].Offset + 1) : (answer.Next, answer.Next);
        lock (_gate)
        {
            Work.Add(from, messages, to);
        }

        if (first > from)
        {
            ChannelReader.LogMissing(_services.Log, from, first - 1, Claim.Partition, Claim.State.Channel);
        }

        _progress.Signal.Passed();
        _arrived();
        return true;
    }

    /// <summary>Starts again if the partition has other messages from an offset on than those that were read.</summary>
    private void Restart(ulong? offset)
    {
        lock (_gate)
        {
            if (offset is not { } first || first >= Work.Next)
            {
                return;
            }

            // Unprocessed messages before that offset may still exist.
            Work.Begin(_services.Now, Math.Min(first, Work.Done));
        }

        Restarted?.Invoke(Claim.Partition);
        _progress.Restart();
        ChannelReader.LogEmptied(_services.Log, Claim.Partition, Claim.State.Channel, offset.Value);
    }
}
