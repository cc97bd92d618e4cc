using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;

namespace Chirps.Channels.StreamSubscriptions;

/// <summary>Keeps a silo's copy of a <see cref="SubscriptionLog"/> current. Concurrent callers share their requests, and wait while the store is away. Thread-safe.</summary>
internal sealed class SubscriptionSync(ReadServices services, SubscriptionLog log, string events)
{
    private static readonly TimeSpan _failurePause = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan _compactionPause = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly HashSet<Request> _waiting = [];
    private readonly ChangeSignal _added = new();
    private long _compactAt = long.MinValue;

    /// <summary>The last error, unless a request has succeeded since.</summary>
    public Exception? Failure { get; private set; }

    /// <summary>Completes when all records are known that were stored before this call.</summary>
    public Task ReadAsync(CancellationToken cancellationToken) => WriteAsync([], cancellationToken);

    /// <summary>Stores records, and reads like <see cref="ReadAsync"/>. After a cancellation, only an attempt that has begun can store them.</summary>
    public async Task WriteAsync(IReadOnlyList<SubscriptionRecord> records, CancellationToken cancellationToken)
    {
        var request = new Request(records);
        lock (_gate)
        {
            _waiting.Add(request);
        }

        _added.Raise();
        try
        {
            await request.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _waiting.Remove(request);
            }
        }
    }

    /// <param name="mayCompact">Returns whether it is the turn of this process. Concurrent compactions are safe, but each adds a copy of all records.</param>
    /// <param name="stopping">Ends it.</param>
    public async Task RunAsync(Func<bool> mayCompact, CancellationToken stopping)
    {
        using var problem = services.Health.Track(ProblemKind.Subscriptions, events);
        while (!stopping.IsCancellationRequested)
        {
            var (added, reconnected) = (_added.Next, services.ServerChanged);
            try
            {
                await ServeAsync(services.Source.Required(), mayCompact, stopping).ConfigureAwait(false);
                Failure = null;
                problem.Clear();
                await services.PauseAsync(Timeout.InfiniteTimeSpan, [added, reconnected], stopping).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                Failure = exception;
                services.Report(problem, exception);
                await services.PauseAsync(_failurePause, [reconnected], stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task ServeAsync(IChannelStore store, Func<bool> mayCompact, CancellationToken stopping)
    {
        if (!store.IsConnected)
        {
            // The request would wait for the connection, and could not be withdrawn meanwhile.
            await log.SyncAsync(store, [], stopping).ConfigureAwait(false);
        }

        Request[] taken;
        lock (_gate)
        {
            taken = [.. _waiting.Where(static request => !request.Task.IsCompleted)];
        }

        await log.SyncAsync(store, [.. taken.SelectMany(static request => request.Records)], stopping).ConfigureAwait(false);

        // After damage, the compaction shows the other silos which of their records are lost.
        if (services.Now >= _compactAt && (log.IsDamaged || (log.NeedsCompaction && mayCompact())))
        {
            _compactAt = services.Now + (long)_compactionPause.TotalMilliseconds;
            await log.CompactAsync(store, stopping).ConfigureAwait(false);
        }

        Array.ForEach(taken, static request => request.SetResult());
    }

    private sealed class Request(IReadOnlyList<SubscriptionRecord> records) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public IReadOnlyList<SubscriptionRecord> Records => records;
    }
}
