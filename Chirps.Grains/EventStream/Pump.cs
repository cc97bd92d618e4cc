using Chirps.Channels.Stores;
using Chirps.Node;

namespace Chirps.Grains.EventStream;

/// <summary>
/// Delivers to one subscription, in order, while it has work. It takes the group's message if that is its next one, and otherwise reads from the partition: behind the group after a rewind, and
/// ahead of it while another subscriber holds the group up.
/// </summary>
internal sealed class Pump
{
    private static readonly TimeSpan _storePause = TimeSpan.FromMilliseconds(500);

    private readonly ActiveStream _stream;
    private readonly Seat _seat;
    private readonly Subscriber _subscriber;
    private readonly Courier _owed;

    /// <summary>A grain that is activated for each attempt can rewind in between, which must not reset the attempts of its owed message.</summary>
    private Courier? _rewound;
    private StreamCursor? _cursor;
    private bool _hasBegun;

    public Pump(ActiveStream stream, Seat seat)
    {
        (_stream, _seat, _subscriber) = (stream, seat, new Subscriber(stream.Services, seat.Subscription));
        _owed = new Courier(stream, seat, _subscriber);
    }

    /// <summary>Where the store lacks messages that the group may still have in memory. The pump waits for the group there.</summary>
    public ulong? GapAt { get; private set; }

    private DeliveryServices Services => _stream.Services;

    private StreamCursor Cursor => _cursor ??= new StreamCursor(_stream.History, _stream.Id);

    /// <summary>Runs until it has no work. Does not throw.</summary>
    public async Task RunAsync()
    {
        while (await StepAsync() is var (pause, token))
        {
            if (pause is not null)
            {
                await Services.Reading.PauseAsync(pause.Value, [], token);
            }
        }

        _owed.Rest();
        _rewound?.Rest();
    }

