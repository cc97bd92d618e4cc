using System.Globalization;
using System.Text;
using Chirps.Channels.Stores;
using Chirps.Iggy.Protocol;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Postgres;

/// <summary>The connection of a node to its channels in PostgreSQL, and the work that a node does for them: polling, moving pending messages, and retention.</summary>
internal sealed partial class PostgresLink(INodeContext node, IReadOnlyList<PostgresHost> hosts, TimeProvider time, ILogger log) : StoreLink(node, time, log)
{
    /// <summary>The key in which a node names its store. Nodes warn if a member has another value.</summary>
    public const string StoreKey = SharedSettings.Prefix + "postgres";

    private static readonly TimeSpan _pollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _trimInterval = TimeSpan.FromSeconds(10);

    private readonly ChangeSignal _connectionChanged = new();
    private readonly RepeatedTimeouts _timeouts = new(node.Options.Backends.Postgres.ServerTimeout, TimeProvider.System);
    private IAsyncDisposable[] _parts = [];
    private volatile PostgresStore? _store;
    private volatile PendingMover? _mover;
    private volatile bool _isStopped;

    public override string? Address => _store?.Database.Address;

    public override bool IsConfigured => true;

    /// <remarks>The database stores an id once, however late it is repeated.</remarks>
    public override bool MayRepeatUnknown => true;

    public override TimeSpan PendingAge => _mover?.Age ?? TimeSpan.Zero;

    public PostgresSchema Schema { get; } = new(node.Options.Backends.Postgres.Schema);

    /// <summary>Whether the node runs in a test, which may drop and create its database at any time.</summary>
    public bool IsOfTest { get; init; }

    /// <summary>Whether the schema was created for this node of a test, and ends with it.</summary>
    public bool DropsSchema { get; init; }

    /// <summary>How long a record of a handled message is kept.</summary>
    public TimeSpan KeepHandled => Node.Options.Backends.Postgres.KeepHandled;

    protected override bool IsReachable => _store?.IsConnected == true;

    protected override bool IsStopped => _isStopped;

    protected override bool IsOnFirstAttempt => _store?.Database is { Last: null, Failure: null };

    protected override string? ConnectionProblem => WhyUnusable is { } why ? $"PostgreSQL at {Address} cannot be used: {why}" : _mover?.Problem;

    protected override string? Weakness => _store?.Database.Last?.Facts.Weakness;

    private string? WhyUnusable => IsReachable ? _timeouts.Problem : _store?.Database.Failure ?? "connecting";

