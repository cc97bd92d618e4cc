using Chirps.Channels.Monitoring;
using Chirps.Channels.Publishing;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol.Records;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Queuing;

/// <summary>
/// Sends the messages of the outbox to the server when it can be reached: in large batches, in order for each partition. A batch whose answer was lost is sent again; the embedded server
/// detects duplicates by their ids. A partition that accepts no messages is retried periodically, while the messages of the others are sent.
/// </summary>
internal sealed partial class OutboxSender : IAsyncDisposable
{
    /// <summary>The longest pause between trials while the primary of a partition is away. Its successor is elected within seconds, and a trial sends no message until then.</summary>
    private const long FailoverPauseMilliseconds = 400;

    /// <summary>How long to wait for the answer to a batch.</summary>
    private static readonly TimeSpan _sendTimeout = TimeSpan.FromSeconds(30);

    /// <summary>The pause after an error of the outbox itself.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);

    private readonly Outbox _outbox;
    private readonly RefusedMessages _refused;
    private readonly HeldPartitions _held;
    private readonly StoreLink _link;
    private readonly DurableMetrics _metrics;
    private readonly Action<OutboxChange> _changed;
    private readonly Action<string> _stored;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly ChannelWriter _writer;
    private readonly PartitionPause _untilTrial = new();
    private readonly Task _running;

    /// <summary>The positions of messages that the server may already have, because their answer was lost.</summary>
    private readonly HashSet<ulong> _maybeSent = [];

    /// <summary>The position to continue at. Earlier messages wait for partitions that accept none.</summary>
    private ulong _next;

