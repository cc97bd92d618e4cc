using System.Runtime.CompilerServices;
using Chirps.Channels.Backend;
using Chirps.Channels.Replaying;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.DeadLetters;

/// <summary>
/// The waiting dead letters of one channel, for one request. A letter waits if it is after the offset <see cref="DurableChannels.Resender"/> and not among the
/// <see cref="SettledLetters"/>. All methods throw <see cref="StoreException"/> or <see cref="ChannelException"/> if the store fails.
/// </summary>
internal sealed class DeadLetterList
{
    private const int CountedMax = 1000;
    private const int IdsPerMark = 1000;

    private readonly ChannelBackend _backend;
    private readonly IChannelStore _store;
    private readonly ChannelState _state;
    private readonly ulong[] _starts;
    private readonly SettledLetters _marks;
    private HashSet<Guid> _settled = [];

    private DeadLetterList(ChannelBackend backend, IChannelStore store, ChannelState state, ulong[] starts)
    {
        (_backend, _store, _state, _starts) = (backend, store, state, starts);
        _marks = new SettledLetters(backend, store, Channel);
    }

    private string Channel => _state.Summary.Name;

    /// <summary>Opens the list. Dead letters that are stored later are not part of it.</summary>
    public static async Task<DeadLetterList> OpenAsync(ChannelBackend backend, IChannelStore store, string channel, CancellationToken cancellationToken)
    {
        var state = await store.DescribeAsync(channel, ExactEnds.All, cancellationToken).ConfigureAwait(false) ?? throw MeshChannels.UnknownChannel(channel);
        var starts = state.Ends();
        var times = new List<DateTimeOffset?>();
        foreach (var partition in state.Partitions.Where(static partition => partition.End > 0))
        {
            var stored = await store.LoadProgressAsync(channel, partition.Id, DurableChannels.Resender, cancellationToken).ConfigureAwait(false) ?? 0;
            starts[partition.Id] = stored > partition.End ? 0 : stored;
            if (stored != partition.End)
            {
                // If the letter is damaged, its time is unknown, and all marks are read.
                times.Add(await store.TimeFromAsync(channel, partition.Id, starts[partition.Id], cancellationToken).ConfigureAwait(false) ?? DateTimeOffset.UnixEpoch.AddYears(1));
            }
        }

        var list = new DeadLetterList(backend, store, state, starts);
        if (times.Min() is { } oldest)
        {
            list._settled = await list._marks.ReadAsync(oldest, cancellationToken).ConfigureAwait(false);
        }

        return list;
    }

    /// <summary>Returns the selected letters, the oldest first. One that the store has twice is returned once.</summary>
    public async IAsyncEnumerable<StoredLetter> ReadAsync(DeadLetterFilter filter, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var selected = new HashSet<Guid>();
        await foreach (var letter in WaitingAsync(partition: null, cancellationToken).ConfigureAwait(false))
        {
            if (filter.Matches(letter.Report) && selected.Add(letter.Report.Id))
            {
                yield return letter;
            }

            if (selected.Count == filter.CountMax)
            {
                yield break;
            }
        }
    }

    /// <returns><see langword="null"/> if no letter waits.</returns>
    public async Task<DeadLetterCount?> CountAsync(CancellationToken cancellationToken)
    {
        DeadLetterCount? count = null;
        var next = _state.Partitions.Select(partition => Math.Max(_starts[partition.Id], partition.CountedFirst)).ToArray();
        await foreach (var letter in ReadAsync(new DeadLetterFilter { Limit = CountedMax }, cancellationToken).ConfigureAwait(false))
        {
            count = new DeadLetterCount(Channel, (count?.Waiting ?? 0) + 1, count?.OldestStoredAt ?? letter.Item.StoredAt);
            next[letter.Item.Partition] = letter.Item.Offset + 1;
        }

        var unread = _state.Partitions.Sum(partition => (long)(partition.End - next[partition.Id]));
        return count is { Waiting: CountedMax } ? count with { Waiting = CountedMax + unread } : count;
    }

    /// <returns>The number of resent letters.</returns>
    /// <exception cref="ChannelException">A message was not accepted. It still waits.</exception>
    public Task<int> ResendAsync(DeadLetterFilter filter, CancellationToken cancellationToken)
    {
        var sender = new DeadLetterSender(_backend, _store);
        return SettleAsync(ResendEachAsync(), cancellationToken);

        async IAsyncEnumerable<Guid[]> ResendEachAsync()
        {
            // Letters that must keep waiting do not count toward the limit.
            var letters = ReadAsync(filter with { Limit = null }, cancellationToken);
            var sent = letters.Where(async (letter, stop) => await sender.TrySendAsync(letter, stop).ConfigureAwait(false)).Take(filter.CountMax);
            await foreach (var letter in sent.WithCancellation(cancellationToken).ConfigureAwait(false))
            {
                yield return [letter.Report.Id];
            }

            sender.ThrowIfRefused();
        }
    }

    /// <returns>The number of discarded letters.</returns>
    public Task<int> DiscardAsync(DeadLetterFilter filter, CancellationToken cancellationToken)
        => SettleAsync(ReadAsync(filter, cancellationToken).Select(static letter => letter.Report.Id).Chunk(IdsPerMark), cancellationToken);

    private async Task<int> SettleAsync(IAsyncEnumerable<Guid[]> batches, CancellationToken cancellationToken)
    {
        var count = 0;
        await _marks.PrepareAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            await foreach (var ids in batches.ConfigureAwait(false))
            {
                await _marks.AddAsync(ids).ConfigureAwait(false);
                _settled.UnionWith(ids);
                count += ids.Length;
            }
        }
        finally
        {
            await TryAdvanceAsync().ConfigureAwait(false);
        }

        return count;
    }

    /// <summary>Moves the offset to the first waiting letter of each partition. That shortens later reading, and it is all that version 0.6.0 sees.</summary>
    private async Task TryAdvanceAsync()
    {
        try
        {
            foreach (var (partition, end, _, _) in _state.Partitions.Where(partition => _starts[partition.Id] < partition.End))
            {
                var first = await WaitingAsync((int)partition, CancellationToken.None).FirstOrDefaultAsync().ConfigureAwait(false);
                var done = first?.Item.Offset ?? end;
                if (done > _starts[partition])
                {
                    await _store.StoreProgressAsync(Channel, partition, DurableChannels.Resender, done, CancellationToken.None).ConfigureAwait(false);
                }
            }
        }
        catch (Exception exception) when (exception is StoreException or ChannelException)
        {
            // The marks have settled the letters. The next request moves the offset.
        }
    }

    private async IAsyncEnumerable<StoredLetter> WaitingAsync(int? partition, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var replay = new Replay(_backend, Channel, new ReplaySettings { Partition = partition });
        replay.Start(_state, _starts);
        await foreach (var item in replay.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            if (StoredLetter.Of(item, _backend.Self) is { } letter && !_settled.Contains(letter.Report.Id))
            {
                yield return letter;
            }
        }
    }
}
