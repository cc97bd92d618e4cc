using Chirps.Channels.Stores;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Adapter;

/// <summary>
/// Polls one partition, and finds where to continue if messages were removed, are damaged, or were lost by the server. Its state is the history of the reader, for which two polls can run at once.
/// </summary>
internal readonly struct PartitionPoller(IggyStore store, ReadHistory history)
{
    /// <summary>How often to check, on the same connection, whether the offsets have started again.</summary>
    private const long CheckMilliseconds = 5000;

    /// <summary>The number of attempts before messages count as lost that the embedded server counts but does not return. Other servers are asked repeatedly anyway.</summary>
    private const int LostTries = 5;

    /// <summary>From this many outstanding polls on, it is cheaper to look up the end of a backlog than to check each of them.</summary>
    private const ulong BacklogPolls = 4;

    /// <summary>The size of an answer that is requested from servers that do not limit it themselves.</summary>
    private const long AnswerBytes = 4 * 1024 * 1024;

    /// <summary>The number of messages that are requested from them while their size is unknown.</summary>
    private const int FirstCount = 8;

    private static readonly TimeSpan _lostPause = TimeSpan.FromMilliseconds(200);

    private IggyClient Client => store.Client;

    private bool IsChecked => history.IsCheckedOn(store.Connection);

    /// <summary>On a new connection, the newest message that was read must still have its offset. On the same connection, an earlier one is checked.</summary>
    /// <returns>Where to continue if the offsets have started again: the first message stored later than the missing one. Otherwise <see langword="null"/>.</returns>
    public async Task<ulong?> CheckAsync(CancellationToken cancellationToken)
    {
        var isKnown = IsChecked;
        await Client.ConnectAsync(cancellationToken).ConfigureAwait(false);
        return await CheckAsync(isKnown ? history.Earlier : history.Newest, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Requests messages from an offset on, unless a held poll has already returned them.</summary>
    /// <exception cref="IggyException">The server cannot be reached, refused the request, or can read nothing from the offset to the end; see <see cref="DamageFinder.IsDamage"/>.</exception>
    public async Task<PartitionAnswer> PollAsync(ulong from, int count, PolledMessages? held, CancellationToken cancellationToken)
    {
        if (held is not null && IsChecked && !Client.HasRepeats(held, from) && Client.DoubtfulSkips(held, from) == 0)
        {
            // In a cluster, the client repeats a held poll at another server, whose partition may have replaced the one that was read.
            if (!Client.IsEmbedded)
            {
                return await VerifyAsync(from, held, cancellationToken).ConfigureAwait(false);
            }

            history.Remember(held);
            return new PartitionAnswer(held, from);
        }

        held?.Dispose();
        if (!Client.IsEmbedded)
        {
            count = (int)Math.Clamp(history.MessageBytes == 0 ? FirstCount : AnswerBytes / history.MessageBytes, 1, count);
        }

        for (var tries = 1; ; tries++)
        {
            try
            {
                var polled = await Client.PollAscendingAsync(store.Stream, history.Channel, history.Partition, PollingStrategy.FromOffset(from), count, cancellationToken)
                    .ConfigureAwait(false);
                if (polled.Count == 0 ? NeedsConfirmation(from, polled.CurrentOffset) : Client.DoubtfulSkips(polled, from) > 0)
                {
                    polled.Dispose();
                    polled = await PollConfirmedAsync(PollingStrategy.FromOffset(from), count, cancellationToken).ConfigureAwait(false);
                    history.ConfirmedAt = Environment.TickCount64;
                }

                if (polled.Count > 0 && IsChecked)
                {
                    return await VerifyAsync(from, polled, cancellationToken).ConfigureAwait(false);
                }

                polled.Dispose();

                // After a reconnect, check the partition before using the answer.
                var answer = IsChecked ? await WithoutMessagesAsync(from, polled.CurrentOffset, cancellationToken).ConfigureAwait(false) : new PartitionAnswer(null, from);
                if (!answer.IsLost || !Client.IsEmbedded || tries >= LostTries)
                {
                    return answer;
                }

                await Task.Delay(_lostPause, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException exception) when (GivenUpRanges.EndOf(exception) is { } next)
            {
                await FetchEndAsync(cancellationToken).ConfigureAwait(false);
                return new PartitionAnswer(null, IsChecked ? next : from);
            }
            catch (IggyException exception) when (DamageFinder.IsDamage(exception) && count > 1)
            {
                // Read the messages before the damaged one first.
                count /= 2;
            }
            catch (IggyException exception) when (DamageFinder.IsCorrupt(exception))
            {
                var end = await FetchEndAsync(cancellationToken).ConfigureAwait(false);
                var finder = new DamageFinder(history.Channel, history.Partition);
                return new PartitionAnswer(null, await finder.BehindAsync(Client, store.Stream, from, end, exception, cancellationToken).ConfigureAwait(false));
            }
        }
    }

    /// <summary>Returns the end according to an empty answer. The server reports 0 both for an empty partition and for one with a single message.</summary>
    private static ulong EndOf(ulong from, ulong currentOffset) => currentOffset == 0 ? Math.Min(from, 1) : currentOffset + 1;

    private Task<PolledMessages> PollConfirmedAsync(PollingStrategy strategy, int count, CancellationToken cancellationToken)
        => Client.PollConfirmedAsync(store.Stream, history.Channel, history.Partition, strategy, count, cancellationToken);

    private async Task<ulong> FetchEndAsync(CancellationToken cancellationToken)
        => history.End = (await store.DescribeAsync(history.Channel, history.Partition, cancellationToken).ConfigureAwait(false))?.End ?? 0;

    /// <summary>Whether an empty answer says more than that the reader is at the end, where it only waits.</summary>
    private bool NeedsConfirmation(ulong from, ulong currentOffset)
    {
        if (history.End > from || EndOf(from, currentOffset) != from)
        {
            return true;
        }

        // Otherwise, a reader at the start would never learn that all its reads fail.
        return currentOffset == 0 && Environment.TickCount64 - history.ConfirmedAt >= CheckMilliseconds;
    }

    /// <summary>Accepts polled messages if they continue those that were read. Between two polls, the partition may have been replaced and filled beyond the position.</summary>
    private async ValueTask<PartitionAnswer> VerifyAsync(ulong from, PolledMessages polled, CancellationToken cancellationToken)
    {
        try
        {
            if (from > history.Newest?.Offset && history.Earlier is { } mark && !WasThereAtCheck(polled))
            {
                var sameUntil = await FindEndOfBacklogAsync(from, polled, cancellationToken).ConfigureAwait(false);
                if (await CheckAsync(mark, cancellationToken).ConfigureAwait(false) is { } first)
                {
                    polled.Dispose();
                    return PartitionAnswer.Restart(first);
                }

                history.SameUntil = sameUntil;
            }
        }
        catch
        {
            polled.Dispose();
            throw;
        }

        history.Remember(polled);
        return new PartitionAnswer(polled, from);
    }

    /// <summary>A partition that has replaced the checked one has only later messages. So one check serves a whole backlog.</summary>
    private bool WasThereAtCheck(PolledMessages polled) => polled.TryGetFirst(out var first) && first.BrokerMicroseconds <= history.SameUntil;

    /// <returns>When the newest message was stored; 0 unless several more polls are needed to reach it.</returns>
    private async ValueTask<ulong> FindEndOfBacklogAsync(ulong from, PolledMessages polled, CancellationToken cancellationToken)
    {
        if (!Client.IsEmbedded || polled.CurrentOffset < from + (BacklogPolls * (ulong)polled.Count))
        {
            return 0;
        }

        try
        {
            using var newest = await PollConfirmedAsync(PollingStrategy.FromOffset(polled.CurrentOffset), 1, cancellationToken).ConfigureAwait(false);
            return newest.TryGetFirst(out var message) ? message.BrokerMicroseconds : 0;
        }
        catch (IggyException exception) when (DamageFinder.IsDamage(exception))
        {
            // The reader reports that when it gets there.
            return 0;
        }
    }

    private async Task<PartitionAnswer> WithoutMessagesAsync(ulong from, ulong currentOffset, CancellationToken cancellationToken)
    {
        var (channel, partition, end) = (history.Channel, history.Partition, EndOf(from, currentOffset));

        // The partition ends before the requested offset: it was emptied, or has lost its newest messages.
        if (end < from)
        {
            var first = await CheckAsync(history.Newest, cancellationToken).ConfigureAwait(false);
            return PartitionAnswer.Restart(first ?? await SinceStartAsync(end, cancellationToken).ConfigureAwait(false));
        }

        // After one message, a current offset of 0 does not show whether the partition was emptied. Check whether that message still exists.
        if (currentOffset == 0 && from == 1 && await CheckAsync(history.Newest, cancellationToken).ConfigureAwait(false) is { } restart)
        {
            return PartitionAnswer.Restart(restart);
        }

        history.End = end;
        if (end == from)
        {
            return new PartitionAnswer(null, from);
        }

        // It ends after the offset but has returned no messages, so these were removed.
        var oldest = await store.FirstAsync(channel, partition, cancellationToken).ConfigureAwait(false) ?? end;
        if (oldest <= from)
        {
            var first = await CheckAsync(history.Newest, cancellationToken).ConfigureAwait(false);
            return PartitionAnswer.Restart(first ?? throw Client.Doubt(store.Stream, channel, partition, from, end - 1));
        }

        var isCounted = oldest >= end && await store.DescribeAsync(channel, partition, cancellationToken).ConfigureAwait(false) is { Messages: > 0 };

        // Iggy 0.8 never returns such messages again. Later versions are not known to lose them.
        if (isCounted && Client is { Dialect: not IggyDialect.Classic, IsEmbedded: false })
        {
            throw Client.Doubt(store.Stream, channel, partition, from, end - 1);
        }

        return new PartitionAnswer(null, oldest) { IsLost = isCounted };
    }

    /// <returns>Where to continue if a message that was read no longer exists.</returns>
    private async Task<ulong?> CheckAsync(ReadMark? mark, CancellationToken cancellationToken)
    {
        var (connection, newest) = (store.Connection, history.Newest);
        ulong? first = null;
        if (mark is not null && !await IsThereAsync(mark, cancellationToken).ConfigureAwait(false))
        {
            // Get the end before the search, so that messages stored in the meantime are not skipped.
            var end = await FetchEndAsync(cancellationToken).ConfigureAwait(false);
            first = await SinceAsync(mark.StoredAt + 1, end, cancellationToken).ConfigureAwait(false);
        }

        history.Checked(connection, newest, isRestart: first is not null, CheckMilliseconds);
        return first;
    }

    /// <summary>
    /// Finds where to continue if the position of a reader is after the end and this process has not read the partition before: the server lost messages while the reader was stopped. Messages
    /// stored since the server started cannot have been read.
    /// </summary>
    private async Task<ulong> SinceStartAsync(ulong end, CancellationToken cancellationToken)
    {
        try
        {
            var stats = await Client.GetStatsAsync(cancellationToken).ConfigureAwait(false);
            return Math.Min(end, await SinceAsync(stats.StartMicroseconds, end, cancellationToken).ConfigureAwait(false));
        }
        catch (IggyException exception) when (exception.Failure == IggyFailure.Malformed || exception.Status is IggyStatus.Unauthorized or IggyStatus.FeatureUnavailable or IggyStatus.InvalidCommand)
        {
            // Some accounts may not request the statistics.
            return end;
        }
    }

    private async Task<ulong> SinceAsync(ulong microseconds, ulong end, CancellationToken cancellationToken)
    {
        try
        {
            using var later = await PollConfirmedAsync(PollingStrategy.FromTime(IggyTime.ToInstant(microseconds)), 1, cancellationToken).ConfigureAwait(false);
            return later.TryGetFirst(out var message) ? message.Offset : end;
        }
        catch (IggyException exception) when (DamageFinder.IsDamage(exception))
        {
            // It is better to read messages again than to miss them.
            return 0;
        }
    }

    private async Task<bool> IsThereAsync(ReadMark mark, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await PollConfirmedAsync(PollingStrategy.FromOffset(mark.Offset), 1, cancellationToken).ConfigureAwait(false);
            if (polled.TryGetFirst(out var message))
            {
                return mark.Fits(message);
            }

            return polled.CurrentOffset >= mark.Offset && polled.CurrentOffset > 0;
        }
        catch (IggyException exception) when (DamageFinder.IsDamage(exception))
        {
            // The message exists but is damaged, so it is still the same partition.
            return true;
        }
    }
}
