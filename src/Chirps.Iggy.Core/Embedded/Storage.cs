using System.Collections.Concurrent;
using System.Globalization;
using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Embedded;

/// <summary>All data of a server: the catalog, the messages of the partitions, the stored offsets.</summary>
/// <remarks>Thread-safe. Changes of the catalog run one after the other. Each is on disk before it becomes visible, and a rejected change has no effect.</remarks>
internal sealed partial class Storage : IAsyncDisposable
{
    // The data directory:
    //   lock                        held open while a server runs
    //   catalog.json, catalog/      streams, topics, groups, users: see CatalogLog
    //   catalog-copy/               the same again
    //   topics/<key>/<partition>/   the segments of a partition, by TopicState.Key and PartitionState.Key
    //   topics.ends                 how far each partition reached: see PartitionEnds
    //   offsets/                    the log of stored offsets
    //   reserve, reserve-N          space for a full disk: see SpaceReserve
    //   aside/                      messages that are missing from the catalog
    private const string LockName = "lock";
    public const string OffsetsPath = "offsets";
    public const string TopicsPath = "topics";

    /// <summary>Contains messages that are missing from the catalog, and damaged copies of it. The server never reads or deletes them.</summary>
    public const string QuarantinePath = "aside";

    private const int CommitThreads = 4;

    /// <summary>Maximum number of unused logs that stay open.</summary>
    private const int UnusedLogsMax = 256;

    /// <summary>Minimum time that a log stays open after its last use.</summary>
    private const int UseMilliseconds = 10_000;

    /// <summary>Time without use after which a log is closed, however few are open.</summary>
    private const int IdleMilliseconds = 300_000;

    /// <summary>Maximum number of closed logs that retention checks in each round.</summary>
    private const int TrimmedAtOnce = 100;

    /// <summary>Minimum time between two log entries about failed requests.</summary>
    private const int ReportMilliseconds = 10_000;

    private readonly EmbeddedIggyOptions _options;
    private readonly ServerDisk _disk;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly FileStream _lock;
    private readonly LogCommitter _committer;

    // Held during a whole change of the catalog, so that each change is based on the stored state.
    private readonly SemaphoreSlim _changing = new(1);

    private readonly ConcurrentDictionary<ulong, ServerTopic> _topics = new();

    // Conditions for offsets of removed items that could not be deleted yet. Their keys are never reused, so they do no harm.
    private readonly ConcurrentQueue<Func<OffsetKey, bool>> _gone = new();

    private readonly RetentionClock _retention = new();
    private readonly long _started;

    private CatalogLog _catalog = null!;
    private volatile CatalogState _state = new();
    private ulong _trimmed;
    private long _quietUntil;
    private string? _loss;
    private volatile bool _isClosed;

    private Storage(EmbeddedIggyOptions options, ServerDisk disk, FileStream heldLock, LogCounters? counters, TimeProvider time, ILogger log)
    {
        _options = options;
        _disk = disk;
        _time = time;
        _started = time.GetTimestamp();
        _log = log;
        _lock = heldLock;
        Reserve = new SpaceReserve(disk.At(""));
        _committer = new LogCommitter(CommitThreads, counters);
        try
        {
            Offsets = new OffsetStore(OpenLog(disk.Open(OffsetsPath), new LogSettings { Durability = options.Durability, SegmentBytes = OffsetStore.SegmentBytes, DeduplicationWindow = 0 }));
        }
        catch
        {
            _committer.Dispose();
            throw;
        }
    }

    /// <summary>The current catalog. It is immutable; changes replace it.</summary>
    public CatalogState State => _state;

    public OffsetStore Offsets { get; }

    public SpaceReserve Reserve { get; }

    /// <summary>Counts everything that is stored or changed, except offsets.</summary>
    public ChangeCount Changes { get; } = new();

    public IEnumerable<KeyValuePair<ulong, ServerTopic>> Topics => _topics;

    /// <summary>The last result of <see cref="FindLoss"/>.</summary>
    public string? Loss => Volatile.Read(ref _loss);

    /// <summary>Whether the server has stopped, so that its files may have moved.</summary>
    public bool IsClosed => _isClosed;

    private IEnumerable<ServerPartition> Partitions => _topics.Values.SelectMany(static topic => topic.Partitions);

    private IEnumerable<PartitionLog> OpenLogs => Partitions.Select(static partition => partition.OpenLog).OfType<PartitionLog>();

