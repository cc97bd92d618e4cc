using System.Data.Common;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Npgsql;

namespace Chirps.Tests.EntityFrameworkCore;

/// <summary>Runs an action of the test around the next commit of EF Core.</summary>
internal sealed class Commits : DbTransactionInterceptor
{
    private Func<Task>? _before;
    private bool _losesAnswer;

    /// <summary>An error that the execution strategy retries.</summary>
    public static NpgsqlException Transient() => new("The connection is lost.", new IOException());

    public void BeforeNext(Func<Task> action) => _before = action;

    public void FailNext() => BeforeNext(static () => throw Transient());

    /// <summary>Lets the next commit take effect, and then fail.</summary>
    public void LoseNextAnswer() => _losesAnswer = true;

    public override async ValueTask<InterceptionResult> TransactionCommittingAsync(
        DbTransaction transaction, TransactionEventData eventData, InterceptionResult result, CancellationToken cancellationToken = default)
    {
        await (Interlocked.Exchange(ref _before, null)?.Invoke() ?? Task.CompletedTask);
        return result;
    }

    public override Task TransactionCommittedAsync(DbTransaction transaction, TransactionEndEventData eventData, CancellationToken cancellationToken = default)
        => Interlocked.Exchange(ref _losesAnswer, false) ? throw Transient() : Task.CompletedTask;
}
