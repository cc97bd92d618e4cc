using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Embedded.Catalog;

/// <summary>Stores the catalog on disk as two equal logs of changes in JSON. A log is rewritten when most of it is obsolete, and when it differs from the other.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed partial class CatalogLog : IAsyncDisposable
{
    /// <summary>Path of the first log in the data directory.</summary>
    public const string Folder = "catalog";

    /// <summary>Fewer obsolete records than this are not worth a rewrite.</summary>
    private const int HistoryMin = 10_000;

    private readonly ServerDisk _disk;
    private readonly Func<DiskDirectory, PartitionLog> _open;
    private readonly ILogger _logger;

    // The logs that have the current catalog, by folder.
    private readonly SortedList<string, PartitionLog> _logs = new(StringComparer.Ordinal);
    private bool _hasFormat;

    private CatalogLog(ServerDisk disk, Func<DiskDirectory, PartitionLog> open, ILogger logger) => (_disk, _open, _logger) = (disk, open, logger);

    /// <summary>Paths of both logs.</summary>
    public static IReadOnlyList<string> Folders { get; } = [Folder, "catalog-copy"];

    /// <summary>Opens the logs. Repairs damaged files, and converts a store of an older version.</summary>
    /// <param name="disk">The data directory.</param>
    /// <param name="stored">What its files contain.</param>
    /// <param name="state">The stored catalog, or that of a new store.</param>
    /// <param name="open">Opens a log.</param>
    /// <param name="logger">The logger.</param>
    public static async Task<CatalogLog> OpenAsync(ServerDisk disk, StoredCatalog stored, CatalogState state, Func<DiskDirectory, PartitionLog> open, ILogger logger)
    {
        var catalog = new CatalogLog(disk, open, logger) { _hasFormat = stored.Format == FileState.Intact };
        try
        {
            foreach (var folder in Folders.Where((_, index) => stored.IsCurrent(stored.Copies[index])))
            {
                catalog._logs.Add(folder, open(disk.Open(folder)));
            }
        }
        catch
        {
            await catalog.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        foreach (var repair in stored.FindRepairs())
        {
            LogRepaired(logger, repair.Path, repair.Problem, repair.AtStart);
        }

        try
        {
            await catalog.CompleteAsync(state).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // On a full disk, the server still serves what is stored. The next change tries again.
            catalog.Report("", exception);
        }

        return catalog;
    }

    /// <summary>Writes a change to stable storage.</summary>
    /// <param name="before">The catalog without the change.</param>
    /// <param name="records">The changed items.</param>
    /// <exception cref="DiskFullException">Nothing was written.</exception>
    /// <exception cref="IOException">It is unknown whether the change was written.</exception>
    public async Task AppendAsync(CatalogState before, CatalogRecord[] records)
    {
        await CompleteAsync(before).ConfigureAwait(false);
        await ChangeAsync(log => AppendAsync(log, records)).ConfigureAwait(false);
    }

    /// <summary>Writes what an earlier failure left out, and rewrites the logs if most of them is obsolete.</summary>
    public async Task MaintainAsync(CatalogState state)
    {
        await CompleteAsync(state).ConfigureAwait(false);
        if (_logs.Values.Any(log => log.NextOffset - log.StartOffset > (ulong)(HistoryMin + (2 * state.RecordCount))))
        {
            await ChangeAsync(log => log.ReplaceAsync(() => Encode(state.ToRecords()))).ConfigureAwait(false);
        }
    }

    /// <summary>Writes the logs again of which another program has deleted a file.</summary>
    public Task RepairAsync(CatalogState state) => _logs.Values.Any(static log => log.FindLost().Length > 0) ? CompleteAsync(state) : Task.CompletedTask;

    public async ValueTask DisposeAsync() => await Task.WhenAll(_logs.Values.Select(static log => log.CloseAsync())).ConfigureAwait(false);

    private static Task<AppendResult> AppendAsync(PartitionLog log, IEnumerable<CatalogRecord> records)
    {
        var (messages, count) = Encode(records);
        return log.AppendAsync(messages, count, mayRunHere: true);
    }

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

    /// <summary>The first log decides the result: a change that it has cannot be taken back. If the second one fails, it is behind, and is rewritten later.</summary>
    private async Task ChangeAsync(Func<PartitionLog, Task> change)
    {
        await change(_logs.Values[0]).ConfigureAwait(false);
        foreach (var (folder, log) in _logs.Skip(1))
        {
            try
            {
                await change(log).ConfigureAwait(false);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                Report(folder, exception);
            }
        }
    }

    /// <summary>Writes the logs that are missing or behind, and only then the format file: until then, the store keeps its former format.</summary>
    private async Task CompleteAsync(CatalogState state)
    {
        _disk.ThrowIfLost();
        if (_logs.Values is [var first, var second] && first.NextOffset != second.NextOffset)
        {
            _logs.RemoveAt(1);
            await second.CloseAsync().ConfigureAwait(false);
        }

        foreach (var (folder, log) in _logs.Where(static copy => copy.Value.FindLost().Length > 0).ToArray())
        {
            LogRepaired(_logger, _disk.At(folder), "another program has deleted or cut a segment", "The server writes it again");
            _logs.Remove(folder);
            await log.CloseAsync().ConfigureAwait(false);
        }

        foreach (var folder in Folders.Where(folder => !_logs.ContainsKey(folder)))
        {
            try
            {
                _logs.Add(folder, await RewriteAsync(folder, state).ConfigureAwait(false));
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException && _logs.Count > 0)
            {
                Report(folder, exception);
            }
        }

        if (!_hasFormat)
        {
            CatalogFile.Write(_disk.At(CatalogFile.Name));
            _hasFormat = true;
        }
    }

    /// <summary>Writes the whole catalog to a new log that ends at the same offset as the other one. A damaged log may have changes that the other lacks, so it is kept.</summary>
    private async Task<PartitionLog> RewriteAsync(string folder, CatalogState state)
    {
        if (CatalogCopy.Read(_disk.At(folder)).Damage is not null)
        {
            _disk.Move(folder, Storage.QuarantinePath);
        }

        _disk.Remove(folder);
        var directory = _disk.Open(folder);
        var start = _logs.Count == 0 ? 0 : _logs.Values[0].NextOffset - (ulong)state.RecordCount;
        directory.Create(LogSegment.NameOf(start)).Dispose();
        var log = _open(directory);
        try
        {
            await AppendAsync(log, state.ToRecords()).ConfigureAwait(false);
            return log;
        }
        catch
        {
            await log.CloseAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>A full disk has its own event.</summary>
    private void Report(string folder, Exception failure)
    {
        if (failure is not DiskFullException)
        {
            LogNotCopied(_logger, _disk.At(folder), failure);
        }
    }

    [LoggerMessage(3128, LogLevel.Warning, "The part {Path} of the catalog cannot be used: {Why}. {Repair}")]
    private static partial void LogRepaired(ILogger logger, string path, string why, string repair);

    [LoggerMessage(3129, LogLevel.Warning, "Writing a copy of the catalog in {Path} failed. It will be retried")]
    private static partial void LogNotCopied(ILogger logger, string path, Exception failure);
}
