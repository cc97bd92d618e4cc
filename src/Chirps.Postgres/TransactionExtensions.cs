using System.Data.Common;
using System.Diagnostics;
using System.IO.Hashing;
using System.Text;
using Chirps.Channels.Publishing;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Node.Tracing;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Publishes and handles messages in the application's own transaction. With EF Core, pass <c>transaction.GetDbTransaction()</c>.</summary>
public static class TransactionExtensions
{
    /// <summary>
    /// Publishes a message if the transaction commits, and otherwise never. Messages with one key keep their order within a transaction, and between transactions that follow each other.
    /// </summary>
    /// <param name="mesh">A mesh whose channels are in PostgreSQL.</param>
    /// <param name="transaction">An open transaction of Npgsql in the same database.</param>
    /// <param name="channel">The channel. It is created if it does not exist.</param>
    /// <param name="message">The message.</param>
    /// <param name="options">Its key, id and headers. A repeated id is stored once. The deadline has no effect.</param>
    /// <param name="cancellationToken">Cancels the statement, which aborts the transaction.</param>
    /// <returns>The id of the message.</returns>
    /// <exception cref="ArgumentException">A name is not valid, the message is too large, or the transaction is not one of Npgsql.</exception>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in this database, or the transaction has ended.</exception>
    /// <exception cref="NpgsqlException">The statement has failed, or the transaction is on a former primary. The latter is transient.</exception>
    public static async Task<Guid> PublishAsync<T>(this IMesh mesh, DbTransaction transaction, string channel, T message, SendOptions? options = null, CancellationToken cancellationToken = default)
        => await PublishAsync(mesh, UserTransaction.Of(transaction), channel, message, options, cancellationToken).ConfigureAwait(false);

    /// <summary>The same in the transaction that a connection is in, such as that of a <c>TransactionScope</c>. With EF Core, pass <c>context.Database.GetDbConnection()</c>.</summary>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in this database, or the connection is in no transaction.</exception>
    public static async Task<Guid> PublishAsync<T>(this IMesh mesh, DbConnection connection, string channel, T message, SendOptions? options = null, CancellationToken cancellationToken = default)
        => await PublishAsync(mesh, UserTransaction.Of(connection), channel, message, options, cancellationToken).ConfigureAwait(false);

    /// <summary>Delays a message like <see cref="IMesh.PublishAtAsync"/> if the transaction commits, and otherwise stores nothing.</summary>
    /// <returns>The handle, which the same transaction can store.</returns>
    /// <exception cref="ArgumentException">A name is not valid, the message is too large, the time is too far ahead, or the transaction is not one of Npgsql.</exception>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in this database, or the transaction has ended.</exception>
    /// <exception cref="NpgsqlException">The statement has failed, or the transaction is on a former primary. The latter is transient.</exception>
    public static async Task<DelayedMessage> PublishAtAsync<T>(
        this IMesh mesh, DbTransaction transaction, string channel, T message, DateTimeOffset dueAt, SendOptions? options = null, CancellationToken cancellationToken = default)
        => await PublishAtAsync(mesh, UserTransaction.Of(transaction), channel, message, dueAt, options, cancellationToken).ConfigureAwait(false);

    /// <summary>The same in the transaction that a connection is in, such as that of a <c>TransactionScope</c>.</summary>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in this database, or the connection is in no transaction.</exception>
    public static async Task<DelayedMessage> PublishAtAsync<T>(
        this IMesh mesh, DbConnection connection, string channel, T message, DateTimeOffset dueAt, SendOptions? options = null, CancellationToken cancellationToken = default)
        => await PublishAtAsync(mesh, UserTransaction.Of(connection), channel, message, dueAt, options, cancellationToken).ConfigureAwait(false);

    /// <summary>Cancels a delayed message if the transaction commits. If it commits before the message is due, that is never published.</summary>
    /// <exception cref="ArgumentException">The id is not that of a delayed message, or the transaction is not one of Npgsql.</exception>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in this database, or the transaction has ended.</exception>
    /// <exception cref="NpgsqlException">The statement has failed, or the transaction is on a former primary. The latter is transient.</exception>
    public static async Task CancelDelayedAsync(this IMesh mesh, DbTransaction transaction, DelayedMessage message, CancellationToken cancellationToken = default)
        => await CancelDelayedAsync(mesh, UserTransaction.Of(transaction), message, cancellationToken).ConfigureAwait(false);

