using System.Collections.Concurrent;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Channels.Timed.Core;
using Chirps.Iggy.Client;
using Chirps.Node;

namespace Chirps.Channels.Timed;

/// <summary>Reads the channel of one day. One call at a time. All methods throw <see cref="StoreException"/> if the store fails.</summary>
internal sealed class DayLog(ReadServices services, DateOnly day) : IDisposable
{
    private const int ReadRecordsMax = 4096;
    private const int ReadBytes = 1024 * 1024;

    /// <summary>Reading this much between two wanted records costs less than another request.</summary>
    private const int SkippedBytesMax = 16 * 1024;

    private const int ConcurrentReads = 4;

    private ulong _reportedUntil;

    public string Channel { get; } = TimedChannels.Of(day);

    public PartitionCursor Cursor { get; } = new(services, TimedChannels.Of(day), 0) { WaitMax = TimeSpan.FromMinutes(1) };

    public WaitingSet Waiting { get; private set; } = new();

    /// <summary>The offset before which all records are in <see cref="Waiting"/>.</summary>
    public ulong Next { get; private set; }

    /// <summary>Whether it logs and counts damaged records. Only the owner does, so that a list counts no loss again.</summary>
    public bool ReportsGaps { get; init; }

    /// <summary>Reads all records that were stored before this call.</summary>
    public async Task ReadToEndAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        PartitionAnswer answer;
        do
        {
            var end = await Cursor.FetchEndAsync(store, cancellationToken).ConfigureAwait(false);

            // Also without new records, because the channel can have been replaced by one that is not longer.
            answer = await Cursor.ReadAsync(store, Next, ReadCount(), cancellationToken).ConfigureAwait(false);
            Apply(answer);
            while (!answer.IsRestart && Next < end)
            {
                answer = await Cursor.ReadExistingAsync(store, Next, ReadCount(), cancellationToken).ConfigureAwait(false);
                Apply(answer);
            }
        }
        while (answer.IsRestart);
    }

    /// <summary>Reads the next records, if there are any.</summary>
    /// <returns>Whether there may be more.</returns>
    public async Task<bool> ReadMoreAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        var answer = await Cursor.ReadAsync(store, Next, ReadCount(), cancellationToken).ConfigureAwait(false);
        var before = Next;
        Apply(answer);
        return answer.IsRestart || (Next > before && Next < Cursor.End);
    }

    /// <summary>Returns the contents of messages, in the same order.</summary>
    public async Task<DelayedContent[]> FetchAsync(IChannelStore store, WaitingMessage[] messages, CancellationToken cancellationToken)
    {
        var wanted = messages.Select(static message => message.Offset).ToHashSet();
        var found = new ConcurrentDictionary<Guid, DelayedContent>();
        var options = new ParallelOptions { MaxDegreeOfParallelism = ConcurrentReads, CancellationToken = cancellationToken };
        try
        {
            await Parallel.ForEachAsync(RangesOf(wanted), options, ReadRangeAsync).ConfigureAwait(false);
            return Array.ConvertAll(messages, message => found.GetValueOrDefault(message.Id) ?? throw Changed(message));
        }
        catch (StoreException exception) when (exception.IsOfMessages)
        {
            // Reading from the start skips what is damaged.
            Reset();
            throw;
        }

        async ValueTask ReadRangeAsync((ulong From, ulong End) range, CancellationToken token)
        {
            for (var from = range.From; from < range.End;)
            {
                using var records = await store.FindAsync(Channel, 0, Seek.Offset(from), (int)(range.End - from), token).ConfigureAwait(false);
                from = Collect(records) ?? range.End;
            }
        }

        ulong? Collect(PolledMessages records)
        {
            ulong? next = null;
            foreach (var record in records)
            {
                next = record.Offset + 1;
                if (wanted.Contains(record.Offset) && DelayedRecords.ReadContent(record) is { } content)
                {
                    found[content.Id] = content;
                }
            }

            return next;
        }
    }

    /// <summary>Forgets what was read.</summary>
    public void Reset()
    {
        Waiting = new WaitingSet();
        Next = 0;
        Cursor.Begin();
        Cursor.Expect(0);
    }

    public void Dispose() => Cursor.Dispose();

    private StoreException Changed(WaitingMessage message)
        => new(StoreFault.Unreadable, $"Offset {message.Offset} of channel {Channel} no longer has the delayed message {message.Id}.");

    private int ReadCount() => Cursor.MessageBytes == 0 ? 1 : (int)Math.Clamp(ReadBytes / Cursor.MessageBytes, 1, ReadRecordsMax);

    /// <summary>Joins offsets that are near each other.</summary>
    private List<(ulong From, ulong End)> RangesOf(HashSet<ulong> offsets)
    {
        var skippedMax = (ulong)(SkippedBytesMax / Math.Max(1, Cursor.MessageBytes));
        var ranges = new List<(ulong From, ulong End)>();
        foreach (var offset in offsets.Order())
        {
            if (ranges is [.., var last] && offset - last.End <= skippedMax && offset - last.From < (ulong)ReadCount())
            {
                ranges[^1] = (last.From, offset + 1);
            }
            else
            {
                ranges.Add((offset, offset + 1));
            }
        }

        return ranges;
    }

    private void Apply(PartitionAnswer answer)
    {
        using var records = answer.Messages;
        if (answer.IsRestart)
        {
            // The records that are gone may have ended messages that still wait.
            Reset();
            return;
        }

        if (records is null)
        {
            SkipTo(answer.Next);
            return;
        }

        foreach (var record in records)
        {
            SkipTo(record.Offset);
            DelayedRecords.Apply(Waiting, record.Id, record.Offset, record.UserHeaders, record.Payload);
            Next = record.Offset + 1;
        }
    }

    private void SkipTo(ulong offset)
    {
        if (offset > Next && offset > _reportedUntil && ReportsGaps)
        {
            ChannelReader.LogMissing(services.Log, Next, offset - 1, 0, Channel);
            services.Losses?.Count(LossCause.Gap, Losses.Between(Next, offset));
            _reportedUntil = offset;
        }

        Next = Math.Max(Next, offset);
    }
}
