using System.Data.Common;
using Chirps.Postgres;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;
using Microsoft.EntityFrameworkCore.Storage;

namespace Chirps.EntityFrameworkCore;

/// <summary>Writes the rows of one save and then its messages: in the application's transaction, or else in a new one.</summary>
internal sealed class SaveTransaction(DbContext context, UnsavedMessages messages)
{
    private const string Savepoint = "chirps_save";

    private readonly DatabaseFacade _database = context.Database;
    private readonly IRelationalConnection _connection = context.GetService<IRelationalConnection>();

    /// <summary>The number of messages that it has written.</summary>
    public int Written { get; private set; }

    /// <summary>The application's transaction, if a failed save must leave it as it was. EF Core's own savepoint would end before the messages.</summary>
    private IDbContextTransaction? NeedsSavepoint => _database.AutoSavepointsEnabled ? _database.CurrentTransaction : null;

    /// <summary>Returns the transaction that a context is in, of any kind.</summary>
    public static object? CurrentOf(DbContext context)
    {
        var enlistment = context.GetService<IDbContextTransactionManager>() as ITransactionEnlistmentManager;
        return (object?)context.Database.CurrentTransaction ?? enlistment?.EnlistedTransaction ?? enlistment?.CurrentAmbientTransaction;
    }

    public int Run(Func<int> saveRows)
    {
        _connection.Open();
        try
        {
            CheckScopeAsync(CancellationToken.None).GetAwaiter().GetResult();
            var outer = NeedsSavepoint;
            using var own = CurrentOf(context) is null ? _database.BeginTransaction() : null;
            using var withoutSavepoints = new NoSavepoints(_database);
            outer?.CreateSavepoint(Savepoint);
            try
            {
                var rows = saveRows();
                WriteMessagesAsync(CancellationToken.None).GetAwaiter().GetResult();
                messages.Written(Written);
                outer?.ReleaseSavepoint(Savepoint);
                own?.Commit();
                return rows;
            }
            catch when (outer is not null)
            {
                UndoAsync(outer).GetAwaiter().GetResult();
                throw;
            }
        }
        finally
        {
            _connection.Close();
        }
    }

    public async Task<int> RunAsync(Func<Task<int>> saveRows, CancellationToken cancellationToken)
    {
        await _connection.OpenAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            await CheckScopeAsync(cancellationToken).ConfigureAwait(false);
            if (CurrentOf(context) is not null)
            {
                return await WriteAsync(saveRows, NeedsSavepoint, cancellationToken).ConfigureAwait(false);
            }

            var own = await _database.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
            await using (own.ConfigureAwait(false))
            {
                var rows = await WriteAsync(saveRows, outer: null, cancellationToken).ConfigureAwait(false);
                await own.CommitAsync(cancellationToken).ConfigureAwait(false);
                return rows;
            }
        }
        finally
        {
            await _connection.CloseAsync().ConfigureAwait(false);
        }
    }

    private static async Task UndoAsync(IDbContextTransaction outer)
    {
        try
        {
            // A savepoint outlasts its rollback, and each one would hold a lock until the transaction ends.
            await outer.RollbackToSavepointAsync(Savepoint).ConfigureAwait(false);
            await outer.ReleaseSavepointAsync(Savepoint).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is DbException or InvalidOperationException)
        {
            // The transaction is lost with its connection. The caller gets the first error, which says why.
        }
    }

    /// <summary>Only the server knows whether the connection is in the transaction of a scope. If it is not, the rows would commit without their messages.</summary>
    private Task CheckScopeAsync(CancellationToken cancellationToken)
        => CurrentOf(context) is System.Transactions.Transaction ? messages[0].RequireAsync(UserTransaction.Of(_connection.DbConnection), cancellationToken) : Task.CompletedTask;

    private async Task<int> WriteAsync(Func<Task<int>> saveRows, IDbContextTransaction? outer, CancellationToken cancellationToken)
    {
        using var withoutSavepoints = new NoSavepoints(_database);
        if (outer is not null)
        {
            await outer.CreateSavepointAsync(Savepoint, cancellationToken).ConfigureAwait(false);
        }

        try
        {
            var rows = await saveRows().ConfigureAwait(false);
            await WriteMessagesAsync(cancellationToken).ConfigureAwait(false);
            messages.Written(Written);
            if (outer is not null)
            {
                await outer.ReleaseSavepointAsync(Savepoint, cancellationToken).ConfigureAwait(false);
            }

            return rows;
        }
        catch when (outer is not null)
        {
            await UndoAsync(outer).ConfigureAwait(false);
            throw;
        }
    }

    private async Task WriteMessagesAsync(CancellationToken cancellationToken)
    {
        var transaction = _database.CurrentTransaction is { } current ? UserTransaction.Of(current.GetDbTransaction()) : UserTransaction.Of(_connection.DbConnection);
        for (; Written < messages.Count; Written++)
        {
            messages.ReportCommit = await messages[Written].InsertAsync(transaction, cancellationToken).ConfigureAwait(false);
        }
    }
}
