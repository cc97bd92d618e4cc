using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;

namespace Chirps.EntityFrameworkCore;

/// <summary>Tells the messages of a context that their commit has failed, and so may have taken effect.</summary>
internal sealed class FailedCommits : DbTransactionInterceptor
{
    public static FailedCommits Instance { get; } = new();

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
