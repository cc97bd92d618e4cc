using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Channels;

/// <summary>
/// Polls one partition, and finds where to continue if messages were removed, are damaged, or were lost by the server. It is the part of
/// <see cref="PartitionCursor"/> that needs only a client. It has no position, and supports two concurrent polls.
/// </summary>
internal sealed class PartitionPoller(string channel, uint partition, IggyConsumer consumer)
{
    /// <summary>How often to check, on the same connection, whether the offsets of the partition have started again.</summary>
    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(5);

    /// <summary>The number of attempts before messages count as lost that the server counts but does not return.</summary>
    private const int LostTries = 5;

    /// <summary>A larger message is not read again after each poll, only at the interval of checks.</summary>
    private const int SmallMarkBytes = 64 * 1024;

    private static readonly TimeSpan _lostPause = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private readonly DamageFinder _finder = new(channel, partition, consumer);

    // The newest message that was read, and the one that was the newest at the last
    // check. If one of them is gone, the offsets have started again; see CheckAsync.
    private ReadMark? _newest;
    private ReadMark? _earlier;
    private IggyClient? _client;
    private long _logins; // the connection of the client on which the partition was checked
    private long _checkedAt;
    private long _end;
    private bool _isMarked; // whether the message before the start position was requested
    private long _confirmedAt = Environment.TickCount64; // when an empty answer was last confirmed

    /// <summary>The offset after the newest message, as of the last answer.</summary>
    public ulong End => (ulong)Interlocked.Read(ref _end);

    /// <summary>Whether the partition was checked on the current connection.</summary>
    public bool IsChecked(IggyClient client)
    {
        lock (_gate)
        {
            return _client == client && _logins == client.Logins;
        }
    }

    /// <summary>Forgets the messages that were read, because the partition is on another server from now on.</summary>
    public void Begin()
    {
        lock (_gate)
        {
            (_newest, _earlier, _client, _isMarked) = (null, null, null, false);
        }
    }

    /// <summary>Sets an end that is known from elsewhere, so that an empty answer before it is not believed.</summary>
    public void Expect(ulong end) => Interlocked.Exchange(ref _end, (long)end);

    /// <summary>Makes the next check treat the partition as it does on a new connection.</summary>
    public void Invalidate()
    {
        lock (_gate)
        {
            _client = null;
        }
    }

    /// <summary>Remembers the message before a reader's start position, so that a replaced partition is also noticed before anything was read.</summary>
    public async ValueTask MarkAsync(IggyClient client, string stream, ulong position, CancellationToken cancellationToken)
    {
        if (_isMarked || position == 0 || _newest is not null)
        {
            return;
        }

        var mark = await FindAsync(client, stream, position - 1, cancellationToken).ConfigureAwait(false);
        lock (_gate)
        {
            (_newest, _earlier, _isMarked) = (_newest ?? mark, _earlier ?? mark, true);
        }
    }

    /// <summary>Whether a server has the newest message that was read, at its offset and with its time. It then has the same partition, as after a move of the store.</summary>
    public async Task<bool> HasNewestAsync(IggyClient client, string stream, CancellationToken cancellationToken)
        => _newest is { } newest && await FindAsync(client, stream, newest.Offset, cancellationToken).ConfigureAwait(false) == newest;

