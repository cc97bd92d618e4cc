using Chirps.Channels.Stores;
using Microsoft.Extensions.Logging;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Runs statements on the primary. It stays with the server that has last confirmed a commit, and looks for another one after a failure. Thread-safe.</summary>
internal sealed class Database : IAsyncDisposable
{
    private static readonly TimeSpan _firstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(1);

    private readonly ChangeSignal _changed = new();
    private readonly GuardedLoop _loop;
    private readonly Lock _searching = new();
    private Task _search = Task.CompletedTask;
    private volatile Session? _last;
    private volatile string? _failure;
    private volatile bool _isDisposed;
    private long _sessions;
    private long _failovers;

    /// <summary>Starts to connect.</summary>
    public Database(DatabaseSettings settings, ILogger log)
    {
        Settings = settings;
        _loop = new GuardedLoop("Connecting to PostgreSQL", ConnectAsync, log, TimeProvider.System);
    }

    public DatabaseSettings Settings { get; }

    /// <summary>The current session, or the last one.</summary>
    public Session? Last => _last;

    /// <summary>The current session; <see langword="null"/> while there is none.</summary>
    public Session? Current => _last is { Ended.IsCompleted: false } session ? session : null;

    /// <summary>Counts the sessions.</summary>
    public long Sessions => Interlocked.Read(ref _sessions);

    /// <summary>Counts the sessions that are not known to have all commits of the one before.</summary>
    public long Failovers => Interlocked.Read(ref _failovers);

    /// <summary>Why the last session has ended, or the last attempt has failed; <see langword="null"/> before the first result, and during a session.</summary>
    public string? Failure => _failure;

    public string Address => Current?.Host.Address ?? string.Join(", ", Settings.Hosts.Select(static host => host.Address));

