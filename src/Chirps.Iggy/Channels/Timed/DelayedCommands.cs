using System.Runtime.CompilerServices;
using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Channels.Timed.Core;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.Timed;

/// <summary>A waiting message, for operators.</summary>
internal sealed record DelayedSummary(Guid Id, DateTimeOffset DueAt, string Channel, string? Key, Guid MessageId, int Bytes);

/// <summary>What operators and tests do with delayed messages. It reads their days itself, so any node can serve a request. All methods throw <see cref="StoreException"/>.</summary>
internal sealed class DelayedCommands(ChannelBackend backend, IChannelStore store)
{
    public async Task<List<DelayedSummary>> ListAsync(string? channel, int limit, CancellationToken cancellationToken)
    {
        var listed = new List<DelayedSummary>();
        var batchSize = channel is null ? Math.Min(limit, ForwardPlan.BatchMessages) : ForwardPlan.BatchMessages;
        await foreach (var day in ReadDaysAsync(static _ => true, cancellationToken).ConfigureAwait(false))
        {
            foreach (var batch in ForwardPlan.Split(day.Waiting.DueAt(long.MaxValue), batchSize))
            {
                var contents = await day.FetchAsync(store, batch, cancellationToken).ConfigureAwait(false);
                listed.AddRange(contents.Where(content => channel is null || content.Channel == channel).Take(limit - listed.Count).Select(Summarize));
                if (listed.Count == limit)
                {
                    return listed;
                }
            }
        }

        return listed;
    }

    public async Task<bool> IsWaitingAsync(Guid id, CancellationToken cancellationToken)
    {
        var days = ReadDaysAsync(day => day == TimedChannels.DayOf(DelayedId.DueAt(id)), cancellationToken);
        return await days.AnyAsync(day => day.Waiting.Contains(id), cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Forwards the messages that would be due within a time, or all, and returns their number.</summary>
    public async Task<int> ForwardAsync(TimeSpan? within, CancellationToken cancellationToken)
    {
        // Rounded up like the ids, so that a message is included whose delay is exactly this time.
        var now = backend.Reading.Time.GetUtcNow().AddMilliseconds(1);
        var until = within < DateTimeOffset.MaxValue - now ? now + within.Value : DateTimeOffset.MaxValue;

        // All days are read first, so that messages which the handlers delay meanwhile keep waiting.
        var due = new List<(DateOnly Day, WaitingMessage[] Messages)>();
        await foreach (var day in ReadDaysAsync(day => day <= TimedChannels.DayOf(until), cancellationToken).ConfigureAwait(false))
        {
            due.Add((TimedChannels.DayOf(day.Channel)!.Value, [.. day.Waiting.DueAt(until.ToUnixTimeMilliseconds())]));
        }

        var forwarding = new Forwarding(backend.Link);
        foreach (var (date, messages) in due)
        {
            using var day = new DayLog(backend.Reading, date);
            foreach (var batch in ForwardPlan.Split(messages))
            {
                if (await forwarding.ForwardAsync(store, day, batch, cancellationToken).ConfigureAwait(false) is [var refused, ..])
                {
                    throw new ChannelException(ChannelFault.Refused, refused.Why);
                }
            }
        }

        return due.Sum(static day => day.Messages.Length);
    }

    private static DelayedSummary Summarize(DelayedContent content)
        => new(content.Id, DelayedId.DueAt(content.Id), content.Channel, content.Header.ChosenKey, content.Header.MessageId, content.Payload.Length);

    private async IAsyncEnumerable<DayLog> ReadDaysAsync(Func<DateOnly, bool> isWanted, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await backend.Link.MoveCommittedAsync(channel: null, cancellationToken).ConfigureAwait(false);
        var channels = await store.ListAsync(cancellationToken).ConfigureAwait(false);
        foreach (var date in TimedChannels.DaysAmong(channels.Where(static channel => channel.Messages > 0 || channel.MayBeBehind)).Where(isWanted))
        {
            using var day = new DayLog(backend.Reading, date);
            try
            {
                await day.ReadToEndAsync(store, cancellationToken).ConfigureAwait(false);
            }
            catch (StoreException finished) when (finished.Fault == StoreFault.NoChannel)
            {
                continue;
            }

            yield return day;
        }
    }
}
