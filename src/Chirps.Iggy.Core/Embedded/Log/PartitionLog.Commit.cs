using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Log;

/// <summary>Writing. This code runs on one thread at a time, scheduled by the committer.</summary>
internal sealed partial class PartitionLog
{
    // Staged by the current commit and published once it is stored: the positions of frames, and the ids for deduplication.
    private readonly List<IndexEntry> _stagedFrames = [];
    private readonly List<(UInt128 Id, ulong Offset)> _stagedIds = [];
    private readonly Dictionary<UInt128, ulong> _stagedById = [];

    // Closed segments that are not on stable storage yet. Used only if appends do not wait for syncs.
    private readonly List<LogSegment> _unsynced = [];

    private byte[] _buffer = [];
    private int _buffered;

    // Position of the next write in the active file. Bytes between the end of the view and this position are not confirmed.
    private long _written;

    private LogSegment _active;

    /// <summary>The part of the active segment that is known to be on stable storage.</summary>
    private SegmentSummary _durable;

    /// <summary>The content of the active segment after everything staged is written.</summary>
    private SegmentSummary _next;

    private ulong _lastTimestamp;
    private bool _isFull;
    private bool _hasFailed;

    /// <summary>Commits a group of appends, split where a new segment must start.</summary>
    private void Commit(List<AppendRequest> group)
    {
        for (var start = 0; start < group.Count;)
        {
            // A segment takes at least one request, regardless of its size: a request is never split between files, because after a crash all of it
            // must be there or nothing.
            var end = _view.Last.EndPosition;
            var rolls = end > 0 && !Fits(end, group[start]);
            if (rolls)
            {
                end = 0;
            }

            var count = 0;
            do
            {
                end += FrameHeader.Bytes + group[start + count].Bytes;
                count++;
            }
            while (start + count < group.Count && Fits(end, group[start + count]));

            CommitPart(group.GetRange(start, count), rolls);
            start += count;
        }
    }

    private bool Fits(long end, AppendRequest request) => end + FrameHeader.Bytes + request.Bytes <= Settings.SegmentBytes;

    /// <remarks>
    /// The order is write, sync, publish, confirm. Readers see only what is on stable storage, if appends wait for that: nothing
    /// can act on a message that a crash revokes. A sender gets its confirmation only when readers can see the message. After a
    /// failed write, the file is truncated to the last valid frame. For a failed sync, see <see cref="GiveUpSegment"/>.
    /// </remarks>
    private void CommitPart(List<AppendRequest> part, bool rolls)
    {
        try
        {
            Write(part, rolls);
        }
        catch (Exception exception)
        {
            CutBack(exception);
            Refuse(part, exception);
            return;
        }

        try
        {
            if (Settings.Durability == Durability.Fsync && _stagedFrames.Count > 0)
            {
                Sync(_next);
            }
        }
        catch (Exception exception)
        {
            GiveUpSegment(exception);
            Refuse(part, exception);
            return;
        }

        if (_stagedFrames.Count > 0)
        {
            _committer.Counters.Committed((long)(_next.NextOffset - _view.NextOffset), _written - _view.Last.EndPosition);
        }

        Publish();
        foreach (var request in part)
        {
            request.Stored?.Invoke();
        }

        End(part, null);
    }

    /// <summary>Completes the requests one after the other on another thread, so that senders whose messages were stored together are answered together.</summary>
    private static void End(List<AppendRequest> part, Exception? refusal)
    {
        if (part is [{ RunsInline: true }])
        {
            EndHere((part, refusal));
        }
        else
        {
            ThreadPool.UnsafeQueueUserWorkItem(EndHere, (part, refusal), preferLocal: false);
        }
    }

    private static void EndHere((List<AppendRequest> Part, Exception? Refusal) ended)
    {
        foreach (var request in ended.Part)
        {
            if (ended.Refusal is { } refusal)
            {
                request.Completion.TrySetException(refusal);
            }
            else
            {
                request.Completion.TrySetResult(request.Result);
            }
        }
    }

    private void Write(List<AppendRequest> part, bool rolls)
    {
        if (_hasFailed)
        {
            Rescue();
        }

        if (rolls)
        {
            Roll();
        }

        // Everything is staged separately from the view that readers use. If the write fails, the next attempt starts from the same view.
        _buffered = 0;
        _stagedFrames.Clear();
        _stagedIds.Clear();
        _stagedById.Clear();
        _next = _view.Last;
        _written = _next.EndPosition;

        // Timestamps never decrease, even if the clock does: searches by time depend on their order.
        _lastTimestamp = Math.Max(_lastTimestamp, Now());
        foreach (var request in part)
        {
            Stage(request);
        }

        WriteBuffer();
    }

