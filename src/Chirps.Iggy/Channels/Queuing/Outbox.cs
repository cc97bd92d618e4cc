using Chirps.Channels.Publishing;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Queuing;

/// <summary>
/// Stores messages on this node's disk until the server has them, in order. It consists of a log like that of the embedded server, and of files that record which messages have left.
/// Limited in messages and bytes. Appending is thread-safe; only one caller at a time may read and remove.
/// </summary>
internal sealed partial class Outbox : IAsyncDisposable
{
    public const string LogFolder = "log";

    /// <summary>The size at which a log file is closed. Files are deleted when all their messages have left.</summary>
    private const long SegmentBytes = 8 * 1024 * 1024;

    /// <summary>The log is compacted when it has grown by this many files and more than half of it are messages that have left. So each byte is copied about once.</summary>
    private const int CompactedSegments = 4;

    /// <summary>The size of the kind and the length of a header's key and value.</summary>
    private const int HeaderFrameBytes = 2 * (sizeof(byte) + sizeof(uint));

    private const string ChannelKey = "chirps.channel";
    private const uint BatchMessages = 16_384;
    private const int BatchBytes = 8 * 1024 * 1024;

    private readonly int _messagesMax;
    private readonly long _bytesMax;
    private readonly ILogger _log;
    private readonly Losses _losses;
    private readonly LogCommitter _committer = new(threads: 1);
    private readonly PartitionLog _messages;
    private readonly OutboxCheckpoint _checkpoint;
    private readonly Lock _gate = new();

    // Modified with the lock held: the number and the size of messages that are stored, or being stored, and have not left.
    private int _count;
    private long _bytes;

    // Modified only by the caller that removes messages.
    private volatile RemovedRanges _removed;
    private long _compactAt;

    private volatile string? _diskProblem;

    /// <summary>Opens the outbox, or creates an empty one.</summary>
    /// <param name="directory">The directory of the outbox.</param>
    /// <param name="messagesMax">The maximum number of messages.</param>
    /// <param name="bytesMax">The maximum size of the messages in bytes.</param>
    /// <param name="time">The clock.</param>
    /// <param name="log">The logger.</param>
    /// <param name="losses">Counts the messages that are damaged.</param>
    /// <param name="segmentBytes">The size at which a log file is closed.</param>
    /// <exception cref="IOException">The directory cannot be read or written.</exception>
    public Outbox(string directory, int messagesMax, long bytesMax, TimeProvider time, ILogger log, Losses losses, long segmentBytes = SegmentBytes)
    {
        _messagesMax = messagesMax;
        _bytesMax = bytesMax;
        (_log, _losses) = (log, losses);
        // Deduplication must be off: each accepted message is counted, so none may be skipped as a duplicate.
        var settings = new LogSettings { SegmentBytes = segmentBytes, DeduplicationWindow = 0 };
        try
        {
            var files = new DiskDirectory(Path.Combine(directory, LogFolder));
            var hadSegments = LogSegment.BasesIn(files).Count > 0;
            _messages = PartitionLog.Open(files, settings, _committer, time, log);
            _checkpoint = new OutboxCheckpoint(directory, _messages.NextOffset);
            ReportDamage(files.FullPath, hadSegments);
            _checkpoint.Repair();
            _removed = CountStored(_checkpoint.Left.With([(0, _messages.StartOffset)]));
        }
        catch
        {
            _ = _messages?.CloseAsync();
            _committer.Dispose();
            throw;
        }

        WriteCheckpoint(_removed);
        _compactAt = CompactedSegments * segmentBytes;
    }

