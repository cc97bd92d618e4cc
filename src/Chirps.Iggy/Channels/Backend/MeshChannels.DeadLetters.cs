using System.Runtime.CompilerServices;
using Chirps.Channels.DeadLetters;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.Backend;

/// <content>Dead letters.</content>
internal sealed partial class MeshChannels
{
    public async Task<IReadOnlyList<DeadLetterCount>> CountDeadLettersAsync(CancellationToken cancellationToken)
    {
        var channels = await DiscoverAndRequestAsync((_, store) => store.ListAsync(cancellationToken), cancellationToken, ifUnused: static () => []).ConfigureAwait(false);
        return await CountDeadLettersAsync(channels, cancellationToken).ConfigureAwait(false);
    }

    public async IAsyncEnumerable<DeadLetterReport> ListDeadLettersAsync(string channel, DeadLetterFilter? filter, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        filter ??= new DeadLetterFilter();
        var list = await WithDeadLettersAsync(channel, filter, Task.FromResult, cancellationToken).ConfigureAwait(false);
        await foreach (var letter in list.ReadAsync(filter, cancellationToken).ConfigureAwait(false))
        {
            yield return letter.Report;
        }
    }

    public Task<int> ResendAsync(string channel, int? limit, CancellationToken cancellationToken)
        => ResendDeadLettersAsync(channel, new DeadLetterFilter { Limit = limit }, cancellationToken);

    public Task<int> ResendDeadLettersAsync(string channel, DeadLetterFilter filter, CancellationToken cancellationToken)
        => WithDeadLettersAsync(channel, filter, list => list.ResendAsync(filter, cancellationToken), cancellationToken);

    public Task<int> DiscardDeadLettersAsync(string channel, DeadLetterFilter filter, CancellationToken cancellationToken)
        => WithDeadLettersAsync(channel, filter, list => list.DiscardAsync(filter, cancellationToken), cancellationToken);

    /// <summary>Counts them for a known list of all channels.</summary>
    internal async Task<IReadOnlyList<DeadLetterCount>> CountDeadLettersAsync(IReadOnlyList<ChannelSummary> channels, CancellationToken cancellationToken)
        => channels.Count == 0 ? [] : await RequestAsync((backend, store) => backend.DeadLetters.CountAsync(backend, store, channels, cancellationToken)).ConfigureAwait(false);

    private Task<T> WithDeadLettersAsync<T>(string channel, DeadLetterFilter filter, Func<DeadLetterList, Task<T>> request, CancellationToken cancellationToken)
    {
        CheckName(channel, "channel");
        ArgumentNullException.ThrowIfNull(filter);
        ArgumentOutOfRangeException.ThrowIfLessThan(filter.Limit ?? 1, 1, "limit");
        if (!DurableChannels.HasDeadLetters(channel))
        {
            throw new ArgumentException($"channel: the name of a dead-letter channel must end with {DurableChannels.DeadLetterSuffix}");
        }

        return DiscoverAndRequestAsync(async (backend, store) =>
        {
            var list = await DeadLetterList.OpenAsync(backend, store, channel, cancellationToken).ConfigureAwait(false);
            return await request(list).ConfigureAwait(false);
        }, cancellationToken);
    }
}
