using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Embedded;

/// <summary>A partition of a running server. Its log is opened on demand and can be closed while it is unused. Thread-safe.</summary>
/// <param name="id">Its number in the topic.</param>
/// <param name="key">Its <see cref="PartitionState.Key"/>.</param>
/// <param name="found">The files that it has; <see langword="null"/> if there are none.</param>
/// <param name="open">Opens the log. If files are lost, it gets the offset that the log had reached, and otherwise 0.</param>
/// <param name="readExtent">Reads the extent of the log without opening it; <see langword="null"/> if it must be opened.</param>
internal sealed class ServerPartition(uint id, uint key, LogInventory? found, Func<ulong, PartitionLog> open, Func<LogExtent?> readExtent)
{
    // Held while the log is opened or closed, so that its files are never opened twice.
    private readonly Lock _gate = new();
    private volatile PartitionLog? _log;
    private LogExtent? _extent; // while the log is closed
    private volatile LogInventory? _inventory = found; // while the log is closed
    private string? _lost;
    private bool _isRemoved;
    private long _usedAt;

    public uint Id => id;

    public uint Key => key;

    /// <summary>The log, which is opened if necessary.</summary>
    /// <exception cref="ObjectDisposedException">The partition was removed.</exception>
    /// <exception cref="IOException">The log cannot be opened.</exception>
    public PartitionLog Log
    {
        get
        {
            Volatile.Write(ref _usedAt, Environment.TickCount64);
            return _log ?? Open();
        }
    }

    /// <summary>As <see cref="Log"/>, but <see langword="null"/> if it has no files yet. Reads must not create them, because the disk may be full.</summary>
    public PartitionLog? ExistingLog => _log is null && _inventory is null ? null : Log;

    /// <summary>How far the log is known to reach, without reading the disk.</summary>
    public ulong KnownEnd => _log?.NextOffset ?? _inventory?.NextOffset ?? 0;

    /// <summary>The log if it is open. Reading this property does not count as a use.</summary>
    public PartitionLog? OpenLog => _log;

    /// <summary>When <see cref="Log"/> was last read, in milliseconds of <see cref="Environment.TickCount64"/>.</summary>
    public long UsedAt => Volatile.Read(ref _usedAt);

    /// <summary>The offsets and size of the log. The log is not opened for them if it was closed cleanly.</summary>
    public LogExtent Extent
    {
        get
        {
            if (_log is { } log)
            {
                return LogExtent.Of(log);
            }

            lock (_gate)
            {
                if (_log is not null || _isRemoved || _inventory is null)
                {
                    return ExtentOfOpen();
                }

                _extent ??= FindLost() is null ? readExtent() : null;
                if (_extent is null)
                {
                    _extent = LogExtent.Of(Open());
                }

                return _extent.Value;
            }
        }
    }

    /// <summary>Offset of the newest message; 0 if there never was one.</summary>
    public ulong CurrentOffset => Extent.NextOffset is > 0 and var next ? next - 1 : 0;

    public ulong Messages
    {
        get
        {
            var extent = Extent;
            return extent.NextOffset - extent.StartOffset;
        }
    }

    public PartitionInfo Describe(ulong created)
    {
        var extent = Extent;
        return new PartitionInfo(Id, created, (uint)extent.Segments, extent.NextOffset == 0 ? 0 : extent.NextOffset - 1, (ulong)extent.SizeBytes, extent.NextOffset - extent.StartOffset);
    }

    /// <summary>Returns a segment that another program has deleted or cut since the server started; <see langword="null"/> if there is none.</summary>
    public string? FindLost()
    {
        lock (_gate)
        {
            if (!_isRemoved)
            {
                _lost ??= (_log?.FindLost() ?? _inventory?.FindLost())?.FirstOrDefault();
            }

            return _lost;
        }
    }

    /// <summary>Closes the log if it has not been used recently. The next use opens it again.</summary>
    /// <param name="unusedSince">
    /// Only a log that was last used at or before this time is closed, in milliseconds of <see cref="Environment.TickCount64"/>.
    /// It must be long enough ago that no caller has obtained the log and not used it yet.
    /// </param>
    public void CloseIfUnused(long unusedSince)
    {
        lock (_gate)
        {
            if (_log is { } log && UsedAt <= unusedSince)
            {
                _inventory = log.Inventory(); // first, so that no reader takes the partition for unused
                _log = null;

                // Blocks under the gate: the files must be closed before they are opened again.
                log.CloseAsync().GetAwaiter().GetResult();
                _inventory = log.Inventory();
                _extent = LogExtent.Of(log);
            }
        }
    }

    /// <summary>Finishes the accepted appends and closes the log permanently.</summary>
    public Task RemoveAsync()
    {
        lock (_gate)
        {
            _isRemoved = true;
            var log = _log;
            _extent = LogExtent.Empty;
            _inventory = new LogInventory(KnownEnd, []);
            _log = null;
            return log is null ? Task.CompletedTask : log.CloseAsync();
        }
    }

    private PartitionLog Open()
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isRemoved, this);
            return _log ??= open(FindLost() is null ? 0 : KnownEnd);
        }
    }

    private LogExtent ExtentOfOpen() => _log is { } log ? LogExtent.Of(log) : LogExtent.Empty;
}
