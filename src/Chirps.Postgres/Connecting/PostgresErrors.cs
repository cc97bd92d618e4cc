using Chirps.Channels.Stores;
using Npgsql;

namespace Chirps.Postgres;

/// <summary>Tells what an error of PostgreSQL means for a store.</summary>
internal static class PostgresErrors
{
    /// <summary>Whether the node must look for the primary and check the schema again.</summary>
    public static bool EndsSession(PostgresException error) => IsFatal(error) || error.SqlState
        is PostgresErrorCodes.ReadOnlySqlTransaction or PostgresErrorCodes.UndefinedTable or PostgresErrorCodes.UndefinedFunction or PostgresErrorCodes.InvalidSchemaName
        or PostgresErrorCodes.SerializationFailure;

    /// <summary>Whether the server would refuse the statement again. It may accept one that lacked memory.</summary>
    public static bool IsLastingRefusal(StoreException failure) => failure is { IsRefusal: true, InnerException: not PostgresException { IsTransient: true } };

    /// <summary>Whether the call of a function has failed for another reason than the server's load or end.</summary>
    public static bool ForbidsFunction(PostgresException error) => !IsFatal(error) && error.SqlState[..2] is not ("40" or "53" or "57");

    /// <summary>Converts the failure of a statement.</summary>
    public static StoreException Translate(Exception failure, bool isWrite) => failure switch
    {
        PostgresException error when !EndsSession(error) => new StoreException(FaultOf(error.SqlState), Describe(error), error),
        PostgresException error when !IsFatal(error) => new StoreException(StoreFault.NotConnected, Describe(error), error),
        _ => new StoreException(failure is TimeoutException ? StoreFault.TimedOut : StoreFault.ConnectionLost, Describe(failure), failure) { MayHaveTakenEffect = isWrite },
    };

    public static string Describe(Exception failure) => failure switch
    {
        PostgresException error => $"{error.MessageText} ({error.SqlState})",
        NpgsqlException { InnerException: { } cause } => $"{failure.Message.TrimEnd('.')}: {cause.GetBaseException().Message}",
        InvalidCastException => $"the data source cannot read arrays. Call EnableArrays() on its NpgsqlSlimDataSourceBuilder ({failure.Message})",
        _ => failure.Message,
    };

    /// <summary>Whether the error has ended the connection, perhaps after the commit. PgBouncer reports a lost server in class 08.</summary>
    private static bool IsFatal(PostgresException error) => error.InvariantSeverity != "ERROR" || error.SqlState.StartsWith("08", StringComparison.Ordinal);

    /// <summary>The functions of the schema raise the states that start with CH.</summary>
    private static StoreFault FaultOf(string state) => state switch
    {
        "CH001" => StoreFault.NoChannel,
        "CH002" => StoreFault.NoPartition,
        "CH003" => StoreFault.NoSuchOffset,
        PostgresErrorCodes.DataCorrupted or PostgresErrorCodes.IndexCorrupted => StoreFault.Unreadable,
        PostgresErrorCodes.QueryCanceled or PostgresErrorCodes.LockNotAvailable or PostgresErrorCodes.DeadlockDetected => StoreFault.Canceled,
        _ => StoreFault.Refused,
    };
}