    /// <summary>Waits for the result of the first attempt to connect.</summary>
    /// <exception cref="StoreException">It has failed.</exception>
    public async Task<Session> FirstAsync(CancellationToken cancellationToken)
    {
        for (var changed = _changed.Next; _last is null && _failure is null; changed = _changed.Next)
        {
            await changed.WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        return _last ?? throw NotConnected();
    }

    /// <summary>Looks for the successor of a session now, and waits for its connection. A pooler can change to another server without closing a connection.</summary>
    /// <returns>Whether there is a later session.</returns>
    public async Task<bool> IsReplacedAsync(Session session, CancellationToken cancellationToken)
    {
        await Task.WhenAny(session.Ended, SearchAsync(session, CancellationToken.None)).WaitAsync(cancellationToken).ConfigureAwait(false);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(Settings.Timeout);
        Task connected = SessionAsync(waits: true, limit.Token).AsTask();
        await connected.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return _last != session;
    }

    /// <summary>Runs a statement.</summary>
    /// <param name="statement">The statement.</param>
    /// <param name="read">Reads its rows.</param>
    /// <param name="wait">How long to wait, and whether also for a session.</param>
    /// <param name="cancellationToken">Stops waiting. The statement may still take effect.</param>
    /// <exception cref="StoreException">It has failed.</exception>
    public async Task<T> RunAsync<T>(Statement statement, Func<NpgsqlDataReader, Task<T>> read, AppendWait wait, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(wait.Timeout ?? 2 * Settings.Timeout);
        Task<T>? running = null;
        try
        {
            while (running is null)
            {
                var session = await SessionAsync(wait.Timeout is null || wait.AwaitsConnection, limit.Token).ConfigureAwait(false);
                running = await session.StartAsync(statement, read, limit.Token).ConfigureAwait(false);
            }

            if (statement.Transfer is { } transfer)
            {
                await ((Task)running).WaitAsync(limit.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await transfer.WaitWhileMovingAsync(running, cancellationToken).ConfigureAwait(false);
            }

            return await running.WaitAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            running?.Ignore();
            cancellationToken.ThrowIfCancellationRequested();
            throw running is null && Current is null
                ? NotConnected()
                : new StoreException(StoreFault.TimedOut, $"PostgreSQL at {Address} has not answered in time") { MayHaveTakenEffect = running is not null && statement.IsWrite };
        }
    }

    public async ValueTask DisposeAsync()
    {
        _isDisposed = true;
        await _loop.DisposeAsync().ConfigureAwait(false);
        _last?.End("the node stops");
        _changed.Raise();
        foreach (var host in Settings.Hosts.Where(static host => host.IsOwned))
        {
            await host.Source.DisposeAsync().ConfigureAwait(false);
        }
    }

    private StoreException NotConnected() => new(StoreFault.NotConnected, $"PostgreSQL at {Address} cannot be used: {_failure ?? "connecting"}");

    private async ValueTask<Session> SessionAsync(bool waits, CancellationToken cancellationToken)
    {
        for (var changed = _changed.Next; !_isDisposed; changed = _changed.Next)
        {
            if (Current is { } session)
            {
                return session;
            }

            await (waits ? changed.WaitAsync(cancellationToken) : throw NotConnected()).ConfigureAwait(false);
        }

        throw new StoreException(StoreFault.Replaced, "The connection to PostgreSQL is closed.");
    }

    private async Task ConnectAsync(CancellationToken stopping)
    {
        for (var pause = _firstPause; ; pause = TimeSpan.FromTicks(Math.Min(2 * pause.Ticks, _longestPause.Ticks)))
        {
            try
            {
                var primary = await PrimarySearch.RunAsync(Settings.Hosts, _last?.Facts, Settings.Timeout, stopping).ConfigureAwait(false);

                // A schema that disappears later is probably being restored, and new tables would make that fail.
                var createsSchema = _last is null ? Settings.CreatesSchema : Settings.RecreatesSchema;
                var session = await Session.BeginAsync(Settings, primary, createsSchema, stopping).ConfigureAwait(false);
                if (_last is { Facts: var former } && !session.Facts.Continues(former))
                {
                    Interlocked.Increment(ref _failovers);
                }

                Interlocked.Increment(ref _sessions);
                _last = session;
                Report(null);
                await WatchAsync(session, stopping).ConfigureAwait(false);
                Report(await session.Ended.ConfigureAwait(false));
                pause = _firstPause;
            }
            catch (Exception failure) when (!stopping.IsCancellationRequested)
            {
                Report(PostgresErrors.Describe(failure));
            }
            catch (Exception)
            {
                return;
            }

            await Task.Delay(pause, stopping).ConfigureAwait(false);
        }
    }

    private void Report(string? failure)
    {
        _failure = failure;
        _changed.Raise();
        Settings.Changed?.Invoke();
    }

    /// <summary>Waits for the end of a session. A former primary can keep answering, so it also ends when a successor does.</summary>
    private async Task WatchAsync(Session session, CancellationToken stopping)
    {
        while (true)
        {
            await Waits.ForAnyAsync([session.Ended], Settings.SuccessorInterval, TimeProvider.System, stopping).ConfigureAwait(false);
            stopping.ThrowIfCancellationRequested();
            if (session.Ended.IsCompleted)
            {
                return;
            }

            // Not awaited alone: a frozen host must not delay the next session.
            await Waits.ForAnyAsync([session.Ended, SearchAsync(session, stopping)], Timeout.InfiniteTimeSpan, TimeProvider.System, stopping).ConfigureAwait(false);
        }
    }

    /// <summary>Callers share a search, because it needs a connection.</summary>
    private Task SearchAsync(Session session, CancellationToken stopping)
    {
        lock (_searching)
        {
            if (_search.IsCompleted)
            {
                _search = Task.Run(() => EndIfSucceededAsync(session, stopping), CancellationToken.None);
            }

            return _search;
        }
    }

    private async Task EndIfSucceededAsync(Session session, CancellationToken stopping)
    {
        try
        {
            var found = await PrimarySearch.RunAsync(Settings.Hosts, session.Facts, Settings.Timeout, stopping).ConfigureAwait(false);
            found.Connection.CloseSoon();
            var hasNameMoved = found.Host == session.Host && !session.Facts.Succeeds(found.Facts);
            if (found.Facts.IsSameServer(session.Facts))
            {
                session.Refresh(found.Facts);
            }
            else if (hasNameMoved || found.Facts.Succeeds(session.Facts))
            {
                session.Host.ClearPool();
                session.End($"another server has become the primary, at {found.Host.Address}");
            }
        }
        catch (StoreException)
        {
            // The open connections may still work, for example after the password has changed.
        }
    }
}
