using System.Transactions;

namespace Chirps.Hosting;

/// <summary>Keeps handlers out of a transaction that is open when they are started. Their own scopes would join it, and be rolled back after their messages count as handled.</summary>
internal static class AmbientTransaction
{
    /// <summary>Until the result is disposed, new tasks and timers inherit no transaction.</summary>
    /// <returns>Null if there is none: a scope enlarges the execution context, which is copied for each request.</returns>
    public static TransactionScope? Suppress() => Exists() ? new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled) : null;

    public static bool Exists()
    {
        try
        {
            return Transaction.Current is not null;
        }
        catch (InvalidOperationException)
        {
            return true; // its scope is complete, but not yet disposed of
        }
    }
}