    /// <summary>A method of its own, so that no message stays in memory during the pause.</summary>
    /// <returns><see langword="null"/> if it had no work.</returns>
    private async ValueTask<(TimeSpan? Pause, CancellationToken Token)?> StepAsync()
    {
        if (_stream.WorkOf(_seat) is not { } work)
        {
            return null;
        }

        var token = work.Head.Token;
        try
        {
            return (await (work.Message.HasEvents || work.Offset != work.Message.Offset ? AdvanceAsync(work.Message, work.Offset, token) : RereadAsync(work.Message, token)), token);
        }
        catch (Exception exception) when (exception is StoreException or OperationCanceledException or ObjectDisposedException or OrleansException or TimeoutException)
        {
            // Not a failure of the subscriber. The readers of the store report their own.
            _stream.Wait(_seat);
            return (_storePause, token);
        }
        catch (Exception exception)
        {
            _stream.Wait(_seat);
            await LoopGuard.PauseAsync("The delivery to a subscriber", exception, Services.Log, TimeProvider.System, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return (null, token);
        }
        finally
        {
            work.Dispose();
        }
    }

    /// <summary>Reads the events of a deferred message, and delivers them.</summary>
    private async ValueTask<TimeSpan?> RereadAsync(StreamMessage head, CancellationToken cancellationToken)
    {
        await _stream.RefreshAsync(cancellationToken);
        if (_owed.PauseForClass(Services.Classes.AbsenceOf(_seat.Subscription)) is { } pause)
        {
            return pause;
        }

        using var place = Services.Calls.Rereads.Enter(_seat.Subscription.Grain);
        await place.Granted.WaitAsync(cancellationToken);
        var (read, next) = await _stream.History.ReadAsync(new OffsetRange(head.Offset, head.Offset + 1), cancellationToken);
        if (read is [var message] && message.StoredAt == head.StoredAt)
        {
            return await AdvanceAsync(StreamMessage.Read(Services.Serializer, message), head.Offset, cancellationToken);
        }

        await ReportAsync(new DurableGapException(_stream.History.Partition, head.Offset, head.Offset + 1, Math.Max(next, _stream.History.Keys.End)), cancellationToken);
        _stream.Pass(_seat, head.Offset + 1);
        return null;
    }

    /// <summary>Delivers the next owed messages, and first the earlier ones that the subscriber asks for.</summary>
    /// <returns>The pause before the next attempt, if one has failed.</returns>
    private async ValueTask<TimeSpan?> AdvanceAsync(StreamMessage head, ulong offset, CancellationToken cancellationToken)
    {
        if (!_hasBegun)
        {
            Resume(head);
        }

        // A subscription that begins after the head may have to wait for an earlier one.
        var isSingle = offset == head.Offset && (Services.Options.EventsPerCallMax == 1 || !_subscriber.Needs(head));
        var page = isSingle ? new StreamPage([head], offset + 1) : await ReadAheadAsync(head, offset, cancellationToken);
        for (ArraySegment<StreamMessage> rest = page.Messages; rest.Count > 0 && !_seat.IsRemoved;)
        {
            if (_subscriber.IsBehind && _subscriber.Needs(rest[0]))
            {
                _stream.Pass(_seat, rest[0].Offset);
                await RewindAsync(rest[0].Offset, cancellationToken);
                continue;
            }

            var (done, pause) = await _owed.AttemptAsync(rest, cancellationToken);
            if (pause is not null)
            {
                return pause;
            }

            if (done > 0)
            {
                _subscriber.BeginAttempt();
                _stream.Pass(_seat, rest[done - 1].Offset + 1, PlaceAfter(rest[done - 1], rest[done - 1].Offset));
                rest = rest[done..];
            }
        }

        GapAt = page.Gap?.Wanted;
        _stream.Pass(_seat, GapAt ?? page.Next);
        return null;
    }

    private async Task<StreamPage> ReadAheadAsync(StreamMessage head, ulong offset, CancellationToken cancellationToken)
    {
        var page = await Cursor.ReadAsync(Math.Max(offset, head.Offset + 1), _stream.History.Keys.End, cancellationToken);
        return offset == head.Offset ? page with { Messages = [head, .. page.Messages] } : page;
    }

    /// <summary>Delivers from the subscriber's position up to an offset, or until it asks for another one.</summary>
    private async Task RewindAsync(ulong end, CancellationToken cancellationToken)
    {
        var (start, moves) = (_subscriber.Next.OffsetBefore(end), _subscriber.Moves);
        _rewound ??= new Courier(_stream, _seat, _subscriber) { IsRewind = true };
        _stream.Wait(_seat);
        await StoreRewindAsync(start, end, cancellationToken);
        for (var from = start ?? 0; from < end;)
        {
            var page = await Cursor.ReadAsync(from, end, cancellationToken);
            for (ArraySegment<StreamMessage> rest = page.Messages; rest.Count > 0;)
            {
                var (done, pause) = await _rewound.AttemptAsync(rest, cancellationToken);
                await (pause is null ? Task.CompletedTask : Services.Reading.PauseAsync(pause.Value, [], cancellationToken));
                _stream.Note(_seat, done > 0 ? PlaceAfter(rest[done - 1], end) : null);
                rest = rest[done..];
                if (_subscriber.Moves != moves || _seat.IsRemoved)
                {
                    return;
                }
            }

            // A subscriber that asks for the oldest event misses nothing by what was removed before that.
            if (page.Gap is { } gap && (start is not null || _subscriber.Next.OffsetBefore(end) is not null))
            {
                await ReportAsync(gap, cancellationToken);
            }

            from = page.Next;
        }

        (_subscriber.IsBehind, _cursor) = (false, null);
    }

    private Task ReportAsync(DurableGapException gap, CancellationToken cancellationToken)
    {
        Services.Node.Losses.Report(LossCause.Gap, Services.Channel, Losses.Between(gap.Wanted, gap.First));
        return _subscriber.ReportAsync(gap, cancellationToken);
    }

    /// <summary>Orleans keeps a token only in the activation. Most tokens need no record, because the grain has missed nothing after them.</summary>
    private Task StoreRewindAsync(ulong? start, ulong end, CancellationToken cancellationToken) => _seat.IsClient || !Cursor.MayHave(start + 1 ?? 0, end)
        ? Task.CompletedTask
        : _stream.StoreAsync(_seat, new PumpPlace(_subscriber.Next, end), cancellationToken);

    private void Resume(StreamMessage head)
    {
        _hasBegun = true;
        if (_stream.Load(_seat) is { } place && head.Offset <= place.Until)
        {
            _subscriber.MoveTo(place.Next, isBehind: place.Next.FirstIndexIn(head) != EventPosition.End);
        }
    }

    /// <returns><see langword="null"/> if the subscriber did not need the message, or is a client, which keeps its position itself.</returns>
    private PumpPlace? PlaceAfter(StreamMessage message, ulong until) => !_seat.IsClient && _subscriber.Next == EventPosition.After(message) ? new PumpPlace(_subscriber.Next, until) : null;
}
