using System.Diagnostics.CodeAnalysis;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Stores;
using Chirps.Channels.StreamSubscriptions;

namespace Chirps.Grains.EventStream;

/// <summary>Loads a provider's log of subscriptions when the silo starts, and maintains it. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "RunAsync disposes the log.")]
internal sealed class SubscriptionRegistry
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _sweepPeriod = TimeSpan.FromMinutes(30);

    /// <summary>A position is left behind if its silo crashes just after the group has passed it, or an older silo passes it.</summary>
    private static readonly TimeSpan _positionRetention = TimeSpan.FromDays(30);

    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly DeliveryServices _services;
    private readonly SubscriptionLog _log;
    private readonly SubscriptionSync _sync;
    private HashSet<SubscriptionRecord> _unused = [];
    private long? _sweptAt;

    public SubscriptionRegistry(DeliveryServices services)
    {
        (_services, _log) = (services, new SubscriptionLog(services.Reading, services.Channel));
        _sync = new SubscriptionSync(services.Reading, _log, services.Channel);
    }

    public SubscriptionSet Records => _log.Records;

    /// <summary>Completes when all sources of subscriptions are loaded. Before that, no event may be passed over.</summary>
    public Task Loaded => _loaded.Task;

    /// <summary>Why callers wait, unless the store is only away.</summary>
    public string? Problem => _sync.Failure switch
    {
        _ when !_services.Table.Loaded.IsCompleted => "Another silo of this cluster has not sent its subscriptions yet.",
        null or StoreException { IsAnswer: false } => null,
        var failure => failure.Message,
    };

    /// <inheritdoc cref="SubscriptionSync.WriteAsync"/>
    public Task WriteAsync(IReadOnlyList<SubscriptionRecord> records, CancellationToken cancellationToken) => _sync.WriteAsync(records, cancellationToken);

    /// <summary>Completes when all changes are known that were made before this call.</summary>
    public async Task SyncAsync(CancellationToken cancellationToken)
    {
        await Loaded.WaitAsync(cancellationToken);
        await _sync.ReadAsync(cancellationToken);
        await _services.Older.ImportAsync(cancellationToken);
    }

    /// <param name="stopping">Ends the maintenance. The log can be used until the grains have stopped.</param>
    public async Task RunAsync(CancellationToken stopping)
    {
        using var log = _log;
        _services.Peers.Listen();
        await Task.WhenAll(
            _services.Reading.GuardAsync("Reading subscriptions", () => _sync.RunAsync(() => Loaded.IsCompleted && _services.Peers.IsFirst, _services.Stopping), _services.Stopping),
            _services.Reading.GuardAsync("Watching grain classes", () => _services.Classes.WatchAsync(stopping), stopping),
            _services.Reading.GuardAsync("Maintaining subscriptions", () => MaintainAsync(stopping), stopping));
    }

    private async Task MaintainAsync(CancellationToken stopping)
    {
        await (Loaded.IsCompleted ? Loaded : LoadAsync(stopping));
        while (true)
        {
            var began = _services.Time.GetUtcNow();
            await _services.Peers.AnnounceAsync(stopping);
            await SyncAsync(stopping);
            await _services.Classes.RecordAsync(stopping);
            _services.Older.Feed(began);
            await _services.Outsiders.TellSubscribersAsync(stopping);
            await SweepAsync(stopping);
            await _services.Reading.PauseAsync(_period, [], stopping);
            stopping.ThrowIfCancellationRequested();
        }
    }

    private async Task LoadAsync(CancellationToken stopping)
    {
        using (var problem = _services.Reading.Health.Track(ProblemKind.Subscriptions, _services.Channel))
        {
            var known = Task.WhenAll(_services.Table.Loaded, _services.Classes.KnownAsync(stopping));
            await known.WaitAsync(_services.Messaging.ResponseTimeout, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!known.IsCompleted && !stopping.IsCancellationRequested)
            {
                problem.Report("another silo of this cluster has not sent its subscriptions or its grain classes");
            }

            await known.WaitAsync(stopping);
            problem.Clear();
        }

        // Only the running silos know whether the store has lost records.
        await _services.Peers.JoinAsync(stopping);
        await _sync.ReadAsync(stopping);
        await _services.Peers.SyncOthersAsync(stopping);
        await _sync.ReadAsync(stopping);
        await _services.Older.LoadAsync(stopping);
        await _services.Classes.RecordAsync(stopping);
        await _services.Peers.SyncOthersAsync(stopping);
        _loaded.SetResult();
    }

    /// <summary>Ends the records that no longer apply. A cluster may only be cut off, so they must be found twice.</summary>
    private async Task SweepAsync(CancellationToken stopping)
    {
        if (!_services.Peers.IsFirst || (_sweptAt is { } last && _services.Time.GetElapsedTime(last) < _sweepPeriod))
        {
            return;
        }

        var (runs, before, oldest) = (_services.Explicit.Runs, _unused, (_services.Time.GetUtcNow() - _positionRetention).UtcTicks);
        (_sweptAt, _unused) = (_services.Time.GetTimestamp(), [.. Records.All().Where(IsUnused)]);
        SubscriptionRecord[] ends = [.. _unused.Intersect(before).Select(static record => record.End())];
        if (ends.Length > 0 && !await _services.Outsiders.ExistAsync())
        {
            await WriteAsync(ends, stopping);
        }

        bool IsUnused(SubscriptionRecord record) => record switch
        {
            ExplicitRecord one => !_services.Explicit.HasOwnStore && runs.IsInherited(one) && one.Grain().IsClient(),
            _ => record is PositionRecord && record.Version < oldest,
        };
    }
}
