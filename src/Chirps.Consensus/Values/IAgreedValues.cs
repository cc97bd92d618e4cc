namespace Chirps;

/// <summary>A value that the voters agree on.</summary>
/// <param name="Value">The bytes; empty if the value does not exist.</param>
/// <param name="Version">The version, which increases with each write; 0 if the value does not exist.</param>
public readonly record struct AgreedValue(ReadOnlyMemory<byte> Value, long Version);

/// <summary>The result of a write.</summary>
/// <param name="IsWritten">Whether the value was written.</param>
/// <param name="Version">The current version of the value.</param>
public readonly record struct AgreedWrite(bool IsWritten, long Version);

/// <summary>Small consistent values for the whole mesh, such as configuration. A majority of the voters stores each write before it is confirmed. The voters keep all values in memory.</summary>
public interface IAgreedValues
{
    /// <summary>Reads a value. The result is at least as recent as the call.</summary>
    Task<AgreedValue> ReadAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Writes a value if it has the expected version.</summary>
    /// <param name="key">The key: any text of up to 1,000 characters.</param>
    /// <param name="value">The new value, of up to 1 MiB; empty to delete it.</param>
    /// <param name="expected">The version that was read; 0 if the value must not exist, <see langword="null"/> for any version.</param>
    /// <param name="cancellationToken">Stops waiting. The value may still be written.</param>
    /// <exception cref="WriteOutcomeUnknownException">The answer was lost, and the voters no longer know whether the value was written.</exception>
    /// <exception cref="ConsensusLimitException">The voters have no room for the value.</exception>
    Task<AgreedWrite> WriteAsync(string key, ReadOnlyMemory<byte> value, long? expected = null, CancellationToken cancellationToken = default);

    /// <summary>Yields the current value, and the new one after each change. After a deletion, that is an empty value with version 0. A value that existed only briefly can be missing.</summary>
    /// <exception cref="ConsensusLimitException">This node watches too many names.</exception>
    IAsyncEnumerable<AgreedValue> WatchAsync(string key, CancellationToken cancellationToken = default);
}