    /// <summary>Opens the data directory, creating it if necessary.</summary>
    /// <exception cref="IOException">The directory is used by another server, or cannot be read or written.</exception>
    /// <exception cref="InvalidDataException">The catalog is damaged, or was written by a newer version.</exception>
    public static async Task<Storage> OpenAsync(EmbeddedIggyOptions options, ServerDisk disk, LogCounters? counters, TimeProvider time, ILogger log)
    {
        var root = disk.Open("");
        var held = Lock(options.DataDirectory);
        disk.LockFile = new FileIdentity(held.Name);
        Storage storage;
        StoredCatalog stored;
        try
        {
            held.WarnIfUnreliable(log);
            StoreSwap.Finish(root.FullPath);

            // Checked before anything is opened: a store that cannot be served must not change.
            stored = new StoredCatalog(root.FullPath);
            if (stored.Loss is { } loss)
            {
                throw new InvalidDataException($"The store in {root.FullPath} is damaged: {loss}. {StoredCatalog.Remedy}.");
            }

            storage = new Storage(options, disk, held, counters, time, log);
        }
        catch
        {
            await held.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        try
        {
            var settings = new LogSettings { SegmentBytes = OffsetStore.SegmentBytes, DeduplicationWindow = 0 };
            storage._state = stored.State ?? new CatalogState { SinceMicroseconds = storage.Now() };
            storage._catalog = await CatalogLog.OpenAsync(disk, stored, storage._state, directory => storage.OpenLog(directory, settings), log).ConfigureAwait(false);
            root.Delete(StoreSwap.RestoredName);
            storage.RecoverDirectories();
            var found = await storage.RecoverPartitionsAsync().ConfigureAwait(false);
            foreach (var topic in storage.State.Topics)
            {
                storage.Use(topic, path => found[path]);
            }

            await storage.RewindOffsetsAsync().ConfigureAwait(false);
            return storage;
        }
        catch
        {
            await storage.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Keeps other servers from using a data directory, until the result is disposed.</summary>
    /// <exception cref="IOException">A server uses it.</exception>
    public static LockFile.Held Lock(string directory)
        => LockFile.TryOpen(Path.Combine(directory, LockName)) ?? throw new IOException($"{directory}: another process uses this store. Stop its node or server first");

    public ulong Now() => IggyTime.ToMicroseconds(_time.GetUtcNow());

    /// <summary>Returns the runtime state of a topic; <see langword="null"/> if it was removed meanwhile.</summary>
    public ServerTopic? Find(TopicState topic) => _topics.GetValueOrDefault(topic.Key);

    /// <summary>Logs why a request failed, unless its log has done that. Clients only get a code.</summary>
    public void Report(Exception failure)
    {
        var now = Environment.TickCount64;
        if (failure is not LogFailedException && now >= Volatile.Read(ref _quietUntil))
        {
            Volatile.Write(ref _quietUntil, now + ReportMilliseconds);
            LogRequestFailed(_log, _options.DataDirectory, failure);
        }
    }

    /// <summary>Looks for files that another program has deleted since the server started, and logs the first one.</summary>
    /// <returns>A text for the operator; <see langword="null"/> if nothing is lost.</returns>
    public string? FindLoss()
    {
        var path = _disk.LockFile is { IsLost: true } held ? held.Path : Partitions.Select(static partition => partition.FindLost()).OfType<string>().FirstOrDefault();
        var loss = $"another program has deleted or changed {path}, so stored messages may be lost. Keep your earlier backups, and restart the node";
        if (path is not null && Interlocked.CompareExchange(ref _loss, loss, null) is null)
        {
            LogFileLost(_log, path);
        }

        return Loss;
    }

    /// <summary>Changes the catalog.</summary>
    /// <param name="decide">Validates the change.</param>
    /// <returns>The status, and the catalog after the change.</returns>
    /// <exception cref="DiskFullException">Nothing has changed.</exception>
    public async Task<(IggyStatus Status, CatalogState State)> ChangeAsync(Func<CatalogState, CatalogChange> decide)
    {
        CatalogState before;
        CatalogState after;
        CatalogRecord[] records;
        var removed = new List<ServerPartition>();
        await _changing.WaitAsync().ConfigureAwait(false);
        try
        {
            before = _state;
            var change = decide(before);
            if (change.Status != IggyStatus.Ok || change.Records.Length == 0)
            {
                return (change.Status, before);
            }

            // Written to disk first: a failed write throws here, before the change is visible.
            records = change.Records;
            Task WriteAsync() => _catalog.AppendAsync(before, records);
            await (Array.Exists(records, record => FreesSpace(before, record)) ? Reserve.SpendOnAsync(WriteAsync) : WriteAsync()).ConfigureAwait(false);
            after = records.Aggregate(before, static (state, record) => record.ApplyTo(state));
            foreach (var topic in records.OfType<TopicRecord>())
            {
                removed.AddRange(Use(topic.Topic, ReadInventory));
            }

            _state = after;
        }
        finally
        {
            _changing.Release();
        }

        // The change is complete. The keys of removed items are never reused, so a failed cleanup does no harm.
        await Task.WhenAll(removed.Select(static partition => partition.RemoveAsync())).ConfigureAwait(false);
        await CleanUpAsync(before, records).ConfigureAwait(false);
        foreach (var shortened in records.OfType<TopicRecord>().Where(record => FreesSpace(before, record) && Reserve.IsDiskLow))
        {
            await TrimAtOnceAsync(shortened.Topic).ConfigureAwait(false);
        }

        Changes.Raise();
        return (IggyStatus.Ok, after);
    }

    /// <summary>Looks for lost files, applies retention, and compacts the catalog and the stored offsets.</summary>
    public async Task MaintainAsync()
    {
        if (FindLoss() is not null)
        {
            // A log notices only at a sync that it writes to a deleted file, and not every durability has syncs.
            await SyncAsync().ConfigureAwait(false);
        }

        if (_disk.LockFile is { IsLost: true })
        {
            return;
        }

        await IgnoreFailures(SaveEnds).ConfigureAwait(false);
        Reserve.Fill();
        var now = RetentionNow();
        foreach (var log in OpenLogs)
        {
            await IgnoreFailures(() => log.TrimAsync(now)).ConfigureAwait(false);
        }

        // In turn, so that a round is short regardless of the number of topics.
        ServerPartition[] closed = [.. State.Topics.Where(static topic => topic.HasRetention).SelectMany(topic => Find(topic)?.Partitions ?? []).Where(static partition => partition.OpenLog is null)];
        for (var count = Math.Min(TrimmedAtOnce, closed.Length); count > 0; count--)
        {
            var partition = closed[_trimmed++ % (ulong)closed.Length];
            await IgnoreFailures(() => partition.Extent.SizeBytes > 0 ? partition.Log.TrimAsync(now) : Task.CompletedTask).ConfigureAwait(false);
        }

        for (var count = _gone.Count; count > 0 && _gone.TryDequeue(out var isGone); count--)
        {
            await ForgetOffsetsAsync(isGone).ConfigureAwait(false);
        }

        await IgnoreFailures(Offsets.MaintainAsync).ConfigureAwait(false);
        await _changing.WaitAsync().ConfigureAwait(false);
        try
        {
            await IgnoreFailures(() => _catalog.MaintainAsync(_state)).ConfigureAwait(false);
        }
        finally
        {
            _changing.Release();
        }
    }

    /// <summary>Closes logs that have been idle for minutes, such as the inboxes of nodes that are gone, and more unused ones if too many are open.</summary>
    /// <param name="now">The time, as <see cref="Environment.TickCount64"/>.</param>
    public Task CloseUnusedAsync(long now)
    {
        var open = Partitions.Where(static partition => partition.OpenLog is not null).OrderBy(static partition => partition.UsedAt).ToArray();
        var unused = open.Where((partition, index) => index < open.Length - UnusedLogsMax || partition.UsedAt <= now - IdleMilliseconds).ToArray();
        return unused.Length == 0
            ? Task.CompletedTask
            : Parallel.ForEachAsync(unused, new ParallelOptions { MaxDegreeOfParallelism = CommitThreads }, (partition, _) =>
            {
                partition.CloseIfUnused(now - UseMilliseconds);
                return ValueTask.CompletedTask;
            });
    }

    /// <summary>Syncs everything confirmed so far to stable storage.</summary>
    public async Task SyncAsync()
    {
        foreach (var log in OpenLogs)
        {
            await IgnoreFailures(log.SyncAsync).ConfigureAwait(false);
        }

        await IgnoreFailures(Offsets.SyncAsync).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        _isClosed = true;
        _ = FindLoss();
        await Task.WhenAll(Partitions.Select(static partition => partition.RemoveAsync())).ConfigureAwait(false);
        await IgnoreFailures(() => Offsets.DisposeAsync().AsTask()).ConfigureAwait(false);
        if (_catalog is not null)
        {
            await IgnoreFailures(SaveEnds).ConfigureAwait(false);
            await IgnoreFailures(() => _catalog.RepairAsync(_state)).ConfigureAwait(false);
            await _catalog.DisposeAsync().ConfigureAwait(false);
        }

        _committer.Dispose();
        _changing.Dispose();
        await _lock.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Ignores the failure of a log, which has already reported it to its publishers and logged it. Other logs continue.</summary>
    private static async Task IgnoreFailures(Func<Task> action)
    {
        try
        {
            await action().ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ObjectDisposedException)
        {
        }
    }

    /// <summary>Whether a change deletes messages, now or through retention.</summary>
    private static bool FreesSpace(CatalogState before, CatalogRecord record) => record switch
    {
        TopicRecord { Topic: var topic } changed when before.Streams.Find(changed.Stream)?.Topics.Find(topic.Id) is { } old
            => topic.ExpiryMicroseconds < old.ExpiryMicroseconds || topic.SizeBytesMax < old.SizeBytesMax || old.Partitions.Except(topic.Partitions).Any(),
        _ => record is TopicRemoval or StreamRemoval,
    };

    private static string PathOf(TopicState topic) => $"{TopicsPath}/{topic.Key}";

    public static string PathOf(TopicState topic, uint partition) => $"{PathOf(topic)}/{partition}";

    private LogSettings Retention(TopicState topic, LogSettings settings) => settings with
    {
        ExpiryMicroseconds = topic.ExpiryMicroseconds,
        AgesOnlyInUse = topic.Name == _options.RenewalTopic,
        SizeBytesMax = topic.SizeBytesMax == IggyLimits.Unlimited ? IggyLimits.Unlimited : topic.SizeBytesMax / (ulong)Math.Max(1, topic.Partitions.Length),
    };

    private RetentionTime RetentionNow()
    {
        lock (_retention)
        {
            return _retention.Read(_time.GetUtcNow(), _time.GetElapsedTime(_started));
        }
    }

    /// <summary>By the next maintenance, other writers would have taken the space that closing a segment may need.</summary>
    private async Task TrimAtOnceAsync(TopicState topic)
    {
        var now = RetentionNow();
        foreach (var partition in Find(topic)?.Partitions ?? [])
        {
            await IgnoreFailures(() => Reserve.SpendOnAsync(() => partition.Extent.SizeBytes > 0 ? partition.Log.TrimAsync(now) : Task.CompletedTask)).ConfigureAwait(false);
        }
    }

    /// <summary>Applies the catalog state of a topic to its runtime state.</summary>
    /// <param name="topic">The catalog state.</param>
    /// <param name="inventoryOf">Returns the files in the folder of a partition.</param>
    /// <returns>The partitions that the topic no longer has.</returns>
    private Dictionary<uint, ServerPartition>.ValueCollection Use(TopicState topic, Func<string, LogInventory?> inventoryOf)
    {
        var running = _topics.GetOrAdd(topic.Key, static _ => new ServerTopic());
        var former = running.Partitions.ToDictionary(static partition => partition.Key);
        running.Use(topic, [.. topic.Partitions.Select((partition, index) => former.Remove(partition.Key, out var same) ? same : Create((uint)index, partition.Key))]);
        foreach (var log in running.Partitions.Select(static partition => partition.OpenLog).OfType<PartitionLog>())
        {
            log.Settings = Retention(topic, log.Settings);
        }

        return former.Values;

        ServerPartition Create(uint id, uint key) => Partition(running, id, key, PathOf(topic, key), inventoryOf(PathOf(topic, key)));
    }

    private ServerPartition Partition(ServerTopic topic, uint id, uint key, string path, LogInventory? found)
        => new(id, key, found, lostEnd => OpenPartition(topic.State, path, lostEnd), () => LogExtent.Read(_disk.Open(path)));

    private LogInventory? ReadInventory(string path) => LogInventory.Read(_disk.At(path));

    private PartitionLog OpenPartition(TopicState topic, string path, ulong lostEnd)
    {
        var settings = new LogSettings
        {
            Durability = _options.Durability,
            SegmentBytes = Math.Min(_options.SegmentBytes, topic.SegmentBytes),
            DeduplicationWindow = _options.DeduplicationWindow,
        };
        try
        {
            var directory = _disk.Open(path);
            if (lostEnd > 0)
            {
                CleanShutdownMarker.Write(directory, lostEnd, position: 0);
            }

            return OpenLog(directory, Retention(topic, settings));
        }
        catch (DiskFullException exception)
        {
            // There is no log yet that would report it.
            Report(exception);
            throw;
        }
    }

    /// <summary>Closes and deletes what a change removed from the catalog.</summary>
    private async Task CleanUpAsync(CatalogState before, CatalogRecord[] records)
    {
        foreach (var record in records)
        {
            switch (record)
            {
                case StreamRemoval removal:
                    await RemoveAsync([.. before.Streams.Find(removal.Id)!.Topics.Values]).ConfigureAwait(false);
                    break;
                case TopicRemoval removal:
                    await RemoveAsync([before.Streams.Find(removal.Stream)!.Topics.Find(removal.Topic)!]).ConfigureAwait(false);
                    break;
                case TopicRecord changed when before.Streams.Find(changed.Stream)?.Topics.Find(changed.Topic.Id) is { } old:
                    await CleanUpAsync(old, changed.Topic).ConfigureAwait(false);
                    break;
            }
        }
    }

    private async Task RemoveAsync(TopicState[] topics)
    {
        foreach (var topic in topics)
        {
            if (_topics.TryRemove(topic.Key, out var running))
            {
                await Task.WhenAll(running.Partitions.Select(static partition => partition.RemoveAsync())).ConfigureAwait(false);
                // Waiting polls check again and find that the topic is gone.
                running.WakeAll();
            }

            await IgnoreFailures(() => Remove(PathOf(topic))).ConfigureAwait(false);
        }

        var keys = topics.Select(static topic => topic.Key).ToHashSet();
        await ForgetOffsetsAsync(key => keys.Contains(key.TopicKey)).ConfigureAwait(false);
    }

    private async Task CleanUpAsync(TopicState old, TopicState topic)
    {
        var groups = old.Groups.ExceptBy(topic.Groups.Select(static group => group.Key), static group => group.Key).ToArray();
        var partitions = old.Partitions.Select(static partition => partition.Key).Except(topic.Partitions.Select(static partition => partition.Key)).ToHashSet();
        if (groups.Length + partitions.Count == 0)
        {
            return;
        }

        Array.ForEach(groups, group => _topics.GetValueOrDefault(topic.Key)?.Forget(group));

        foreach (var key in partitions)
        {
            await IgnoreFailures(() => Remove(PathOf(topic, key))).ConfigureAwait(false);
        }

        await ForgetOffsetsAsync(key => key.TopicKey == topic.Key && (partitions.Contains(key.Partition) || groups.Any(group => key.Consumer == IggyConsumer.Group(group.Key)))).ConfigureAwait(false);
    }

    private Task Remove(string path)
    {
        _disk.Remove(path);
        return Task.CompletedTask;
    }

    private async Task ForgetOffsetsAsync(Func<OffsetKey, bool> isGone)
    {
        try
        {
            await Offsets.RemoveAsync(isGone).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            _gone.Enqueue(isGone);
        }
    }

    private PartitionLog OpenLog(DiskDirectory directory, LogSettings settings) => PartitionLog.Open(directory, settings, _committer, _time, _log);

    /// <summary>
    /// Completes interrupted removals, and moves data aside that is missing from the catalog: it may be all that is left of
    /// messages whose catalog was lost. New topics get keys that none of this data uses, so that they never find its messages or
    /// offsets.
    /// </summary>
    private void RecoverDirectories()
    {
        var topics = State.Topics.ToDictionary(static topic => topic.Key.ToString(CultureInfo.InvariantCulture));
        foreach (var name in _disk.DirectoriesIn(TopicsPath))
        {
            var path = $"{TopicsPath}/{name}";
            if (!topics.TryGetValue(name, out var topic))
            {
                Quarantine(path, QuarantinePath);
                continue;
            }

            var partitions = topic.Partitions.Select(static partition => partition.Key.ToString(CultureInfo.InvariantCulture)).ToHashSet();
            foreach (var unknown in _disk.DirectoriesIn(path).Where(partition => !partitions.Contains(partition)))
            {
                Quarantine($"{path}/{unknown}", $"{QuarantinePath}/{name}");
            }
        }

        var free = _disk.DirectoriesIn(QuarantinePath).Select(FreeKeyAfter).Concat(Offsets.TopicKeys.Select(static key => key + 1)).DefaultIfEmpty().Max();
        _state = State with { NextKey = Math.Max(State.NextKey, free) };
    }

    /// <summary>Gives partitions with missing or older files their end marks back. Their logs then report the loss, and continue after it.</summary>
    /// <returns>The files of each partition, by its folder.</returns>
    private async Task<Dictionary<string, LogInventory?>> RecoverPartitionsAsync()
    {
        // This is most of the time that a store with thousands of channels needs to start.
        var paths = State.Topics.SelectMany(static topic => topic.Partitions.Select(partition => PathOf(topic, partition.Key))).ToArray();
        var found = paths.AsParallel().Select(path => KeyValuePair.Create(path, ReadInventory(path))).ToDictionary(static one => one.Key, static one => one.Value);
        foreach (var (path, end) in new PartitionEnds(_disk, State).FindLost(path => found[path]?.NextOffset ?? 0))
        {
            var directory = _disk.Open(path);
            CleanShutdownMarker.Write(directory, end, position: 0);
            await OpenLog(directory, new LogSettings { DeduplicationWindow = 0 }).CloseAsync().ConfigureAwait(false);
            found[path] = ReadInventory(path);
        }

        return found;
    }

    /// <summary>
    /// Moves stored offsets back that are beyond the end of their partition, as after a power failure without syncs. New messages get the offsets of the lost ones, so a reader that
    /// returns later would skip them.
    /// </summary>
    private async Task RewindOffsetsAsync()
    {
        foreach (var offsets in Offsets.All().GroupBy(static offset => (offset.Key.TopicKey, offset.Key.Partition)))
        {
            var topic = _topics.GetValueOrDefault(offsets.Key.TopicKey);
            var furthest = offsets.Max(static offset => offset.Value);
            if (topic?.Partitions.FirstOrDefault(one => one.Key == offsets.Key.Partition) is not { } partition || furthest < partition.KnownEnd)
            {
                continue;
            }

            await IgnoreFailures(async () =>
            {
                var end = partition.Extent.NextOffset;
                var beyond = offsets.Where(offset => offset.Value >= end).Select(static offset => offset.Key).ToHashSet();
                if (beyond.Count > 0)
                {
                    await (end == 0 ? Offsets.RemoveAsync(beyond.Contains) : Offsets.StoreAsync(beyond.Select(key => (key, end - 1)))).ConfigureAwait(false);
                    LogRewound(_log, partition.Id, topic.State.Name, end, furthest, beyond.Count);
                }
            }).ConfigureAwait(false);
        }
    }

    private Task SaveEnds()
    {
        var state = State;
        var reached = state.Topics.SelectMany(topic => (Find(topic)?.Partitions ?? []).Select(partition => (PathOf(topic, partition.Key), partition.KnownEnd)));
        new PartitionEnds(_disk, state).Save(reached.ToDictionary());
        return Task.CompletedTask;
    }

    /// <summary>Moves a directory aside that is missing from the catalog, unless its removal was interrupted.</summary>
    private void Quarantine(string path, string into)
    {
        if (!_disk.FinishRemoval(path))
        {
            LogMovedAside(_log, path, _disk.Move(path, into));
        }
    }

    /// <summary>Returns the key after that of the topic that a directory was created for; 0 if the name contains no key.</summary>
    private static ulong FreeKeyAfter(string name)
    {
        var digits = name.AsSpan().IndexOfAnyExceptInRange('0', '9');
        var number = digits < 0 ? name : name.AsSpan(0, digits);
        return ulong.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var key) && key < ulong.MaxValue ? key + 1 : 0;
    }

    [LoggerMessage(3125, LogLevel.Error, "The messages in {Path} are missing from the catalog of the embedded Iggy server: they are not served, and were moved to {Aside}")]
    private static partial void LogMovedAside(ILogger logger, string path, string aside);

    [LoggerMessage(3131, LogLevel.Error, "Another program has deleted or changed {Path}, so stored messages may be lost. Backups are refused until the process restarts")]
    private static partial void LogFileLost(ILogger logger, string path);

    [LoggerMessage(3132, LogLevel.Warning, "Partition {Partition} of channel {Channel} has lost messages {First} to {Last}, which were already read. {Readers} readers continue with the next new one")]
    private static partial void LogRewound(ILogger logger, uint partition, string channel, ulong first, ulong last, int readers);

    [LoggerMessage(3130, LogLevel.Error, "A request failed, because a file of the store in {Directory} cannot be opened or read")]
    private static partial void LogRequestFailed(ILogger logger, string directory, Exception failure);
}
