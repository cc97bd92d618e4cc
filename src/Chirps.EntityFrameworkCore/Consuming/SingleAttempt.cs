using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;

namespace Chirps.EntityFrameworkCore;

/// <summary>A strategy that never retries. While it runs, EF Core suspends the configured one, which would refuse a transaction, or repeat a handler with a used context.</summary>
internal sealed class SingleAttempt(DbContext context) : ExecutionStrategy(context, maxRetryCount: 0, maxRetryDelay: TimeSpan.Zero)
{
    /// <summary>EF Core buffers the results of queries if this is set, and an application with retries may rely on that.</summary>
    public override bool RetriesOnFailure { get; } = context.Database.CreateExecutionStrategy().RetriesOnFailure;

    protected override bool ShouldRetryOn(Exception exception) => false;
}
