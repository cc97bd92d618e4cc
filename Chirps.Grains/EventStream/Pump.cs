using Chirps.Channels.Stores;
using Chirps.Node;

namespace Chirps.Grains.EventStream;

/// <summary>
/// Delivers to one subscription, in order, while it has work. It takes the group's message if that is its next one, and otherwise reads from the partition: behind the group after a rewind, and
/// ahead of it while another subscriber holds the group up.
/// </summary>
internal sealed partial class Pump(ActiveStream stream, Subscription subscription)
{
    private static readonly TimeSpan _storePause = TimeSpan.FromMilliseconds(500);

    private readonly Subscriber _subscriber = new(stream.Services, subscription);
    private StreamCursor? _cursor;
    private bool _hasBegun;

    // The stream sets these with its lock held.

    /// <summary>Changes when another subscription continues this one, or its cluster ends.</summary>
    public Subscription Subscription { get; set; } = subscription;

    /// <summary>The group must not pass this offset.</summary>
    public ulong Owed { get; set; }

    public PumpPlace? Place { get; set; }

    public PumpState State { get; set; }

    public bool IsRunning { get; set; }

    public bool IsWaiting { get; set; }

    public bool IsRemoved { get; set; }

    /// <summary>Where the store lacks messages that the group may still have in memory. The pump waits for the group there.</summary>
    public ulong? GapAt { get; private set; }

    public bool IsClient { get; } = subscription.Grain.IsClient();

    private DeliveryServices Services => stream.Services;

    private StreamCursor Cursor => _cursor ??= new StreamCursor(stream.History, stream.Id);

    /// <summary>Runs until it has no work. Does not throw.</summary>
    public async Task RunAsync()
    {
        while (stream.WorkOf(this) is ({ } head, var offset))
        {
            try
            {
                await AdvanceAsync(head.Message, offset, head.Token);
            }
            catch (Exception exception)
            {
                // Not a failure of the subscriber. The readers of the store report their own.
                stream.Wait(this);
                await (exception is StoreException or OperationCanceledException or ObjectDisposedException or OrleansException or TimeoutException
                    ? Task.Delay(_storePause, head.Token)
                    : LoopGuard.PauseAsync("The delivery to a subscriber", exception, Services.Log, TimeProvider.System, head.Token)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Delivers the next owed messages, and first the earlier ones that the subscriber asks for.</summary>
    private async ValueTask AdvanceAsync(StreamMessage head, ulong offset, CancellationToken cancellationToken)
    {
        if (!_hasBegun)
        {
            Resume(head);
        }

        // A subscription that begins after the head may have to wait for an earlier one.
        var isSingle = offset == head.Offset && (Services.Options.EventsPerCallMax == 1 || !_subscriber.Needs(head));
        var page = isSingle ? new StreamPage([head], offset + 1) : await ReadAheadAsync(head, offset, cancellationToken);
        for (ArraySegment<StreamMessage> rest = page.Messages; rest.Count > 0 && !IsRemoved;)
        {
            if (_subscriber.IsBehind && _subscriber.Needs(rest[0]))
            {
                stream.Pass(this, rest[0].Offset);
                await RewindAsync(rest[0].Offset, cancellationToken);
            }
            else if (await AttemptAsync(rest, isRewind: false, cancellationToken) is > 0 and var done)
            {
                _subscriber.BeginAttempt();
                stream.Pass(this, rest[done - 1].Offset + 1, PlaceAfter(rest[done - 1], rest[done - 1].Offset));
                rest = rest[done..];
            }
        }

        GapAt = page.Gap?.Wanted;
        stream.Pass(this, GapAt ?? page.Next);
    }

    private async Task<StreamPage> ReadAheadAsync(StreamMessage head, ulong offset, CancellationToken cancellationToken)
    {
        var page = await Cursor.ReadAsync(Math.Max(offset, head.Offset + 1), stream.History.Keys.End, cancellationToken);
        return offset == head.Offset ? page with { Messages = [head, .. page.Messages] } : page;
    }

    /// <summary>Delivers from the subscriber's position up to an offset, or until it asks for another one.</summary>
    private async Task RewindAsync(ulong end, CancellationToken cancellationToken)
    {
        var (start, moves) = (_subscriber.Next.OffsetBefore(end), _subscriber.Moves);
        stream.Wait(this);
        await StoreRewindAsync(start, end, cancellationToken);
        for (var from = start ?? 0; from < end;)
        {
            var page = await Cursor.ReadAsync(from, end, cancellationToken);
            for (ArraySegment<StreamMessage> rest = page.Messages; rest.Count > 0;)
            {
                var done = await AttemptAsync(rest, isRewind: true, cancellationToken);
                stream.Note(this, done > 0 ? PlaceAfter(rest[done - 1], end) : null);
                rest = rest[done..];
                if (_subscriber.Moves != moves || IsRemoved)
                {
                    return;
                }
            }

            // A subscriber that asks for the oldest event misses nothing by what was removed before that.
            if (page.Gap is { } gap && (start is not null || _subscriber.Next.OffsetBefore(end) is not null))
            {
                Services.Node.Losses.Report(LossCause.Gap, Services.Channel, Losses.Between(gap.Wanted, gap.First));
                await _subscriber.ReportAsync(gap, cancellationToken);
            }

            from = page.Next;
        }

        (_subscriber.IsBehind, _cursor) = (false, null);
    }

    /// <summary>Orleans keeps a token only in the activation. Most tokens need no record, because the grain has missed nothing after them.</summary>
    private Task StoreRewindAsync(ulong? start, ulong end, CancellationToken cancellationToken) => IsClient || !Cursor.MayHave(start + 1 ?? 0, end)
        ? Task.CompletedTask
        : stream.StoreAsync(this, new PumpPlace(_subscriber.Next, end), cancellationToken);

    private void Resume(StreamMessage head)
    {
        _hasBegun = true;
        if (stream.Load(this) is { } place && head.Offset <= place.Until)
        {
            _subscriber.MoveTo(place.Next, isBehind: place.Next.FirstIndexIn(head) != EventPosition.End);
        }
    }

    /// <returns><see langword="null"/> if the subscriber did not need the message, or is a client, which keeps its position itself.</returns>
    private PumpPlace? PlaceAfter(StreamMessage message, ulong until) => !IsClient && _subscriber.Next == EventPosition.After(message) ? new PumpPlace(_subscriber.Next, until) : null;
}

/// <summary>The position of a subscriber. It matters until the group has passed the message at an offset.</summary>
internal readonly record struct PumpPlace(EventPosition Next, ulong Until);
