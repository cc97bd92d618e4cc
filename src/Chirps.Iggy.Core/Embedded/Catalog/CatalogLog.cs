using System.Text.Json;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>Stores the catalog on disk as a log of changes in JSON. The log is rewritten when most of it is obsolete.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class CatalogLog : IAsyncDisposable
{
    /// <summary>Path of the log in the data directory.</summary>
    public const string Folder = "catalog";

    private const uint ReadCount = 10_000;
    private const int ReadBytes = 4 * 1024 * 1024;

    /// <summary>Fewer obsolete records than this are not worth a rewrite.</summary>
    private const int HistoryMin = 10_000;

    private readonly IServerDisk _disk;
    private readonly Func<ILogDirectory, PartitionLog> _open;
    private PartitionLog? _log;

    private CatalogLog(IServerDisk disk, Func<ILogDirectory, PartitionLog> open) => (_disk, _open) = (disk, open);

    /// <summary>Reads the catalog. Converts a store of an older version to the current format.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="open">Opens a log.</param>
    /// <param name="now">The current time, stored as the creation time of a new store.</param>
    /// <exception cref="InvalidDataException">The catalog is damaged, or was written by a newer version.</exception>
    public static async Task<(CatalogLog Log, CatalogState State)> OpenAsync(IServerDisk disk, Func<ILogDirectory, PartitionLog> open, ulong now)
    {
        var log = new CatalogLog(disk, open);
        var isThere = CatalogFile.TryRead(disk.Open(""), out var older);
        if (isThere && older is null)
        {
            try
            {
                return (log, log.Read());
            }
            catch
            {
                await log.DisposeAsync().ConfigureAwait(false);
                throw;
            }
        }

        var state = older ?? new CatalogState { SinceMicroseconds = now };
        try
        {
            await log.BeginAsync(state).ConfigureAwait(false);
        }
        catch (IOException)
        {
            // On a full disk, the server still serves what is stored. The next change tries again.
        }

        return (log, state);
    }

    /// <summary>Writes a change to stable storage.</summary>
    /// <param name="before">The catalog without the change.</param>
    /// <param name="records">The changed items.</param>
    /// <exception cref="DiskFullException">Nothing was written.</exception>
    /// <exception cref="IOException">It is unknown whether the change was written.</exception>
    public async Task AppendAsync(CatalogState before, CatalogRecord[] records)
    {
        if (_log is null)
        {
            await BeginAsync(before).ConfigureAwait(false);
        }

        var (messages, count) = Encode(records);
        await _log!.AppendAsync(messages, count, mayRunHere: true).ConfigureAwait(false);
    }

    /// <summary>Rewrites the log if most of it is obsolete.</summary>
    public async Task MaintainAsync(CatalogState state)
    {
        if (_log is { } log && log.NextOffset - log.StartOffset > (ulong)(HistoryMin + (2 * state.RecordCount)))
        {
            await log.ReplaceAsync(() => Encode(state.ToRecords())).ConfigureAwait(false);
        }
    }

    public ValueTask DisposeAsync() => _log?.DisposeAsync() ?? ValueTask.CompletedTask;

    private static (byte[] Messages, int Count) Encode(IEnumerable<CatalogRecord> records)
    {
        using var buffer = new WireBuffer();
        var count = 0;
        foreach (var record in records)
        {
            buffer.WriteBytes(StoredMessage.Wrap(record.Encode()));
            count++;
        }

        return (buffer.Span.ToArray(), count);
    }

    /// <summary>Writes the whole catalog, and only then the format file: until then, the store keeps its former format.</summary>
    private async Task BeginAsync(CatalogState state)
    {
        _disk.Remove(Folder);
        var log = _open(_disk.Open(Folder));
        try
        {
            var (messages, count) = Encode(state.ToRecords());
            await log.AppendAsync(messages, count).ConfigureAwait(false);
            CatalogFile.Write(_disk.Open(""));
        }
        catch
        {
            await log.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        _log = log;
    }

    private CatalogState Read()
    {
        _log = _open(_disk.Open(Folder));
        if (_log.NextOffset == _log.StartOffset)
        {
            throw new InvalidDataException($"The catalog is missing: the folder {Folder} is empty. Restore it, "
                + "or delete catalog.json to start with an empty store; stored messages are then moved aside.");
        }

        var state = new CatalogState();
        try
        {
            using var buffer = new WireBuffer();
            for (var offset = _log.StartOffset; offset < _log.NextOffset;)
            {
                buffer.Clear();
                offset = _log.Read(offset, ReadCount, ReadBytes, buffer).LastOffset + 1;
                for (var rest = buffer.Span; StoredMessage.TrySize(rest, out var size); rest = rest[size..])
                {
                    state = CatalogRecord.Decode(rest[StoredMessage.HeaderBytes..size]).ApplyTo(state);
                }
            }
        }
        catch (Exception exception) when (exception is LogCorruptException or JsonException)
        {
            throw new InvalidDataException($"The catalog in the folder {Folder} is damaged: {exception.Message}", exception);
        }

        return state;
    }
}
