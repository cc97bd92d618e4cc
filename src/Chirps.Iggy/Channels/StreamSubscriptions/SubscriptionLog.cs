using System.Globalization;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.StreamSubscriptions;

/// <summary>Stores the subscriptions of a stream provider beside its events. Methods throw <see cref="StoreException"/>, and can be repeated then. One call at a time.</summary>
/// <remarks>
/// No store can remove single messages, so the log has numbered generations, each a channel. A compaction creates the next one, <em>then</em> reads and copies the older ones, and deletes them.
/// A writer appends to the newest one, and again if it finds a newer one afterwards. So neither needs a lock.
/// </remarks>
internal sealed class SubscriptionLog(ReadServices services, string events) : IDisposable
{
    /// <summary>A compaction must remove half of the records, and at least this many.</summary>
    private const int WasteMin = 1000;

    private readonly SortedList<long, LogGeneration> _generations = [];
    private readonly string _prefix = DurableChannels.SubscriptionsOf(events);

    /// <summary>The highest generation that has disappeared since the last refill; 0 for none.</summary>
    private long _gone;

    public SubscriptionSet Records { get; } = new();

    /// <summary>All records that were stored before this time are known.</summary>
    public DateTimeOffset? SyncedAt { get; private set; }

    public bool IsDamaged => _generations.Values.Any(static generation => generation.IsDamaged);

    public bool NeedsCompaction => _generations.Count > 1 || Newest?.Records > (2L * Records.Count) + WasteMin;

    private LogGeneration? Newest => _generations.Values.LastOrDefault();

    /// <summary>Stores records, reads those of others, and stores again what the store has lost.</summary>
    public async Task SyncAsync(IChannelStore store, IReadOnlyList<SubscriptionRecord> records, CancellationToken cancellationToken)
    {
        var now = services.Time.GetUtcNow();
        if (records.Count == 0 || Newest is null)
        {
            await ReadAsync(store, cancellationToken).ConfigureAwait(false);
        }

        await WriteAsync(store, [.. records.Select(WithVersion)], cancellationToken).ConfigureAwait(false);
        Records.ForgetEnded(now);
        for (var lost = FindLost(now); lost.Count > 0; lost = FindLost(now))
        {
            await WriteAsync(store, lost, cancellationToken).ConfigureAwait(false);
        }

        (_gone, SyncedAt) = (0, now);

        SubscriptionRecord WithVersion(SubscriptionRecord record)
            => record.Version > 0 ? record : record with { Version = Math.Max(now.UtcTicks, (Records.Find(record.Stream, record.Id)?.Version ?? 0) + 1) };
    }

    /// <summary>Leaves one generation, without replaced records and damage.</summary>
    public async Task CompactAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        if (_generations.Count == 1 || Newest is { IsDamaged: true })
        {
            await AddGenerationAsync(store, cancellationToken).ConfigureAwait(false);
        }

        var newest = Newest;
        var older = _generations.Values.SkipLast(1).Select(static generation => (Generation: generation, End: generation.Next)).ToArray();
        await WriteAsync(store, Records.All(source => source != newest), cancellationToken).ConfigureAwait(false);
        foreach (var (generation, end) in older.Where(static one => !one.Generation.IsGone))
        {
            // The handover of another store appends to any generation.
            await store.DeleteIfUnchangedAsync(generation.Name, end, cancellationToken).ConfigureAwait(false);
        }

        await ReadAsync(store, cancellationToken).ConfigureAwait(false);
    }

    public void Dispose() => _generations.Values.ToList().ForEach(Remove);

    private List<SubscriptionRecord> FindLost(DateTimeOffset now)
    {
        var missing = _gone > 0 ? Records.All(static source => source.IsGone) : [];
        if (Newest?.Number > _gone && now - SyncedAt > SubscriptionSet.EndedRetention)
        {
            // They have ended while this process was cut off, and a compaction has left no trace of that.
            missing.ForEach(Records.Forget);
            return [];
        }

        return missing;
    }

    private async Task WriteAsync(IChannelStore store, List<SubscriptionRecord> records, CancellationToken cancellationToken)
    {
        while (records.Count > 0)
        {
            if (Newest is not { } target)
            {
                await AddGenerationAsync(store, cancellationToken).ConfigureAwait(false);
                continue;
            }

            var isStored = await TryAppendAsync(store, target, records, cancellationToken).ConfigureAwait(false);
            await ReadAsync(store, cancellationToken).ConfigureAwait(false);
            if (target == Newest && !isStored)
            {
                throw Changed(target.Name);
            }

            if (target == Newest)
            {
                return;
            }
        }
    }

    /// <returns><see langword="false"/> if the generation was deleted.</returns>
    private async Task<bool> TryAppendAsync(IChannelStore store, LogGeneration target, List<SubscriptionRecord> records, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var payload in SubscriptionCodec.Write(records))
            {
                IggyMessage[] messages = [new(payload) { Id = DurableCodec.IdOf(services.Source.NewMessageId()) }];
                await store.AppendAsync(target.Name, 0, messages, default, cancellationToken).ConfigureAwait(false);
            }

            return true;
        }
        catch (StoreException exception) when (exception.IsMissing)
        {
            return false;
        }
    }

    private async Task AddGenerationAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"{_prefix}{(Newest?.Number ?? 0) + 1}");
        await store.EnsureAsync(name, new ChannelLayout(1, TimeSpan.MaxValue), cancellationToken).ConfigureAwait(false);
        await ReadAsync(store, cancellationToken).ConfigureAwait(false);
    }

    private async Task ReadAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        var listed = (await store.ListAsync(cancellationToken).ConfigureAwait(false)).Where(channel => NumberOf(channel) > 0).DistinctBy(NumberOf).ToDictionary(NumberOf);
        _generations.Values.Where(generation => !listed.ContainsKey(generation.Number)).ToList().ForEach(Remove);
        foreach (var (number, channel) in listed.OrderBy(static one => one.Key))
        {
            if (!_generations.TryGetValue(number, out var generation))
            {
                _generations[number] = generation = new LogGeneration(services, channel, number);
            }

            if (!await generation.ReadAsync(store, channel, Records, cancellationToken).ConfigureAwait(false))
            {
                Remove(generation);
                throw Changed(channel.Name);
            }
        }
    }

    private static StoreException Changed(string name) => new(StoreFault.Unreadable, $"Channel {name} was replaced during the request.");

    private long NumberOf(ChannelSummary channel)
        => channel.Name.StartsWith(_prefix, StringComparison.Ordinal) && long.TryParse(channel.Name.AsSpan(_prefix.Length), CultureInfo.InvariantCulture, out var number) ? number : 0;

    private void Remove(LogGeneration generation)
    {
        _generations.Remove(generation.Number);
        _gone = Math.Max(_gone, generation.Number);
        generation.Dispose();
    }
}
