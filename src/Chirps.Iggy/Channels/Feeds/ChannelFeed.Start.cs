using Chirps.Channels.Reading;
using Chirps.Channels.Stores;

namespace Chirps.Iggy.Channels;

/// <content>Finds where reading begins, and which messages lead there.</content>
public sealed partial class ChannelFeed
{
    /// <summary>Changes nothing if it fails.</summary>
    private async Task BeginAsync(IChannelStore store, IReadOnlyList<PartitionSummary> partitions, CancellationToken cancellationToken)
    {
        var next = _start.Group is not null ? new ulong[partitions.Count] : await _start.ResolveAsync(store, _channel, partitions, cancellationToken).ConfigureAwait(false);
        var starts = new PartitionStart[next.Length];
        for (var index = 0; index < next.Length; index++)
        {
            starts[index] = next[index] == 0 ? default : await CheckStartAsync(store, partitions[index], next[index], cancellationToken).ConfigureAwait(false);
        }

        (_next, _times) = (next, Array.ConvertAll(starts, static start => start.Time));
        _begin = new ChannelPlace([.. _next], [.. _times]);
        Update(partitions);
        foreach (var (index, start) in starts.Index())
        {
            if (start.Restart is { } first)
            {
                _ = GoBack(index, first);
            }
            else if (next[index] > 0)
            {
                _partitions[index].Cursor!.Mark(start.Before);
            }
        }
    }

    private async Task<PartitionStart> CheckStartAsync(IChannelStore store, PartitionSummary partition, ulong next, CancellationToken cancellationToken)
    {
        var before = await store.MarkAtAsync(_channel, partition.Id, next - 1, cancellationToken).ConfigureAwait(false);
        var hasExpired = next <= partition.CountedFirst;
        var (found, read) = (new PartitionPlace(next, before?.StoredAt ?? (hasExpired ? PartitionPlace.Expired : 0)), _start.Read?[(int)partition.Id] ?? default);
        var first = read == found || await read.ExistsAsync(store, _channel, partition.Id, cancellationToken).ConfigureAwait(false)
            ? next
            : await read.FindReplacementAsync(store, _channel, partition, cancellationToken).ConfigureAwait(false);
        return first < next ? new PartitionStart(read.Time, null, first) : new PartitionStart(found.Time, before, null);
    }

    /// <param name="Time">See <see cref="PartitionPlace.Time"/>.</param>
    /// <param name="Before">The message before the start.</param>
    /// <param name="Restart">Where to continue if the offsets have started again.</param>
    private readonly record struct PartitionStart(ulong Time, ReadMark? Before, ulong? Restart);
}
