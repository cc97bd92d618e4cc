using Chirps.Postgres;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Chirps.EntityFrameworkCore;

/// <summary>Commits the mark of a message, the work of its handler and what that has published in one transaction.</summary>
internal sealed class TransactionFilter<TContext>(TContext context) : IMeshFilter
    where TContext : DbContext
{
    public async ValueTask InvokeAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
    {
        var (entities, restoreMessages) = (TrackedEntity.AllOf(context), PublishingStateManager.MessagesOf(context)?.Remember());
        try
        {
            await new SingleAttempt(context).ExecuteAsync(stop => HandleOnceAsync(message, handle, stop), cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            // An outer filter may save the context, for example to record the failure. It must find only its own changes there.
            try
            {
                TrackedEntity.Restore(entities, context);
            }
            catch (Exception another)
            {
                context.ChangeTracker.Clear();
                throw new AggregateException("The handler has failed, and the changes of its filters could not be restored.", failure, another);
            }

            restoreMessages?.Invoke();
            throw;
        }
    }

    private async Task HandleOnceAsync<T>(MeshMessage<T> message, Func<ValueTask> handle, CancellationToken cancellationToken)
    {
        var transaction = await context.Database.BeginTransactionAsync(cancellationToken).ConfigureAwait(false);
        await using (transaction.ConfigureAwait(false))
        {
            if (!await message.TryMarkHandledAsync(transaction.GetDbTransaction(), cancellationToken).ConfigureAwait(false))
            {
                return;
            }

            using var sameSession = new NoReconnect(context.Database.GetDbConnection());
            await handle().ConfigureAwait(false);

            // The save would otherwise commit by itself, without the mark.
            if (context.Database.CurrentTransaction != transaction)
            {
                throw new InvalidOperationException("The handler of a transactional consumer has ended its transaction. Let it return to commit, or throw to roll back.");
            }

            // A handler that has returned counts, even if its token was canceled meanwhile. The mark makes a late commit safe.
            using (new NoSavepoints(context.Database))
            {
                await context.SaveChangesAsync(CancellationToken.None).ConfigureAwait(false);
                await PublishingStateManager.SaveRestAsync(context).ConfigureAwait(false);
            }

            await transaction.CommitAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }
}