    /// <summary>The same in the transaction that a connection is in, such as that of a <c>TransactionScope</c>.</summary>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in this database, or the connection is in no transaction.</exception>
    public static async Task CancelDelayedAsync(this IMesh mesh, DbConnection connection, DelayedMessage message, CancellationToken cancellationToken = default)
        => await CancelDelayedAsync(mesh, UserTransaction.Of(connection), message, cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Records in the handler's transaction that its group has handled a message. If another transaction is recording the same message, waits for its end.
    /// The record is kept for <c>Backends:Postgres:KeepHandled</c>. A handler that returns before the record is committed counts as failed.
    /// </summary>
    /// <param name="message">The object that the handler of a consumer has got.</param>
    /// <param name="transaction">An open transaction of Npgsql in the database of the channels.</param>
    /// <param name="cancellationToken">Cancels the statement, which aborts the transaction.</param>
    /// <returns><see langword="false"/> if the message was already handled. The handler then returns without doing its work.</returns>
    /// <exception cref="InvalidOperationException">The message is not from a consumer of a channel in this database, or the transaction has ended.</exception>
    /// <exception cref="NpgsqlException">The statement has failed, or the transaction is on a former primary. The latter is transient.</exception>
    public static async Task<bool> TryMarkHandledAsync<T>(this MeshMessage<T> message, DbTransaction transaction, CancellationToken cancellationToken = default)
        => await TryMarkHandledAsync(message, UserTransaction.Of(transaction), cancellationToken).ConfigureAwait(false);

    /// <summary>The same in the transaction that a connection is in, such as that of a <c>TransactionScope</c>.</summary>
    /// <exception cref="InvalidOperationException">The message is not from a consumer of a channel in this database, or the connection is in no transaction.</exception>
    public static async Task<bool> TryMarkHandledAsync<T>(this MeshMessage<T> message, DbConnection connection, CancellationToken cancellationToken = default)
        => await TryMarkHandledAsync(message, UserTransaction.Of(connection), cancellationToken).ConfigureAwait(false);

    /// <summary>Serializes a message now, for a transaction that begins later. Does not use the database.</summary>
    /// <param name="mesh">A mesh whose channels are in PostgreSQL.</param>
    /// <param name="channel">The channel.</param>
    /// <param name="message">The message.</param>
    /// <param name="options">Its key, id and headers. The deadline has no effect.</param>
    /// <exception cref="ArgumentException">A name is not valid, or the message is too large.</exception>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in PostgreSQL.</exception>
    public static PreparedMessage Prepare<T>(this IMesh mesh, string channel, T message, SendOptions? options = null)
    {
        var (own, link) = StoreOf(mesh);
        using var span = MeshTracing.StartSend(own.Node.Membership.Self.Id.ToString(), target: null, Profile.Durable, channel);
        var outgoing = own.Prepare(channel, message, options);
        span.Activity?.SetTag("messaging.message.id", outgoing.Id.ToString());
        return new PreparedMessage(own, link, outgoing, options?.OrderingKey);
    }

    /// <summary>The same for a delayed message. Its <see cref="PreparedMessage.Id"/> is that of its handle.</summary>
    /// <exception cref="ArgumentException">A name is not valid, the message is too large, or the time is too far ahead.</exception>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in PostgreSQL.</exception>
    public static PreparedMessage PrepareAt<T>(this IMesh mesh, string channel, T message, DateTimeOffset dueAt, SendOptions? options = null)
    {
        var (own, link) = StoreOf(mesh);
        return new PreparedMessage(own, link, own.PrepareDelayed(channel, message, dueAt, options), options?.OrderingKey) { DelayedFor = channel };
    }

    /// <summary>The same for the cancellation of a delayed message.</summary>
    /// <exception cref="ArgumentException">The id is not that of a delayed message.</exception>
    /// <exception cref="InvalidOperationException">The channels of the mesh are not in PostgreSQL.</exception>
    public static PreparedMessage PrepareCancellation(this IMesh mesh, DelayedMessage message)
    {
        var (own, link) = StoreOf(mesh);
        return new PreparedMessage(own, link, own.PrepareCancellation(message), key: null);
    }

    /// <summary>Throws unless the channels of a mesh are in PostgreSQL. Does not use the database.</summary>
    /// <exception cref="InvalidOperationException">They are in another store. The message names the remedy.</exception>
    public static void EnsurePostgres(this IMesh mesh) => StoreOf(mesh);

    private static Task<Guid> PublishAsync<T>(IMesh mesh, UserTransaction transaction, string channel, T message, SendOptions? options, CancellationToken cancellationToken)
        => SendAsync(mesh, transaction, channel, own => own.Prepare(channel, message, options), cancellationToken);

    private static async Task<DelayedMessage> PublishAtAsync<T>(
        IMesh mesh, UserTransaction transaction, string channel, T message, DateTimeOffset dueAt, SendOptions? options, CancellationToken cancellationToken)
        => new(await SendAsync(mesh, transaction, channel, own => own.PrepareDelayed(channel, message, dueAt, options), cancellationToken).ConfigureAwait(false));

    private static Task<Action> CancelDelayedAsync(IMesh mesh, UserTransaction transaction, DelayedMessage message, CancellationToken cancellationToken)
    {
        var (own, link) = StoreOf(mesh);
        return InsertAsync(own, link, transaction, own.PrepareCancellation(message), cancellationToken);
    }

    private static (Mesh Mesh, PostgresLink Link) StoreOf(IMesh mesh)
    {
        ArgumentNullException.ThrowIfNull(mesh);
        if (mesh is Mesh { StoreLink: PostgresLink link } own)
        {
            return (own, link);
        }

        var remedy = mesh is Mesh { Node.Options.Backends.Postgres.IsIgnoredByTest: true }
            ? "This test node uses the embedded store. Pass the database of the test: UseChirpsTestNode(database: connectionString)."
            : "Call AddChirpsPostgres(), and use the IMesh of that host.";
        throw new InvalidOperationException($"Messages in a transaction need channels in PostgreSQL. {remedy}");
    }

    private static async Task<Guid> SendAsync(IMesh mesh, UserTransaction transaction, string channel, Func<Mesh, OutgoingMessage> prepare, CancellationToken cancellationToken)
    {
        var (own, link) = StoreOf(mesh);
        using var span = MeshTracing.StartSend(own.Node.Membership.Self.Id.ToString(), target: null, Profile.Durable, channel);
        try
        {
            var outgoing = prepare(own);
            span.Activity?.SetTag("messaging.message.id", outgoing.Id.ToString());
            await InsertAsync(own, link, transaction, outgoing, cancellationToken).ConfigureAwait(false);
            return outgoing.Id;
        }
        catch (Exception failure)
        {
            span.Activity?.SetTag("error.type", failure.GetType().FullName).SetStatus(ActivityStatusCode.Error);
            throw;
        }
    }

    /// <inheritdoc cref="PostgresLink.Watch" path="/returns"/>
    internal static async Task<Action> InsertAsync(Mesh mesh, PostgresLink link, UserTransaction transaction, OutgoingMessage outgoing, CancellationToken cancellationToken)
    {
        var channel = outgoing.Channel;
        var (layout, columns) = (link.LayoutOf(channel), MessageColumns.Of([outgoing.Encoded]));
        var hash = (long)XxHash32.HashToUInt32(Encoding.UTF8.GetBytes(outgoing.OrderingKey));
        using var turn = await ConnectionTurn.TakeAsync(transaction.Connection, cancellationToken).ConfigureAwait(false);
        await mesh.WaitForOutboxAsync(channel, cancellationToken).ConfigureAwait(false);

        // For PendingCursor, the transaction must have its id before the row gets its number.
        var id = await transaction.RunAsync<long>(
            link,
            $"""
            insert into chirps.pending (cluster, channel, partitions, retention, key_hash, origin, id, headers, payload)
            select $1, $4, $5, $6, $7, $8, $9, $10, $11 {UserTransaction.IfOwnStore} and pg_current_xact_id() is not null
            returning pg_current_xact_id()::text::bigint
            """,
            [Encoding.UTF8.GetBytes(channel), layout.Partitions, PostgresStore.Microseconds(layout.Retention), hash, columns.Origins[0], outgoing.Id, columns.Headers[0], columns.Payloads[0]],
            cancellationToken).ConfigureAwait(false);
        return link.Watch(id, channel);
    }

    private static async Task<bool> TryMarkHandledAsync<T>(MeshMessage<T> message, UserTransaction transaction, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(message);
        if (ConsumedIn.Of(message) is not { } consumed)
        {
            throw new InvalidOperationException("Only a message that a consumer group has read from PostgreSQL can be marked as handled. Pass the object that the handler has got, and no copy.");
        }

        if (message.MessageId == Guid.Empty)
        {
            throw new InvalidOperationException("The message has no id, because it was not published by Chirps.");
        }

        using var turn = await ConnectionTurn.TakeAsync(transaction.Connection, cancellationToken).ConfigureAwait(false);

        // If a crash lost this commit after it has returned, the group would still count the message as handled.
        var isAdded = await transaction.RunAsync<bool>(
            consumed.Link,
            $"""
            with added as (insert into chirps.handled select $4, $1, $5, $6, now() + $7 * interval '1 second' {UserTransaction.IfOwnStore} on conflict do nothing returning 1)
            select exists (select from added), case when current_setting('synchronous_commit') = 'off' then set_config('synchronous_commit', 'local', true) end
            {UserTransaction.IfOwnStore}
            """,
            [message.MessageId, Encoding.UTF8.GetBytes(consumed.Channel), Encoding.UTF8.GetBytes(consumed.Group), consumed.Link.KeepHandled.TotalSeconds],
            cancellationToken).ConfigureAwait(false);

        // A mark that was found needs the check too: an earlier attempt may have left it in this open transaction.
        consumed.Marked = message.MessageId;
        return isAdded;
    }
}
