using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Chirps.EntityFrameworkCore;

/// <summary>Tells the messages of a context how their commit has ended. One that has failed may still have taken effect.</summary>
internal sealed class CommitResults : DbTransactionInterceptor
{
    public static CommitResults Instance { get; } = new();

    public override void TransactionCommitted(DbTransaction transaction, TransactionEndEventData eventData)
    {
        if (eventData.Context is { } context)
        {
            PublishingStateManager.MessagesOf(context)?.Committed();
        }
    }

    public override Task TransactionCommittedAsync(DbTransaction transaction, TransactionEndEventData eventData, CancellationToken cancellationToken = default)
    {
        TransactionCommitted(transaction, eventData);
        return Task.CompletedTask;
    }

    public override void TransactionFailed(DbTransaction transaction, TransactionErrorEventData eventData)
    {
        if (eventData is { Action: "Commit", Context: { } context })
        {
            PublishingStateManager.MessagesOf(context)?.CommitFailed();
        }
    }

    public override Task TransactionFailedAsync(DbTransaction transaction, TransactionErrorEventData eventData, CancellationToken cancellationToken = default)
    {
        TransactionFailed(transaction, eventData);
        return Task.CompletedTask;
    }
}
