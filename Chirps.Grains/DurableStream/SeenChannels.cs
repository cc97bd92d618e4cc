using System.Globalization;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Grains.DurableStream;

/// <summary>Tells the channels that were created while this silo was stopped from those that it knew. Its subscriptions are owed all their messages. One call at a time.</summary>
/// <remarks>The creation time of the newest known channel is a record in the broadcast channel. Without one, the node's disk may show that the store is new.</remarks>
internal sealed class SeenChannels(DurableStreamOptions options, ReadServices reading)
{
    /// <summary>A channel counts as known after this time, in which its subscriptions get a record in it.</summary>
    private static readonly TimeSpan _settleTime = TimeSpan.FromSeconds(5);

    private IChannelStore? _store;
    private ulong _known = ulong.MaxValue;
    private (ulong CreatedAt, long Since)? _settling;

    /// <summary>That of this silo, and that of its service for a silo with a new name.</summary>
    private string[] Prefixes => [.. new[] { options.SiloReader, options.ServiceReader }.OfType<string>().Select(DurableChannels.SeenPrefixOf)];

    /// <summary>Whether there is no sign that a silo of this name has run before.</summary>
    public bool IsNewSilo { get; private set; }

    public bool WasMissed(ChannelSummary channel) => channel.CreatedAt > _known;

    /// <summary>Returns whether a channel is newer than all that a service has recorded. Any thread.</summary>
    public static async Task<bool> IsNewToAsync(IChannelStore store, string channel, string service)
    {
        var records = await store.TryListReadersAsync(DurableChannels.Broadcast, CancellationToken.None);
        var known = records.Max(record => TimeOf(record, DurableChannels.SeenPrefixOf(service)));
        var state = await store.DescribeAsync(channel, ExactEnds.None, CancellationToken.None);
        return state?.Summary.CreatedAt > known;
    }

    /// <summary>Takes the current list of a store.</summary>
    /// <exception cref="StoreException">The store did not answer.</exception>
    public async Task TakeAsync(IChannelStore store, IReadOnlyList<ChannelSummary> channels)
    {
        var newest = channels.Select(static channel => channel.CreatedAt).DefaultIfEmpty().Max();
        if (store != _store)
        {
            await LoadAsync(store, newest);
        }

        if (_settling is var (createdAt, since) && options.Time.GetElapsedTime(since) >= _settleTime)
        {
            (_known, _settling) = (createdAt, null);
            await RecordAsync(store);
        }

        if (newest > _known)
        {
            _settling ??= (newest, options.Time.GetTimestamp());
        }
    }

    private static ulong? TimeOf(ReaderRecord record, string prefix)
        => record.Name.StartsWith(prefix, StringComparison.Ordinal) && ulong.TryParse(record.Name[prefix.Length..], CultureInfo.InvariantCulture, out var time) ? time : null;

    private async Task LoadAsync(IChannelStore store, ulong newest)
    {
        // First, because it creates the broadcast channel.
        var isReplaced = await (reading.Backend()?.StoreWatch?.IsReplacedAsync(store) ?? Task.FromResult(false));
        var records = await store.TryListReadersAsync(DurableChannels.Broadcast, CancellationToken.None);
        var recorded = Prefixes.Select(prefix => records.Max(record => TimeOf(record, prefix))).ToArray();
        var remembered = isReplaced ? 0 : reading.Backend()?.UnusedAt;
        (_known, _settling) = (recorded[0] ?? Math.Min(remembered ?? recorded[^1] ?? newest, newest), null);
        IsNewSilo = (recorded[0] ?? remembered) is null;
        await (recorded[0] is null ? RecordAsync(store) : Task.CompletedTask);
        _store = store;
    }

    private async Task RecordAsync(IChannelStore store)
    {
        try
        {
            var records = await store.ListReadersAsync(DurableChannels.Broadcast, CancellationToken.None);
            foreach (var prefix in Prefixes.Where(prefix => !records.Any(record => TimeOf(record, prefix) >= _known)))
            {
                await store.RegisterAsync(DurableChannels.Broadcast, new ReaderRecord(ReaderKind.Unlisted, prefix + _known.ToString(CultureInfo.InvariantCulture)), CancellationToken.None);
                await Task.WhenAll(records.Where(record => TimeOf(record, prefix) < _known).Select(old => store.RemoveReaderAsync(DurableChannels.Broadcast, old.Name, CancellationToken.None)));
            }
        }
        catch (StoreException exception) when (exception.IsAnswer)
        {
            // A store that takes no record can still be read.
        }
    }
}