    /// <summary>Raised when a new message can be read, when messages were removed, and when their partition accepts none.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>The number of messages.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _count;
            }
        }
    }

    /// <summary>The position of the oldest message; <see langword="null"/> if there is none.</summary>
    public ulong? Oldest => Count > 0 ? _removed.Next : null;

    /// <summary>The content and the limits of the outbox.</summary>
    public OutboxReport Report => new(Count, Bytes, _messagesMax, _bytesMax);

    /// <summary>The size of the messages in bytes.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Whether a message would be accepted, as text for operators: "the outbox, which ...".</summary>
    public string Condition => Report.HasRoom ? _diskProblem ?? "has space left" : "is full";

    /// <summary>Completes when the current compaction has ended, if there is one.</summary>
    internal Task Compacting { get; private set; } = Task.CompletedTask;

    /// <summary>Appends a message. The order of the calls is preserved.</summary>
    /// <returns><see langword="true"/> when the message is on stable storage; <see langword="false"/> if the outbox or the disk is full, or the disk has failed.</returns>
    public Task<bool> TryAppendAsync(OutgoingMessage message)
    {
        var stored = Encode(message);
        lock (_gate)
        {
            if (_count >= _messagesMax || _bytes + stored.Length > _bytesMax)
            {
                return Task.FromResult(false);
            }

            // The append starts with the lock held, so the log has the order of the calls. Only the wait for the disk happens outside.
            _count++;
            _bytes += stored.Length;
            return AppendAsync(stored);
        }
    }

    /// <summary>Waits until all messages have left. New ones may arrive afterwards.</summary>
    /// <exception cref="OperationCanceledException">The wait was canceled.</exception>
    public async Task WaitUntilEmptyAsync(CancellationToken cancellationToken)
    {
        for (var changed = Changed.Next; Count > 0; changed = Changed.Next)
        {
            await changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Reads messages from a position on, without those that have left.</summary>
    /// <param name="from">The position.</param>
    /// <param name="count">The number of positions to read.</param>
    /// <returns>The messages; <see langword="null"/> if there are none on stable storage.</returns>
    public OutboxBatch? Peek(ulong from, uint count = BatchMessages)
    {
        while (true)
        {
            var buffer = new WireBuffer();
            from = Math.Max(from, _removed.Next);
            try
            {
                var read = _messages.Read(from, count, BatchBytes, buffer);
                if (read.Count > 0)
                {
                    return Decode(buffer, read.LastOffset + 1);
                }

                buffer.Dispose();
                return null;
            }
            catch (LogCorruptException damage)
            {
                buffer.Dispose();
                var lost = CountWaiting(_removed, from, damage.NextOffset);
                if (lost > 0)
                {
                    // The sizes are lost too. Remove corrects the total when the outbox becomes empty.
                    ReportDamaged(lost);
                    Remove([(from, damage.NextOffset)], lost, 0);
                }

                from = damage.NextOffset;
            }
        }
    }

    /// <summary>Removes messages that were delivered or dropped: at least one, each only once. If the disk cannot record it, they are sent again after a restart.</summary>
    public void Remove(IReadOnlyCollection<OutboxMessage> messages)
        => Remove([.. messages.Select(message => (message.Position, message.Position + 1)).Order()], messages.Count, messages.Sum(message => (long)message.StoredBytes));

    public async ValueTask DisposeAsync()
    {
        try
        {
            await _messages.DisposeAsync().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogNotClosed(_log, exception);
        }

        _committer.Dispose();
    }

    private static byte[] Encode(OutgoingMessage message)
    {
        var iggy = message.Encoded;
        byte[] headers = [.. new UserHeadersBuilder().Add(ChannelKey, message.Channel).ToArray(), .. iggy.UserHeaders.Span];
        using var buffer = new WireBuffer();
        ClassicMessage.Write(buffer, new MessageView { Id = iggy.Id, Payload = iggy.Payload.Span, UserHeaders = headers });
        return buffer.Span.ToArray();
    }

    /// <summary>Logs the damage that no read will meet.</summary>
    private void ReportDamage(string path, bool hadSegments)
    {
        foreach (var file in _checkpoint.Findings.Where(static file => file.Verdict != FileVerdict.Intact))
        {
            LogPositionIgnored(_log, file.Path, file.Problem);
        }

        if (!hadSegments && _checkpoint.ProvesLog)
        {
            LogSegmentsMissing(_log, path);
        }

        var left = _checkpoint.Left;
        var lost = _messages.Gaps.Where(gap => gap.NextOffset <= _messages.StartOffset).Sum(gap => CountWaiting(left, Math.Max(gap.Offset, left.Next), gap.NextOffset));
        if (lost > 0)
        {
            ReportDamaged(lost);
        }
    }

    private void Remove(IReadOnlyList<(ulong From, ulong To)> positions, int count, long bytes)
    {
        // Written to disk first, and without the lock, so that appends do not wait for the disk. _removed cannot change in the meantime, because only one caller at a time removes messages.
        var left = _removed.With(positions);
        WriteCheckpoint(left);
        _removed = left;
        lock (_gate)
        {
            _count -= count;
            _bytes = _count == 0 ? 0 : _bytes - bytes;
        }

        Changed.Raise();
        if (_messages.SegmentCount > 1)
        {
            _ = _messages.RemoveBeforeAsync(left.Next);
            if (left.IsBroken && Compacting.IsCompleted && _messages.SizeBytes >= _compactAt && _messages.SizeBytes / 2 > Bytes)
            {
                Compacting = CompactAsync(left);
            }
        }
    }

    /// <summary>Frees the disk space of messages that have left before an earlier one.</summary>
    private async Task CompactAsync(RemovedRanges left)
    {
        try
        {
            await _messages.CompactAsync(left.Contains).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            LogNotCompacted(_log, exception);
        }
        catch (ObjectDisposedException)
        {
            return;
        }

        _compactAt = _messages.SizeBytes + (CompactedSegments * _messages.Settings.SegmentBytes);
    }

    private static int CountWaiting(RemovedRanges left, ulong from, ulong to)
    {
        var count = 0;
        for (; from < to; from++)
        {
            count += left.Contains(from, from + 1) ? 0 : 1;
        }

        return count;
    }

    private OutboxBatch Decode(WireBuffer buffer, ulong next)
    {
        var messages = new List<OutboxMessage>();
        for (var at = 0; ClassicMessage.TryRead(buffer.Span[at..], out var size, out var view) == IggyStatus.Ok; at += size)
        {
            if (_removed.Contains(view.Offset, view.Offset + 1))
            {
                continue;
            }

            // The first header is the channel, which only the outbox uses. The other headers are sent to the server unchanged.
            UserHeaders.TryFind(view.UserHeaders, "chirps.channel"u8, out var channel);
            var payloadAt = at + ClassicMessage.HeaderBytes;
            var headersAt = payloadAt + view.Payload.Length + HeaderFrameBytes + channel.Key.Length + channel.Value.Length;
            _ = UserHeaders.TryFind(view.UserHeaders, "chirps.key"u8, out var key) || UserHeaders.TryFind(view.UserHeaders, "chirps.topic"u8, out key);
            messages.Add(new OutboxMessage(
                view.Offset, channel.Text, key.Text, new IggyMessage(buffer.Memory.Slice(payloadAt, view.Payload.Length)) { Id = view.Id, UserHeaders = buffer.Memory[headersAt..(at + size)] }, size));
        }

        return new OutboxBatch(buffer, messages, next);
    }

    private void WriteCheckpoint(RemovedRanges left)
    {
        try
        {
            _checkpoint.Write(left);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Ignore a full disk here: the outbox must still be emptied, which frees space. After a restart, these messages are sent again.
            LogNotNoted(_log, exception);
        }
    }

    private async Task<bool> AppendAsync(byte[] stored)
    {
        try
        {
            await _messages.AppendAsync(stored, 1).ConfigureAwait(false);
            _diskProblem = null;
            Changed.Raise();
            return true;
        }
        catch (Exception exception) when (exception is DiskFullException or LogFailedException or ObjectDisposedException)
        {
            LogNotKept(_log, exception);
            var isFull = DiskSpace.IsFull(exception.GetBaseException());
            _diskProblem = isFull ? "rejected the last message because its disk was full" : "rejected the last message because its disk failed";
            lock (_gate)
            {
                _count--;
                _bytes -= stored.Length;
            }

            Changed.Raise();
            return false;
        }
    }

    /// <summary>Counts the stored messages.</summary>
    /// <param name="left">The recorded positions of messages that have left.</param>
    /// <returns>These positions, and those that are missing in the log.</returns>
    private RemovedRanges CountStored(RemovedRanges left)
    {
        using var buffer = new WireBuffer();
        var removed = new List<(ulong From, ulong To)>();
        for (var from = left.Next; from < _messages.NextOffset;)
        {
            buffer.Clear();
            try
            {
                if (_messages.Read(from, BatchMessages, BatchBytes, buffer).Count == 0)
                {
                    removed.Add((from, _messages.NextOffset));
                    break;
                }
            }
            catch (LogCorruptException damage)
            {
                // Counted as messages without a size, until a read reports them as lost.
                if (damage.Offset > from)
                {
                    removed.Add((from, damage.Offset));
                }

                _count += CountWaiting(left, damage.Offset, damage.NextOffset);
                from = damage.NextOffset;
                continue;
            }

            for (var rest = buffer.Span; StoredMessage.TrySize(rest, out var size); rest = rest[size..])
            {
                var position = StoredMessage.Offset(rest);
                if (position > from)
                {
                    removed.Add((from, position));
                }

                from = position + 1;
                if (!left.Contains(position, from))
                {
                    _count++;
                    _bytes += size;
                }
            }
        }

        return left.With(removed);
    }

    private void ReportDamaged(int count)
    {
        _losses.Count(LossCause.Gap, count);
        LogDamaged(_log, count);
    }

    [LoggerMessage(3220, LogLevel.Error, "Lost {Count} messages of the outbox, because they are damaged or missing on disk")]
    private static partial void LogDamaged(ILogger logger, int count);

    [LoggerMessage(3225, LogLevel.Warning, "The outbox ignores {Path}: {Why}. It sends all messages in its log, so some may arrive twice")]
    private static partial void LogPositionIgnored(ILogger logger, string path, string why);

    [LoggerMessage(3226, LogLevel.Error, "All segments of the outbox in {Directory} are missing. Any messages that were queued in it are lost")]
    private static partial void LogSegmentsMissing(ILogger logger, string directory);

    [LoggerMessage(3222, LogLevel.Warning, "Recording which messages have left the outbox failed. After a restart, some of them are sent again")]
    private static partial void LogNotNoted(ILogger logger, Exception exception);

    [LoggerMessage(3223, LogLevel.Warning, "Closing the outbox failed. The next start sends the messages that its files still have")]
    private static partial void LogNotClosed(ILogger logger, Exception exception);

    [LoggerMessage(3224, LogLevel.Warning, "Freeing the disk space of messages that have left the outbox failed. It will be retried")]
    private static partial void LogNotCompacted(ILogger logger, Exception exception);

    [LoggerMessage(3221, LogLevel.Error, "Storing a message in the outbox failed. Its sender was informed")]
    private static partial void LogNotKept(ILogger logger, Exception exception);
}
