using System.Globalization;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;

namespace Chirps.Grains.DurableStream;

/// <summary>Tells the channels that were created while this silo was stopped from those that it knew. Its subscriptions are owed all their messages. One call at a time.</summary>
/// <remarks>The creation time of the newest known channel is a record in the broadcast channel, so it needs no disk and no clock of this silo.</remarks>
internal sealed class SeenChannels(DurableStreamOptions options, ReadServices reading)
{
    /// <summary>A channel counts as known after this time, in which its subscriptions get a record in it.</summary>
    private static readonly TimeSpan _settleTime = TimeSpan.FromSeconds(5);

    private IChannelStore? _store;
    private string[] _records = [];
    private ulong _known = ulong.MaxValue;
    private (ulong CreatedAt, long Since)? _settling;

    private string Prefix => DurableChannels.SeenPrefixOf(options.SiloReader);

    public bool WasMissed(ChannelSummary channel) => channel.CreatedAt > _known;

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

    private async Task LoadAsync(IChannelStore store, ulong newest)
    {
        // First, because it creates the broadcast channel.
        var isReplaced = await (reading.Backend()?.StoreWatch?.IsReplacedAsync(store) ?? Task.FromResult(false));
        var (prefix, records) = (Prefix, await store.TryListReadersAsync(DurableChannels.Broadcast, CancellationToken.None));
        _records = [.. records.Select(static record => record.Name).Where(name => name.StartsWith(prefix, StringComparison.Ordinal))];
        var recorded = _records.Max(name => ulong.TryParse(name[prefix.Length..], CultureInfo.InvariantCulture, out var time) ? time : (ulong?)null);
        (_known, _settling) = (recorded ?? (isReplaced ? 0 : newest), null);
        await (recorded is null ? RecordAsync(store) : Task.CompletedTask);
        _store = store;
    }

    private async Task RecordAsync(IChannelStore store)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"{Prefix}{_known}");
        _records = [.. _records, name];
        try
        {
            await store.RegisterAsync(DurableChannels.Broadcast, new ReaderRecord(ReaderKind.Unlisted, name), CancellationToken.None);
            await Task.WhenAll(_records.Except([name]).Select(former => store.RemoveReaderAsync(DurableChannels.Broadcast, former, CancellationToken.None)));
            _records = [name];
        }
        catch (StoreException exception) when (exception.IsAnswer)
        {
            // A store that takes no record can still be read.
            _records = _records[..^1];
        }
    }
}