    /// <returns><see langword="null"/> if there is no readable message at the offset.</returns>
    public async Task<ReadMark?> FindAsync(IggyClient client, string stream, ulong offset, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await client.PollConfirmedAsync(consumer, stream, channel, partition, PollingStrategy.FromOffset(offset), 1, cancellationToken).ConfigureAwait(false);
            return LastOf(polled) is { } mark && mark.Offset == offset ? mark : null;
        }
        catch (IggyException exception) when (DamageFinder.IsDamage(exception))
        {
            return null;
        }
    }

    /// <summary>
    /// Checks that the partition still contains the messages that were read. Call it before each round of polls. On a new connection, the newest message that was read must still have its
    /// offset. On the same connection, an earlier one is checked, because the newest may already belong to a partition that was emptied and has grown again.
    /// </summary>
    /// <returns>Where to continue if the offsets have started again: the first message stored later than the missing one. Otherwise <see langword="null"/>.</returns>
    public async ValueTask<ulong?> CheckAsync(IggyClient client, string stream, CancellationToken cancellationToken)
    {
        var isKnown = IsChecked(client);
        if (isKnown && Environment.TickCount64 - Interlocked.Read(ref _checkedAt) < _checkInterval.TotalMilliseconds)
        {
            return null;
        }

        await client.ConnectAsync(cancellationToken).ConfigureAwait(false);
        return await CheckAsync(client, stream, isKnown ? _earlier : _newest, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Requests messages from an offset on, unless a held poll has already returned them.</summary>
    /// <exception cref="IggyException">The server cannot be reached, refused the request, or can read nothing from the offset to the end; see <see cref="DamageFinder.IsDamage"/>.</exception>
    public async Task<PartitionAnswer> PollAsync(IggyClient client, string stream, ulong from, int count, CancellationToken cancellationToken, PolledMessages? held = null)
    {
        if (held is not null && IsChecked(client) && client.DoubtfulSkips(held, from) == 0)
        {
            // In a cluster, the client repeats a held poll at another server, whose partition may have replaced the one that was read.
            if (!client.IsEmbedded)
            {
                return await VerifyAsync(client, stream, from, held, cancellationToken).ConfigureAwait(false);
            }

            Remember(held);
            return new PartitionAnswer(held, from);
        }

        held?.Dispose();
        for (var tries = 1; ; tries++)
        {
            try
            {
                var polled = await client.PollAsync(consumer, stream, channel, partition, PollingStrategy.FromOffset(from), count, false, cancellationToken).ConfigureAwait(false);
                if (polled.Count == 0 ? NeedsConfirmation(from, polled.CurrentOffset) : client.DoubtfulSkips(polled, from) > 0)
                {
                    polled.Dispose();
                    polled = await client.PollConfirmedAsync(consumer, stream, channel, partition, PollingStrategy.FromOffset(from), count, cancellationToken).ConfigureAwait(false);
                    Interlocked.Exchange(ref _confirmedAt, Environment.TickCount64);
                }

                if (polled.Count > 0 && IsChecked(client))
                {
                    return await VerifyAsync(client, stream, from, polled, cancellationToken).ConfigureAwait(false);
                }

                polled.Dispose();

                // After a reconnect, check the partition before using the answer.
                var answer = IsChecked(client)
                    ? await WithoutMessagesAsync(client, stream, from, polled.CurrentOffset, cancellationToken).ConfigureAwait(false)
                    : new PartitionAnswer(null, from);
                if (!answer.IsLost || tries >= LostTries)
                {
                    return answer;
                }

                await Task.Delay(_lostPause, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException exception) when (DamageFinder.IsDamage(exception) && count > 1)
            {
                // Read the messages before the damaged one first.
                count /= 2;
            }
            catch (IggyException exception) when (DamageFinder.IsCorrupt(exception))
            {
                var end = await FetchEndAsync(client, stream, cancellationToken).ConfigureAwait(false);
                return new PartitionAnswer(null, await _finder.BehindAsync(client, stream, from, end, exception, cancellationToken).ConfigureAwait(false));
            }
        }
    }

    /// <summary>Requests the end of the partition without reading messages.</summary>
    public async Task<ulong> FetchEndAsync(IggyClient client, string stream, CancellationToken cancellationToken)
    {
        var topic = await client.GetTopicFromPrimariesAsync(stream, channel, partition, cancellationToken).ConfigureAwait(false);
        var end = topic is { } found && found.Partitions.Count > partition ? ChannelStart.EndOf(found.Partitions[(int)partition]) : 0;
        Interlocked.Exchange(ref _end, (long)end);
        return end;
    }

    /// <summary>Returns the end according to an empty answer. The server reports 0 both for an empty partition and for one with a single message.</summary>
    private static ulong EndOf(ulong from, ulong currentOffset) => currentOffset == 0 ? Math.Min(from, 1) : currentOffset + 1;

    private static ReadMark? LastOf(PolledMessages polled)
    {
        var (offset, storedAt, bytes) = (0ul, 0ul, 0);
        foreach (var message in polled)
        {
            (offset, storedAt, bytes) = (message.Offset, message.BrokerMicroseconds, message.Payload.Length);
        }

        return polled.Count == 0 ? null : new ReadMark(offset, storedAt, bytes);
    }

    /// <summary>Whether an empty answer says more than that the reader is at the end, where it only waits.</summary>
    private bool NeedsConfirmation(ulong from, ulong currentOffset)
    {
        if (End > from || EndOf(from, currentOffset) != from)
        {
            return true;
        }

        // Otherwise, a reader at the start would never learn that all its reads fail.
        return currentOffset == 0 && Environment.TickCount64 - Interlocked.Read(ref _confirmedAt) >= _checkInterval.TotalMilliseconds;
    }

    /// <summary>Accepts polled messages if they continue those that were read. Between two polls, the partition may have been replaced and filled beyond the position.</summary>
    private async ValueTask<PartitionAnswer> VerifyAsync(IggyClient client, string stream, ulong from, PolledMessages polled, CancellationToken cancellationToken)
    {
        try
        {
            if (from > _newest?.Offset && _earlier is { Bytes: <= SmallMarkBytes } mark && await CheckAsync(client, stream, mark, cancellationToken).ConfigureAwait(false) is { } first)
            {
                polled.Dispose();
                return PartitionAnswer.Restart(first);
            }
        }
        catch
        {
            polled.Dispose();
            throw;
        }

        Remember(polled);
        return new PartitionAnswer(polled, from);
    }

    private async Task<PartitionAnswer> WithoutMessagesAsync(IggyClient client, string stream, ulong from, ulong currentOffset, CancellationToken cancellationToken)
    {
        var end = EndOf(from, currentOffset);
        // The partition ends before the requested offset: it was emptied, or has lost its newest messages.
        if (end < from)
        {
            var first = await CheckAsync(client, stream, _newest, cancellationToken).ConfigureAwait(false);
            return PartitionAnswer.Restart(first ?? await SinceStartAsync(client, stream, end, cancellationToken).ConfigureAwait(false));
        }

        // After one message, a current offset of 0 does not show whether the partition was emptied. Check whether that message still exists.
        if (currentOffset == 0 && from == 1 && await CheckAsync(client, stream, _newest, cancellationToken).ConfigureAwait(false) is { } restart)
        {
            return PartitionAnswer.Restart(restart);
        }

        Interlocked.Exchange(ref _end, (long)end);
        // If it ends after the offset but returned no messages, these were removed.
        if (end == from)
        {
            return new PartitionAnswer(null, from);
        }

        var oldest = await ChannelStart.FirstAsync(client, stream, channel, partition, end, cancellationToken).ConfigureAwait(false);
        if (oldest <= from)
        {
            var first = await CheckAsync(client, stream, _newest, cancellationToken).ConfigureAwait(false);
            return PartitionAnswer.Restart(first ?? throw ConfirmedPolls.Doubt(channel, partition));
        }

        var topic = oldest < end ? null : await client.GetTopicFromPrimariesAsync(stream, channel, partition, cancellationToken).ConfigureAwait(false);
        var isCounted = topic?.Partitions.ElementAtOrDefault((int)partition)?.Messages > 0;

        // Iggy 0.8 never returns such messages again. Later versions are not known to lose them.
        if (isCounted && client is { Dialect: not IggyDialect.Classic, IsEmbedded: false })
        {
            throw ConfirmedPolls.Doubt(channel, partition);
        }

        return new PartitionAnswer(null, oldest) { IsLost = isCounted };
    }

    /// <returns>Where to continue if a message that was read no longer exists.</returns>
    private async Task<ulong?> CheckAsync(IggyClient client, string stream, ReadMark? mark, CancellationToken cancellationToken)
    {
        // Read before the request: after a reconnect in between, IsChecked detects another number of logins, and the check is repeated.
        var (logins, newest) = (client.Logins, _newest);
        ulong? first = null;
        if (mark is not null && !await IsThereAsync(client, stream, mark, cancellationToken).ConfigureAwait(false))
        {
            // Get the end before the search, so that messages stored in the meantime are not skipped.
            var end = await FetchEndAsync(client, stream, cancellationToken).ConfigureAwait(false);
            first = await SinceAsync(client, stream, mark.StoredAt + 1, end, cancellationToken).ConfigureAwait(false);
        }

        lock (_gate)
        {
            (_client, _logins, _earlier) = (client, logins, first is null ? newest : null);
            if (first is not null)
            {
                (_newest, _isMarked) = (null, false);
            }

            Interlocked.Exchange(ref _checkedAt, Environment.TickCount64);
        }

        return first;
    }

    /// <summary>
    /// Finds where to continue if the position of a reader is after the end and this process has not read the partition before: the server lost messages while the reader was stopped. Messages
    /// stored since the server started cannot have been read.
    /// </summary>
    private async Task<ulong> SinceStartAsync(IggyClient client, string stream, ulong end, CancellationToken cancellationToken)
    {
        try
        {
            var stats = await client.GetStatsAsync(cancellationToken).ConfigureAwait(false);
            return Math.Min(end, await SinceAsync(client, stream, stats.StartMicroseconds, end, cancellationToken).ConfigureAwait(false));
        }
        catch (IggyException exception) when (exception.Failure == IggyFailure.Malformed || exception.Status is IggyStatus.Unauthorized or IggyStatus.FeatureUnavailable or IggyStatus.InvalidCommand)
        {
            // Some accounts may not request the statistics.
            return end;
        }
    }

    private async Task<ulong> SinceAsync(IggyClient client, string stream, ulong microseconds, ulong end, CancellationToken cancellationToken)
    {
        try
        {
            using var later = await client.PollConfirmedAsync(consumer, stream, channel, partition, PollingStrategy.FromTime(IggyTime.ToInstant(microseconds)), 1, cancellationToken)
                .ConfigureAwait(false);
            return later.TryGetFirst(out var message) ? message.Offset : end;
        }
        catch (IggyException exception) when (DamageFinder.IsDamage(exception))
        {
            // It is better to read messages again than to miss them.
            return 0;
        }
    }

    private async Task<bool> IsThereAsync(IggyClient client, string stream, ReadMark mark, CancellationToken cancellationToken)
    {
        try
        {
            using var polled = await client.PollConfirmedAsync(consumer, stream, channel, partition, PollingStrategy.FromOffset(mark.Offset), 1, cancellationToken).ConfigureAwait(false);
            if (polled.TryGetFirst(out var message))
            {
                // If retention has removed the message, the next one is at least as new.
                return message.Offset == mark.Offset ? message.BrokerMicroseconds == mark.StoredAt : message.BrokerMicroseconds >= mark.StoredAt;
            }

            return polled.CurrentOffset >= mark.Offset && polled.CurrentOffset > 0;
        }
        catch (IggyException exception) when (DamageFinder.IsDamage(exception))
        {
            // The message exists but is damaged, so it is still the same partition.
            return true;
        }
    }

    private void Remember(PolledMessages polled)
    {
        Interlocked.Exchange(ref _end, (long)polled.CurrentOffset + 1);
        var last = LastOf(polled)!;
        lock (_gate)
        {
            // Several positions are read concurrently, so this batch can be older than the last one.
            if (_newest is not { } newest || newest.Offset < last.Offset)
            {
                _newest = last;
            }

            _earlier ??= _newest;
        }
    }
}
