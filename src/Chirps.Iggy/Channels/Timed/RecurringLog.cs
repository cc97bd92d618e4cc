using System.Text.Json;
using System.Text.Json.Serialization;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;

namespace Chirps.Channels.Timed;

/// <summary>How far a recurring message has come.</summary>
/// <param name="Schedule">The expression and the time zone of the node that stored it.</param>
/// <param name="DoneUntil">No occurrence up to this time has to be published.</param>
/// <param name="Next">The occurrence after that.</param>
/// <param name="LastDueAt">The last published occurrence; <see langword="null"/> before the first one.</param>
internal sealed record RecurringProgress(string Schedule, DateTimeOffset DoneUntil, DateTimeOffset Next, DateTimeOffset? LastDueAt);

/// <summary>The channel of one recurring message, whose newest record is its progress. All methods throw <see cref="StoreException"/> if the store fails.</summary>
internal sealed partial class RecurringLog(IChannelStore store, string channel)
{
    /// <summary>The channel is emptied at this length. A retention would also remove the only record of a rare or resting message.</summary>
    public const int RecordsMax = 1000;

    /// <returns><see langword="null"/> if there is no readable record.</returns>
    public async Task<RecurringProgress?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var newest = await store.FindAsync(channel, 0, Seek.Newest, 1, cancellationToken).ConfigureAwait(false);
            return newest.TryGetFirst(out var record) ? JsonSerializer.Deserialize(record.Payload, ProgressJson.Default.RecurringProgress) : null;
        }
        catch (Exception exception) when (exception is StoreException { Fault: StoreFault.NoChannel or StoreFault.Damaged } or JsonException)
        {
            return null;
        }
    }

    /// <summary>Returns when the channel was created; <see langword="null"/> if it does not exist.</summary>
    public async Task<DateTimeOffset?> CreatedAtAsync(CancellationToken cancellationToken)
    {
        var state = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false);
        return state is null ? null : IggyTime.ToInstant(state.Summary.CreatedAt);
    }

    public async Task WriteAsync(RecurringProgress progress, CancellationToken cancellationToken)
    {
        var state = await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false);
        if (state is null)
        {
            await store.EnsureAsync(channel, TimedChannels.LayoutOf(channel)!, cancellationToken).ConfigureAwait(false);
        }
        else if (state.Summary.Messages >= RecordsMax)
        {
            await TryEmptyAsync(cancellationToken).ConfigureAwait(false);
        }

        var payload = JsonSerializer.SerializeToUtf8Bytes(progress, ProgressJson.Default.RecurringProgress);
        IggyMessage[] record = [new(payload) { Id = DurableCodec.IdOf(store.NewMessageId()) }];
        await store.AppendAsync(channel, 0, record, new AppendWait { IsQuiet = true }, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Gives another store this progress, unless its own is further.</summary>
    public async Task MergeIntoAsync(IChannelStore other, CancellationToken cancellationToken)
    {
        var target = new RecurringLog(other, channel);
        var known = await target.ReadAsync(cancellationToken).ConfigureAwait(false);
        var own = await ReadAsync(cancellationToken).ConfigureAwait(false);
        if (own is not null && (known is null || known.DoneUntil < own.DoneUntil))
        {
            await target.WriteAsync(own, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task TryEmptyAsync(CancellationToken cancellationToken)
    {
        try
        {
            await store.EmptyAsync(channel, cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException refusal) when (refusal.Fault == StoreFault.Refused)
        {
            // Some accounts may not empty channels.
        }
    }

    [JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(RecurringProgress))]
    private sealed partial class ProgressJson : JsonSerializerContext;
}
