using System.Collections.Concurrent;
using System.Text;
using Chirps.Channels.Stores;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>The connections to one primary, from its first confirmed commit until the first failure. Thread-safe.</summary>
internal sealed class Session
{
    private readonly TaskCompletionSource<string> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ConcurrentDictionary<string, string> _qualified = new(ReferenceEqualityComparer.Instance);
    private readonly DatabaseSettings _settings;
    private readonly ConnectionPool _claims;
    private readonly ConnectionPool _others;
    private readonly CancellationToken _stopping;

    private Session(DatabaseSettings settings, ServerConnection first, ServerConnection second, long created, CancellationToken stopping)
    {
        (_settings, Host, Facts, Created, _stopping) = (settings, first.Host, first.Facts, created, stopping);
        _claims = new ConnectionPool(second, 1, OpenAsync);

        // The remaining connection is for the search for a successor.
        var heldMax = Math.Min(settings.ConnectionsMax - 1, Host.HeldMax);
        _others = new ConnectionPool(first, heldMax - 1, OpenAsync);
    }

    public PostgresHost Host { get; }

    public ServerFacts Facts { get; private set; }

    /// <summary>When the cluster first used this schema, in microseconds. It tells the store from others.</summary>
    public long Created { get; }

    /// <summary>The result of <see cref="PostgresSchema.ComesFirstAsync"/>.</summary>
    public bool SchemaComesFirst { get; private init; }

    /// <summary>Completes with the reason of the end.</summary>
    public Task<string> Ended => _ended.Task;

    /// <summary>Whether a statement without an answer has ended it.</summary>
    public bool HasTimedOut { get; private set; }

    /// <summary>Prepares the schema, and waits until the server has confirmed a commit. Takes over the connection.</summary>
    public static async Task<Session> BeginAsync(DatabaseSettings settings, ServerConnection primary, bool createsSchema, CancellationToken stopping)
    {
        var connection = primary.Connection;
        var comesFirst = false;
        long created;
        try
        {
            created = await connection.WithinAsync(settings.Timeout, EnterAsync, waitLonger: null, stopping).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            connection.CloseAfter(failure);
            if (failure is TimeoutException && primary.Facts.HasSynchronousStandby)
            {
                throw new StoreException(StoreFault.NotConnected, $"it answers, but confirms no commit ({failure.Message}). Check its synchronous standbys", failure);
            }

            throw;
        }

        try
        {
            var second = await OpenSameAsync(primary.Host, primary.Facts, settings.Timeout, stopping).ConfigureAwait(false);
            return new Session(settings, primary, second, created, stopping) { SchemaComesFirst = comesFirst };
        }
        catch
        {
            connection.CloseSoon();
            throw;
        }

        async Task<long> EnterAsync(CancellationToken limited)
        {
            await settings.Schema.PrepareAsync(connection, createsSchema, limited).ConfigureAwait(false);
            comesFirst = await settings.Schema.ComesFirstAsync(connection, limited).ConfigureAwait(false);
            var enter = new Statement("select chirps.enter($1)", Encoding.UTF8.GetBytes(settings.Cluster)) { IsWrite = true };
            return await enter.RunAsync(primary, settings.Schema.Qualify(enter.Sql), Rows.ValueAsync<long>, limited).ConfigureAwait(false);
        }
    }

    /// <summary>Waits for a connection, and starts a statement. Its caller cannot cancel it, because that would leave the result of a commit unknown.</summary>
    /// <returns>The running statement, which throws <see cref="StoreException"/>; <see langword="null"/> if the session has ended first.</returns>
    public async ValueTask<Task<T>?> StartAsync<T>(Statement statement, Func<NpgsqlDataReader, Task<T>> read, CancellationToken cancellationToken)
    {
        var pool = statement.IsClaim ? _claims : _others;
        return await pool.RentAsync(statement, cancellationToken).ConfigureAwait(false) is { } server ? RunAsync(pool, server, statement, read) : null;
    }

    /// <summary>Returns the text of a constant statement for the actual schema.</summary>
    public string Qualify(string sql) => _qualified.GetOrAdd(sql, static (text, schema) => schema.Qualify(text), _settings.Schema);

    /// <summary>Takes over the settings that a reload of the server can change.</summary>
    public void Refresh(ServerFacts current)
        => Facts = Facts with { HasSynchronousStandby = current.HasSynchronousStandby, SyncsToDisk = current.SyncsToDisk, StatementTimeout = current.StatementTimeout };

    public void End(string why)
    {
        _ended.TrySetResult(why);
        _claims.Close();
        _others.Close();
    }

    /// <exception cref="InvalidOperationException">Another server has answered, because the name of the host has moved.</exception>
    private static async Task<ServerConnection> OpenSameAsync(PostgresHost host, ServerFacts facts, TimeSpan timeout, CancellationToken stopping)
    {
        var opened = await host.OpenAsync(timeout, stopping).ConfigureAwait(false);
        if (!opened.Facts.Matches(facts))
        {
            host.ClearPool();
            opened.Connection.CloseSoon();
            throw new InvalidOperationException("its name leads to another server now");
        }

        return opened;
    }

    private Task<ServerConnection> OpenAsync() => OpenSameAsync(Host, Facts, _settings.Timeout, _stopping);

    private async Task<T> RunAsync<T>(ConnectionPool pool, ServerConnection server, Statement statement, Func<NpgsqlDataReader, Task<T>> read)
    {
        var sql = Qualify(statement.Sql);
        statement.Transfer?.Begin();
        try
        {
            var result = await server.Connection.WithinAsync(_settings.Timeout, WorkAsync, WaitLongerAsync, _stopping).ConfigureAwait(false);
            pool.Return(server);
            return result;
        }
        catch (PostgresException refusal) when (!PostgresErrors.EndsSession(refusal))
        {
            pool.Return(server);
            throw PostgresErrors.Translate(refusal, statement.IsWrite);
        }
        catch (Exception failure)
        {
            server.Connection.CloseAfter(failure);
            HasTimedOut |= failure is TimeoutException && !_stopping.IsCancellationRequested;
            End(PostgresErrors.Describe(failure));
            throw PostgresErrors.Translate(failure, statement.IsWrite);
        }
        finally
        {
            statement.Transfer?.End(Facts.StatementTimeout);
        }

        Task<T> WorkAsync(CancellationToken limited) => statement.RunAsync(server, sql, read, limited);

        // If the server is frozen, a poll or a renewal ends the session.
        Task WaitLongerAsync(Task running) => statement.Transfer?.WaitWhileMovingAsync(Task.WhenAny(running, Ended), _stopping) ?? Task.CompletedTask;
    }
}
