using System.Diagnostics.CodeAnalysis;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Runs SQL on an open connection.</summary>
[SuppressMessage("Security", "CA2100", Justification = "The SQL contains only constants and the checked name of the schema.")]
internal static class ConnectionExtensions
{
    /// <returns>The number of changed rows.</returns>
    public static async Task<int> ExecuteAsync(this NpgsqlConnection connection, string sql, CancellationToken cancellationToken, params object[] arguments)
    {
        using var command = Create(connection, sql, arguments);
        return await command.ExecuteNonQueryAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns the first value of the first row; the default value if there is no row.</summary>
    public static async Task<T> ScalarAsync<T>(this NpgsqlConnection connection, string sql, CancellationToken cancellationToken, params object[] arguments)
    {
        using var command = Create(connection, sql, arguments);
        var row = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        await using (row.ConfigureAwait(false))
        {
            // With ExecuteScalar, the type of an array would depend on the setting Array Nullability Mode.
            return await row.ReadAsync(cancellationToken).ConfigureAwait(false) && !row.IsDBNull(0) ? row.GetFieldValue<T>(0) : default!;
        }
    }

    /// <summary>Runs work that the server may never answer, and gives up after a time. If it gives up, the connection is closed in the background.</summary>
    /// <param name="connection">The connection that the work uses.</param>
    /// <param name="time">The time.</param>
    /// <param name="work">The work.</param>
    /// <param name="waitLonger">Gets the running work after that time, and returns when to give up.</param>
    /// <param name="cancellationToken">Gives up.</param>
    /// <exception cref="TimeoutException">The time has passed.</exception>
    public static async Task<T> WithinAsync<T>(
        this NpgsqlConnection connection, TimeSpan time, Func<CancellationToken, Task<T>> work, Func<Task, Task>? waitLonger, CancellationToken cancellationToken)
    {
        using var untraced = BackgroundTracing.Begin();
        var cancel = new CancellationTokenSource();
        var running = work(cancel.Token);
        await ((Task)running).WaitAsync(time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted && waitLonger is not null)
        {
            await waitLonger(running).ConfigureAwait(false);
        }

        if (running.IsCompleted)
        {
            cancel.Dispose();
            return await running.ConfigureAwait(false);
        }

        // A commit that waits for a standby keeps its session until it is canceled, even if the client is gone. Canceling blocks while the server is frozen, so it gets its own thread.
        Task.Factory.StartNew(() => Abandon(connection, running, cancel), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default).Ignore();
        throw new AbandonedException(cancellationToken.IsCancellationRequested ? "the node stops" : $"no answer within {time.TotalSeconds:0.#} s");
    }

    /// <summary>Closes a connection after a failure, unless <see cref="WithinAsync"/> does that.</summary>
    public static void CloseAfter(this NpgsqlConnection connection, Exception failure)
    {
        if (failure is not AbandonedException)
        {
            connection.CloseSoon();
        }
    }

    /// <summary>Closes a connection in the background, because that can wait for the server.</summary>
    public static void CloseSoon(this NpgsqlConnection connection) => Task.Run(() => connection.DisposeAsync().AsTask()).Ignore();

    private static NpgsqlCommand Create(NpgsqlConnection connection, string sql, object[] arguments)
    {
        var command = new NpgsqlCommand(sql, connection);
        Array.ForEach(arguments, argument => command.Parameters.Add(new NpgsqlParameter { Value = argument }));
        return command;
    }

    private static void Abandon(NpgsqlConnection connection, Task running, CancellationTokenSource cancel)
    {
        try
        {
            cancel.Cancel();
        }
        finally
        {
            running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
            cancel.Dispose();
            connection.CloseSoon();
        }
    }

    private sealed class AbandonedException(string message) : TimeoutException(message);
}
