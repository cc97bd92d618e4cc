using System.Transactions;

namespace Chirps.Hosting;

/// <summary>Keeps handlers out of a transaction that is open when they are started. Their own scopes would join it, and be rolled back after their messages count as handled.</summary>
internal static class AmbientTransaction
{
    /// <summary>Until the result is disposed, new tasks and timers inherit no transaction.</summary>
    public static TransactionScope Suppress() => new(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled);
}