    /// <summary>Returns the session that tells which database is the store. Waits for the first one as long as a send would.</summary>
    /// <exception cref="InvalidOperationException">This node has not reached the database since its start.</exception>
    public async ValueTask<Session> KnownSessionAsync(CancellationToken cancellationToken)
    {
        var start = TimeProvider.System.GetTimestamp();
        for (var changed = Changed.Next; _store?.Database.Last is null; changed = Changed.Next)
        {
            var left = Options.SendTimeout - TimeProvider.System.GetElapsedTime(start);
            if (left <= TimeSpan.Zero)
            {
                throw new InvalidOperationException($"This node has not reached its store yet: {ConnectionProblem}");
            }

            await changed.WaitAsync(left, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }

        // The node may not have noticed yet that the database was replaced.
        var isSettled = !IsOfTest;
        while (!isSettled && TimeProvider.System.GetElapsedTime(start) < Options.SendTimeout)
        {
            isSettled = await _store.ProbeAsync(cancellationToken).ConfigureAwait(false);
        }

        return _store.Database.Last;
    }

    /// <inheritdoc cref="Database.IsReplacedAsync"/>
    public Task<bool> IsReplacedAsync(Session session, CancellationToken cancellationToken) => _store!.Database.IsReplacedAsync(session, cancellationToken);

    /// <inheritdoc cref="PendingMover.Watch"/>
    /// <returns>The action that reports its commit, for a caller that sees it.</returns>
    public Action Watch(long transaction, string channel)
    {
        _mover?.Watch(transaction, channel);
        return () => _mover?.Committed(transaction);
    }

    public override Task<DateTimeOffset> ReadClockAsync(IChannelStore store, CancellationToken cancellationToken) => _store!.ReadClockAsync(cancellationToken);

    public override Task MoveCommittedAsync(string? channel, CancellationToken cancellationToken) => _store!.MoveCommittedAsync(channel, cancellationToken);

    public override Task<bool> HasPendingAsync(CancellationToken cancellationToken) => _store?.HasPendingAsync(cancellationToken) ?? Task.FromResult(false);

    public override void Delivering(object message, string channel, string group) => new ConsumedIn(this, channel, group).AttachTo(message);

    /// <remarks>After a failed statement, PostgreSQL turns a commit into a rollback, and Npgsql reports success.</remarks>
    public override async ValueTask VerifyHandledAsync(object message, CancellationToken cancellationToken)
    {
        if (ConsumedIn.Of(message) is { Marked: { } id } consumed && !await IsMarkedAsync(consumed, id, cancellationToken).ConfigureAwait(false))
        {
            throw new InvalidOperationException(
                "The handler has returned, but its mark is not committed. It left its transaction open, rolled it back, or caught a database error; or a failover has lost its commit.");
        }
    }

    public override async ValueTask DisposeAsync()
    {
        if (_isStopped)
        {
            return;
        }

        _isStopped = true;
        UseStore(null);
        await Cleanup.RunAsync(Log, [.. _parts.Select(static part => (Func<ValueTask>)part.DisposeAsync)]).ConfigureAwait(false);
        _store?.Waits.WakeAll();
        Changed.Raise();
    }

    protected override void Start()
    {
        var options = Node.Options.Backends.Postgres;
        var settings = new DatabaseSettings(hosts, Schema, Stream)
        {
            ConnectionsMax = options.ConnectionsMax,
            Timeout = options.ServerTimeout,
            RecreatesSchema = IsOfTest,
            Changed = OnConnectionChanged,
        };
        var database = new Database(settings, Log);
        var store = new PostgresStore(database);
        var wakeUps = new MeshWakeUps(Node, store.Waits);
        _store = store = store with { MayHavePending = channel => _mover?.MayHave(channel) == true, Announce = wakeUps.Announce };
        _mover = new PendingMover(store, Time, Log);
        UseStore(store);
        _parts =
        [
            new GuardedLoop("Reporting the connection to PostgreSQL", stopping => ReportAsync(database, stopping), Log, TimeProvider.System),
            new GuardedLoop("Polling PostgreSQL", stopping => PollAsync(store, wakeUps, stopping), Log, TimeProvider.System),
            new GuardedLoop("Removing expired messages", stopping => TrimAsync(store, stopping), Log, TimeProvider.System),
            new GuardedLoop("Checking the setup of PostgreSQL", stopping => WarnAsync(store, stopping), Log, TimeProvider.System),
            _mover,
            wakeUps,
            database,
        ];
        if (DropsSchema)
        {
            _parts = [.. _parts, new TemporarySchema(options.ConnectionString, options.Schema)];
        }

        Changed.Raise();
    }

    /// <summary>Waits out an outage, which is a likely cause of a rollback, but no failure of the handler. A long one ends the claim, which cancels this call and repeats the message.</summary>
    private async Task<bool> IsMarkedAsync(ConsumedIn consumed, Guid id, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await _store!.IsMarkedAsync(consumed.Channel, consumed.Group, id, cancellationToken).ConfigureAwait(false);
            }
            catch (StoreException failure) when (PostgresErrors.IsLastingRefusal(failure))
            {
                LogMarkNotChecked(Log, failure.Message);
                return true; // if the role may not ask, every message would become a dead letter
            }
            catch (StoreException)
            {
                await Task.Delay(_pollInterval, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private void OnConnectionChanged()
    {
        _connectionChanged.Raise();
        Changed.Raise();
    }

    /// <summary>Logs each session, and an outage that lasts longer than a restart or a switchover.</summary>
    private async Task ReportAsync(Database database, CancellationToken stopping)
    {
        for (var (lostAt, isLogged) = (Time.GetTimestamp(), false); ;)
        {
            var changed = _connectionChanged.Next;
            if (database.Current is { } session)
            {
                LogConnected(Log, session.Facts.Version, session.Host.Address, Schema.Name, session.Facts.Timeline);
                if (!session.Facts.SyncsToDisk)
                {
                    ReportCaveat(session.Facts.Weakness!);
                }

                var name = string.Create(CultureInfo.InvariantCulture, $"{session.Facts.Database}, first used at {IggyTime.ToInstant((ulong)session.Created).UtcDateTime:O}");
                await Node.SetReservedAsync(StoreKey, Encoding.UTF8.GetBytes($"The database of Backends:Postgres={name.ReplaceLineEndings(" ")}"), stopping).ConfigureAwait(false);
                var why = await session.Ended.WaitAsync(stopping).ConfigureAwait(false);
                LogLost(Log, session.Host.Address, why);
                if (session.HasTimedOut && _timeouts.Add())
                {
                    LogUnavailable(Log, session.Host.Address, _timeouts.Problem ?? why);
                }

                (lostAt, isLogged) = (Time.GetTimestamp(), false);
                continue;
            }

            if (!isLogged && Time.GetElapsedTime(lostAt) >= StartTimeout)
            {
                isLogged = true;
                LogUnavailable(Log, database.Address, database.Failure ?? "connecting");
            }

            await changed.WaitAsync(stopping).ConfigureAwait(false);
        }
    }

    /// <summary>Warns once about settings that work, but probably not as intended.</summary>
    private async Task WarnAsync(PostgresStore store, CancellationToken stopping)
    {
        for (var changed = _connectionChanged.Next; store.Database.Last is null; changed = _connectionChanged.Next)
        {
            await changed.WaitAsync(stopping).ConfigureAwait(false);
        }

        if (store.Database.Last.SchemaComesFirst)
        {
            LogSchemaComesFirst(Log, Schema.FirstInPath);
        }

        try
        {
            await RetentionWarning.LogAsync(store, Options.Retention, Log, stopping).ConfigureAwait(false);
        }
        catch (StoreException)
        {
            // It is reported with the connection.
        }
    }

    private async Task PollAsync(PostgresStore store, MeshWakeUps wakeUps, CancellationToken stopping)
    {
        while (true)
        {
            wakeUps.Repeat();
            try
            {
                _mover!.Found(await store.PollAsync(stopping).ConfigureAwait(false));
            }
            catch (StoreException failure)
            {
                _mover!.NotFound(failure);

                // The readers then ask the database themselves, and report the error.
                store.Waits.WakeAll();
            }

            await Task.Delay(_pollInterval, stopping).ConfigureAwait(false);
        }
    }

    private async Task TrimAsync(PostgresStore store, CancellationToken stopping)
    {
        for (var isLogged = false; ;)
        {
            var start = Time.GetTimestamp();
            try
            {
                await (store.IsConnected && Node.IsCaretaker() ? store.TrimAsync(stopping) : Task.CompletedTask).ConfigureAwait(false);
                isLogged = false;
            }
            catch (StoreException failure) when (failure.IsAnswer && !isLogged)
            {
                isLogged = true;
                LogNotTrimmed(Log, failure.Message);
            }
            catch (StoreException)
            {
                // It is reported with the connection.
            }

            await Task.Delay(TimeSpan.FromTicks(Math.Max(0, (_trimInterval - Time.GetElapsedTime(start)).Ticks)), Time, stopping).ConfigureAwait(false);
        }
    }

    [LoggerMessage(3300, LogLevel.Information, "Using PostgreSQL {Version} at {Address}, schema {Schema}, timeline {Timeline}")]
    private static partial void LogConnected(ILogger logger, int version, string address, string schema, long timeline);

    [LoggerMessage(3301, LogLevel.Warning, "PostgreSQL at {Address} cannot be used, so durable messages wait in the outbox: {Why}")]
    private static partial void LogUnavailable(ILogger logger, string address, string why);

    [LoggerMessage(3303, LogLevel.Warning, "Expired messages cannot be removed from PostgreSQL: {Why}")]
    private static partial void LogNotTrimmed(ILogger logger, string why);

    [LoggerMessage(3304, LogLevel.Information, "The connection to PostgreSQL at {Address} has ended: {Why}")]
    private static partial void LogLost(ILogger logger, string address, string why);

    [LoggerMessage(3305, LogLevel.Warning, "A message counts as handled without a check that its mark was committed: {Why}")]
    private static partial void LogMarkNotChecked(ILogger logger, string why);

    [LoggerMessage(3310, LogLevel.Warning, "A migration of the application can put its tables into the schema of Chirps: {Why}")]
    private static partial void LogSchemaComesFirst(ILogger logger, string why);
}
