using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.DeadLetters;

/// <summary>Counts the waiting dead letters of all channels. Open pages ask every few seconds, so a count is kept until its letters or marks change. Thread-safe.</summary>
internal sealed class DeadLetterCounter
{
    /// <summary>A node of 0.6.0 resends without a mark, which no summary shows.</summary>
    private static readonly TimeSpan _keptFor = TimeSpan.FromMinutes(5);

    private volatile Dictionary<string, Counted> _known = [];

    /// <exception cref="StoreException">The store failed.</exception>
    public async Task<IReadOnlyList<DeadLetterCount>> CountAsync(ChannelBackend backend, IChannelStore store, IReadOnlyList<ChannelSummary> all, CancellationToken cancellationToken)
    {
        var time = backend.Reading.Time;
        var channels = all.ToDictionary(static channel => channel.Name);
        var counts = new Dictionary<string, Counted>();
        foreach (var (name, letters) in channels.Where(static channel => DurableChannels.HasDeadLetters(channel.Key) && !DurableChannels.IsArchive(channel.Key)))
        {
            var marks = channels.GetValueOrDefault(DurableChannels.SettledOf(name));
            if (_known.GetValueOrDefault(name) is { } known && (known.Letters, known.Marks) == (letters, marks) && time.GetElapsedTime(known.At) < _keptFor)
            {
                counts[name] = known;
                continue;
            }

            try
            {
                var list = await DeadLetterList.OpenAsync(backend, store, name, cancellationToken).ConfigureAwait(false);
                counts[name] = new Counted(letters, marks, time.GetTimestamp(), await list.CountAsync(cancellationToken).ConfigureAwait(false));
            }
            catch (ChannelException exception) when (exception.Fault == ChannelFault.UnknownChannel)
            {
                // The channel was deleted in the meantime.
            }
        }

        _known = counts;
        return [.. counts.Values.Select(static one => one.Count).OfType<DeadLetterCount>().OrderBy(static count => count.Channel, StringComparer.Ordinal)];
    }

    private sealed record Counted(ChannelSummary Letters, ChannelSummary? Marks, long At, DeadLetterCount? Count);
}