    public OutboxSender(
        Outbox outbox, RefusedMessages refused, HeldPartitions held, StoreLink link, DurableMetrics metrics, Action<OutboxChange> changed, Action<string> stored, TimeProvider time, ILogger log)
    {
        _outbox = outbox;
        _refused = refused;
        _held = held;
        _link = link;
        _metrics = metrics;
        _changed = changed;
        _stored = stored;
        _time = time;
        _log = log;

        // It does not wait for a primary that is away, because the messages of other partitions would wait too.
        _writer = new ChannelWriter(link, new AppendWait(_sendTimeout));
        _running = Task.Run(() => LoopGuard.RunAsync("Sending the outbox", _ => RunAsync(), _log, TimeProvider.System, _stopping.Token));
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private async Task RunAsync()
    {
        var sent = 0L;
        while (!_stopping.IsCancellationRequested)
        {
            // Read before checking, so that any later change ends the wait below immediately.
            Task[] changes = [_link.Changed.Next, _outbox.Changed.Next];
            var step = new Step(0, Timeout.InfiniteTimeSpan);
            try
            {
                if (!_link.IsConnected)
                {
                    // The partitions may accept messages on the next connection.
                    _untilTrial.End();
                }
                else if (_outbox.Count > 0)
                {
                    step = await SendSomeAsync().ConfigureAwait(false);
                }
            }
            catch (Exception exception)
            {
                if (!_stopping.IsCancellationRequested)
                {
                    LogBroken(_log, exception);
                }

                step = new Step(0, _pause);
            }

            sent += step.Done;
            if (sent > 0 && _outbox.Count == 0)
            {
                LogEmptied(_log, sent);
                _changed(new OutboxChange(OutboxChangeKind.Emptied, "", [], null, [], _outbox.Count, _time.GetUtcNow()));
                sent = 0;
            }

            if (step.Pause != TimeSpan.Zero)
            {
                await Waits.ForAnyAsync(changes, step.Pause, _time, _stopping.Token).ConfigureAwait(false);
            }
        }
    }

    private async Task<Step> SendSomeAsync()
    {
        var held = _held.Firsts;
        if (held.Count > 0 && _untilTrial.IsOver(Environment.TickCount64))
        {
            return new Step(await TryHeldAsync(held).ConfigureAwait(false), TimeSpan.Zero);
        }

        using var batch = _outbox.Peek(_next);
        if (batch is null)
        {
            return new Step(0, held.Count > 0 ? _untilTrial.Left(Environment.TickCount64) : Timeout.InfiniteTimeSpan);
        }

        var sends = await Task.WhenAll(batch.Messages.GroupBy(message => message.Channel, StringComparer.Ordinal).Select(messages => SendAsync([.. messages], isTrial: false))).ConfigureAwait(false);
        SentPart[] parts = [.. sends.SelectMany(static send => send)];
        _next = batch.Next;
        if (Array.Exists(parts, static part => part.Failure is not null))
        {
            // A first failure is often temporary, so the pause starts at its shortest.
            _untilTrial.End();
            _untilTrial.Begin(Environment.TickCount64);
        }

        return new Step(Settle(parts), TimeSpan.Zero);
    }

    /// <summary>Sends the first message of each partition that accepted none. If it is accepted now, the others follow.</summary>
    private async Task<int> TryHeldAsync(IReadOnlyList<(string Channel, uint? Partition, ulong First)> held)
    {
        var batches = held.Select(one => _outbox.Peek(one.First, 1)).ToArray();
        try
        {
            var sends = await Task.WhenAll(batches.Select(batch => batch is { Messages.Count: > 0 } ? SendAsync([batch.Messages[0]], isTrial: true) : Task.FromResult<IReadOnlyList<SentPart>>([])))
                .ConfigureAwait(false);
            var released = held.Where((one, index) => !sends[index].Any(part => part.Kind is null && part.Partition == one.Partition)).ToArray();
            foreach (var (channel, partition, first) in released)
            {
                _held.Release(channel, partition);
                _next = Math.Min(_next, first);
            }

            if (released.Length > 0)
            {
                _untilTrial.End();
            }

            SentPart[] results = [.. sends.SelectMany(parts => parts)];
            var isAway = Array.Exists(results, static part => part.Failure is StoreException { Fault: StoreFault.NotConnected });
            _untilTrial.Begin(Environment.TickCount64, isAway ? FailoverPauseMilliseconds : PartitionPause.LongestMilliseconds);
            return Settle(results);
        }
        finally
        {
            foreach (var batch in batches)
            {
                batch?.Dispose();
            }
        }
    }

    /// <summary>Records the results of sends.</summary>
    /// <returns>The number of messages that have left the outbox.</returns>
    private int Settle(SentPart[] results)
    {
        var parts = Array.ConvertAll(results, part => part.Kind == OutboxChangeKind.Refused ? SetAside(part) : part);
        foreach (var part in parts.Where(part => part.Kind is null))
        {
            _held.Add(part.Messages[0].Channel, part.Partition, part.Messages);

            // New messages no longer wait for these to leave the outbox.
            _outbox.Changed.Raise();
            if (part.IsUnknown)
            {
                _maybeSent.UnionWith(part.Messages.Select(message => message.Position));
            }
        }

        var done = parts.Where(part => part.Kind is not null).SelectMany(part => part.Messages).ToArray();
        if (done.Length > 0)
        {
            // Update the metrics first, so that an observer of an empty outbox sees all messages as delivered.
            _metrics.Delivered(parts.Where(part => part.Kind == OutboxChangeKind.Delivered).Sum(part => part.Messages.Length));
            _maybeSent.ExceptWith(done.Select(message => message.Position));
            _outbox.Remove(done);
        }

        foreach (var part in parts)
        {
            ReportOutcome(part);
        }

        if (parts.Select(part => part.Failure).OfType<Exception>().FirstOrDefault() is { } failure)
        {
            LogWaiting(_log, _outbox.Count, failure.Message);
        }

        return done.Length;
    }

    /// <summary>Keeps a message that the server will never store. If that fails, the message stays in the outbox.</summary>
    private SentPart SetAside(SentPart part)
    {
        var (message, why) = (part.Messages[0], part.Why!.Message);
        try
        {
            if (_refused.TryAdd(message, why) is { } path)
            {
                LogSetAside(_log, message.Channel, path, why);
            }
            else
            {
                LogRefused(_log, message.Channel, _refused.Directory, why);
            }

            _metrics.Refused();
            return part;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogBroken(_log, exception);
            return part with { Kind = null, Failure = exception };
        }
    }

    /// <summary>Sends messages to one channel, to all its partitions in parallel.</summary>
    /// <param name="messages">The messages, at least one.</param>
    /// <param name="isTrial">Whether to send also to partitions that accepted no messages before.</param>
    private async Task<IReadOnlyList<SentPart>> SendAsync(OutboxMessage[] messages, bool isTrial)
    {
        var channel = messages[0].Channel;
        if (!isTrial && _held.Contains(channel, null))
        {
            return [new SentPart(null, messages, Failure: null)];
        }

        int partitions;
        try
        {
            partitions = await _link.PartitionsAsync(channel, _stopping.Token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is StoreException or OperationCanceledException)
        {
            return [new SentPart(null, messages, exception)];
        }

        var sends = messages.GroupBy(message => DurableChannels.PartitionOf(channel, message.OrderingKey, partitions))
            .Select(group => !isTrial && _held.Contains(channel, group.Key)
                ? Task.FromResult<IReadOnlyList<SentPart>>([new SentPart(null, [.. group], Failure: null) { Partition = group.Key }])
                : SendAsync(group.Key, partitions, [.. group]));
        return [.. (await Task.WhenAll(sends).ConfigureAwait(false)).SelectMany(parts => parts)];
    }

    private async Task<IReadOnlyList<SentPart>> SendAsync(uint partition, int partitions, OutboxMessage[] messages)
    {
        if (_maybeSent.Count > 0)
        {
            _metrics.Resent(messages.Count(message => _maybeSent.Contains(message.Position)));
        }

        var result = await _writer.WriteAsync(messages[0].Channel, partition, messages.Select(message => message.Message).ToArray(), partitions, _stopping.Token).ConfigureAwait(false);
        var parts = result.Parts.Select(part => new SentPart(part.Refusal is null ? OutboxChangeKind.Delivered : OutboxChangeKind.Refused, messages[part.Start..(part.Start + part.Count)], null)
        {
            Partition = partition,
            Stored = part.Place,
            Why = part.Refusal,
        }).ToList();
        if (result.Failure is { } failure)
        {
            parts.Add(new SentPart(null, messages[result.Settled..], failure) { Partition = partition, IsUnknown = result.IsUnknown });
        }

        return parts;
    }

    private void ReportOutcome(in SentPart part)
    {
        var channel = part.Messages[0].Channel;
        if (part.Kind is not { } kind)
        {
            if (part.Failure is { } failure)
            {
                _link.NotStored(channel, failure);
            }

            return;
        }

        if (kind == OutboxChangeKind.Delivered)
        {
            _link.Stored(channel);
            _stored(channel);
        }

        var count = part.Messages.Length;
        ulong[] offsets = part.Stored is { } stored && (stored.Offsets?.Count ?? count) == count ? [.. Enumerable.Range(0, count).Select(stored.OffsetOf)] : [];
        _changed(
            new OutboxChange(kind, channel, [.. part.Messages.Select(message => DurableCodec.MessageIdOf(message.Message.Id))], (int?)part.Partition, offsets, _outbox.Count, _time.GetUtcNow()));
    }

    [LoggerMessage(3240, LogLevel.Information, "The outbox is empty. Messages that waited for the server and have left it: {Count}")]
    private static partial void LogEmptied(ILogger logger, long count);

    [LoggerMessage(3241, LogLevel.Debug, "{Count} messages wait in the outbox: {Why}")]
    private static partial void LogWaiting(ILogger logger, int count, string why);

    [LoggerMessage(3242, LogLevel.Error, "Dropped a message of the outbox to channel {Channel}, because the server rejected it and {Directory} is full: {Why}")]
    private static partial void LogRefused(ILogger logger, string channel, string directory, string why);

    [LoggerMessage(3244, LogLevel.Error, "The server rejected a message of the outbox to channel {Channel}. It is kept in {Path}: {Why}")]
    private static partial void LogSetAside(ILogger logger, string channel, string path, string why);

    [LoggerMessage(3243, LogLevel.Error, "Reading or writing the outbox failed. It will be retried")]
    private static partial void LogBroken(ILogger logger, Exception exception);

    /// <summary>The result of one attempt to send messages.</summary>
    /// <param name="Done">The number of messages that have left the outbox.</param>
    /// <param name="Pause">How long to wait for a change before the next attempt.</param>
    private readonly record struct Step(int Done, TimeSpan Pause);

    /// <summary>Messages to one partition with the same result.</summary>
    /// <param name="Kind">The result; <see langword="null"/> if they still wait.</param>
    /// <param name="Messages">The messages, at least one.</param>
    /// <param name="Failure">Why they wait; <see langword="null"/> if they were not sent because earlier ones wait.</param>
    private readonly record struct SentPart(OutboxChangeKind? Kind, OutboxMessage[] Messages, Exception? Failure)
    {
        /// <summary>The partition; <see langword="null"/> if the partitions of the channel could not be determined.</summary>
        public uint? Partition { get; init; }

        public SendPlace? Stored { get; init; }

        /// <summary>Whether the messages may have been stored. Used only for metrics: they are sent again in any case, and the server stores each id once.</summary>
        public bool IsUnknown { get; init; }

        /// <summary>Why the server rejected the messages.</summary>
        public StoreException? Why { get; init; }
    }
}
