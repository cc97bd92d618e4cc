using Microsoft.Extensions.Logging;
using Orleans.Serialization;

namespace Chirps.Clustering;

/// <summary>Reads and writes a membership table as one agreed value of about 300 bytes for each silo. Thread-safe.</summary>
/// <param name="values">The agreed values. Resolving them starts the node.</param>
/// <param name="serializer">Orleans' serializer.</param>
/// <param name="timeout">How long a call waits for the voters. It should be long: after each error, Orleans pauses for up to a minute, even if the voters are back.</param>
/// <param name="time">The clock for timeouts.</param>
/// <param name="logger">Receives the messages for operators.</param>
internal sealed partial class TableStore(Lazy<IAgreedValues> values, Serializer serializer, TimeSpan timeout, TimeProvider time, ILogger logger) : IDisposable
{
    /// <summary>The size above which the oldest rows of dead silos are dropped. Every heartbeat of a silo writes the whole table.</summary>
    public const int TrimBytes = 256 * 1024;

    /// <summary>How long a stopping silo waits for the voters. Enough for an election.</summary>
    public static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    /// <summary>How long it waits after a call has timed out.</summary>
    private static readonly TimeSpan _retryTimeout = TimeSpan.FromMilliseconds(100);

    private readonly CancellationTokenSource _stopping = new();
    private volatile bool _hasTimedOut;

    public bool IsStopping => _stopping.IsCancellationRequested;

    /// <summary>Returns when a row was last changed, as Orleans defines it: by its silo, or by a vote against it.</summary>
    public static DateTime UpdatedAt(MembershipEntry entry) => (entry.SuspectTimes ?? []).Select(static vote => vote.Item2).Append(entry.StartTime).Append(entry.IAmAliveTime).Max();

    /// <summary>Shortens the timeout of current and later calls.</summary>
    public void BeginStop() => _stopping.Cancel();

    /// <summary>Begins the stop of a silo whose start has failed before <see cref="TableEnd"/> exists. The source stays usable, because that silo calls the table afterwards.</summary>
    public void Dispose() => BeginStop();

    /// <returns>The table, and the version of the value that holds it.</returns>
    /// <exception cref="OrleansException">The voters did not answer in time.</exception>
    public async Task<(MembershipTableData Table, long Version)> ReadAsync(string clusterId)
    {
        var value = await CallAsync(token => values.Value.ReadAsync(KeyOf(clusterId), token)).ConfigureAwait(false);
        return (value.Value.IsEmpty ? new MembershipTableData(new TableVersion(0, "0")) : serializer.Deserialize<MembershipTableData>(value.Value)!, value.Version);
    }

    /// <summary>Writes a table, if the value still has the version that was read.</summary>
    /// <exception cref="OrleansException">The voters did not answer in time. The table may still be written.</exception>
    public async Task<bool> TryWriteAsync(string clusterId, MembershipTableData table, long version)
    {
        var (bytes, dropped) = Serialize(table);
        try
        {
            var write = await CallAsync(token => values.Value.WriteAsync(KeyOf(clusterId), bytes, version, token)).ConfigureAwait(false);
            if (write.IsWritten && dropped > 0)
            {
                LogTrimmed(dropped, clusterId);
            }

            return write.IsWritten;
        }
        catch (Exception exception) when (exception is not OrleansException)
        {
            // Orleans repeats the call for minutes before it logs anything.
            LogWriteFailed(exception, clusterId, table.Members.Count - dropped, bytes.Length);
            throw;
        }
    }

    public Task DeleteAsync(string clusterId) => CallAsync(token => values.Value.WriteAsync(KeyOf(clusterId), default, cancellationToken: token));

    private static string KeyOf(string clusterId) => $"orleans/{clusterId}/members";

    /// <returns>The bytes, and how many rows of dead silos they omit.</returns>
    private (byte[] Bytes, int Dropped) Serialize(MembershipTableData table)
    {
        var bytes = serializer.SerializeToArray(table);
        var dead = table.Members.Where(static row => row.Item1.Status == SiloStatus.Dead).OrderByDescending(static row => UpdatedAt(row.Item1)).ToArray();
        var kept = dead.Length;
        while (bytes.Length > TrimBytes && kept > 1)
        {
            kept /= 2;
            bytes = serializer.SerializeToArray(new MembershipTableData([.. table.Members.Where(static row => row.Item1.Status != SiloStatus.Dead), .. dead[..kept]], table.Version));
        }

        return (bytes, dead.Length - kept);
    }

    private async Task<T> CallAsync<T>(Func<CancellationToken, Task<T>> call)
    {
        using var limit = new CancellationTokenSource(timeout, time);
        using var shortening = _stopping.Token.Register(() => limit.CancelAfter(_hasTimedOut ? _retryTimeout : StopTimeout));
        try
        {
            var result = await call(limit.Token).ConfigureAwait(false);
            _hasTimedOut = false;
            return result;
        }
        catch (Exception exception) when (exception is OperationCanceledException or ObjectDisposedException)
        {
            _hasTimedOut = true;
            throw new OrleansException(
                "The membership table is not available, because no majority of the voters has answered. The log of Chirps.Consensus names the nodes that are missing.",
                exception);
        }
    }

    [LoggerMessage(4160, LogLevel.Information, "Removed the {Count} oldest rows of dead silos from the membership table of cluster {Cluster}, to keep it small")]
    private partial void LogTrimmed(int count, string cluster);

    [LoggerMessage(4161, LogLevel.Error, "The membership table of cluster {Cluster} was not stored, or the result is unknown. It has {Count} rows and {Bytes} bytes")]
    private partial void LogWriteFailed(Exception exception, string cluster, int count, int bytes);
}