    private ulong Now() => IggyTime.ToMicroseconds(_time.GetUtcNow());

    private void Stage(AppendRequest request)
    {
        Stamp(request);
        if (request.Count == 0)
        {
            return;
        }

        // Each frame records up to which offset messages were known to be on stable storage. After a crash, this distinguishes damage below that
        // offset, which is reported, from an unfinished write after it, which is truncated: see SegmentScan.Last.
        var header = new FrameHeader(request.Messages.Length, (uint)request.Count, _next.NextOffset, _lastTimestamp, _durable.NextOffset);
        _stagedFrames.Add(new IndexEntry(header.BaseOffset, header.Timestamp, _next.EndPosition));
        Span<byte> bytes = stackalloc byte[FrameHeader.Bytes];
        header.Write(bytes);
        Put(bytes);
        Put(request.Messages.Span);
        _next = new SegmentSummary(header.NextOffset, _next.EndPosition + FrameHeader.Bytes + header.BodyBytes, header.Timestamp);
    }

    /// <summary>Assigns offsets to the messages and removes duplicates.</summary>
    private void Stamp(AppendRequest request)
    {
        var messages = request.Messages.Span;
        var kept = 0;
        var next = _next.NextOffset;
        ulong? first = null;
        ulong[]? offsets = null;
        var offset = 0UL;
        var index = 0;
        for (var at = 0; at < messages.Length; index++)
        {
            if (!StoredMessage.TrySize(messages[at..], out var size) || size > messages.Length - at)
            {
                throw new LogFailedException("The messages were changed while they were being stored.");
            }

            var id = StoredMessage.Id(messages[at..]);
            var isRepeatable = _recent.Window > 0 && StoredMessage.IsRepeatable(messages.Slice(at, size));
            if (!isRepeatable || !TryFindStored(id, out offset))
            {
                offset = next++;
                if (id == UInt128.Zero)
                {
                    id = NewId();
                }

                // Removed duplicates leave gaps in the request. The remaining messages move up to close them.
                if (kept < at)
                {
                    messages.Slice(at, size).CopyTo(messages[kept..]);
                }

                StoredMessage.Stamp(messages.Slice(kept, size), id, offset, _lastTimestamp);
                if (isRepeatable)
                {
                    _stagedIds.Add((id, offset));
                    _stagedById[id] = offset;
                }

                kept += size;
            }

            first ??= offset;
            at += size;
            if (offsets is null && offset != first + (ulong)index)
            {
                offsets = new ulong[request.Count];
                for (var before = 0; before < index; before++)
                {
                    offsets[before] = first.Value + (ulong)before;
                }
            }

            if (offsets is not null)
            {
                offsets[index] = offset;
            }
        }

        // For duplicates, the result contains the offsets at which they were stored before.
        request.Messages = request.Messages[..kept];
        request.Count = (int)(next - _next.NextOffset);
        request.Result = new AppendResult(first ?? offset, offset, request.Count, offsets) { FormerEnd = request.Count < index ? _next.NextOffset : null };
    }

    /// <summary>Generates an id for a message without one.</summary>
    private static UInt128 NewId() => new((ulong)Random.Shared.NextInt64(1, long.MaxValue), (ulong)Random.Shared.NextInt64());

    private bool TryFindStored(UInt128 id, out ulong offset) => _stagedById.TryGetValue(id, out offset) || _recent.TryFind(id, out offset);

    private void Put(ReadOnlySpan<byte> bytes)
    {
        var rest = bytes;
        while (!rest.IsEmpty)
        {
            var count = Math.Min(rest.Length, _buffer.Length - _buffered);
            rest[..count].CopyTo(_buffer.AsSpan(_buffered));
            _buffered += count;
            rest = rest[count..];
            if (_buffered == _buffer.Length)
            {
                WriteBuffer();
            }
        }
    }

    private void WriteBuffer()
    {
        _active.File.Write(_buffer.AsSpan(0, _buffered), _written);
        _written += _buffered;
        _buffered = 0;
    }

    /// <summary>Makes the staged frames visible to readers and remembers the ids.</summary>
    private void Publish()
    {
        foreach (var frame in _stagedFrames)
        {
            _active.Index.Add(frame);
        }

        foreach (var (id, offset) in _stagedIds)
        {
            _recent.Add(id, offset);
        }

        _view = _view with { Last = _next };
        if (_isFailing)
        {
            _isFailing = false;
            LogRescued(_log, _next.NextOffset);
        }

        if (_isFull)
        {
            _isFull = false;
            LogHasRoom(_log);
        }
    }
}
