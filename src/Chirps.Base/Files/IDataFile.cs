namespace Chirps.Base;

/// <summary>A file that is open for writing.</summary>
/// <remarks>Supports one writer and any number of concurrent readers of data written before.</remarks>
internal interface IDataFile : IDisposable
{
    /// <summary>Size of the file, in bytes.</summary>
    long Length { get; }

    /// <summary>Writes all of the bytes at a position.</summary>
    /// <exception cref="IOException">The write failed. Some of the bytes may have been written.</exception>
    void Write(ReadOnlySpan<byte> bytes, long position);

    /// <summary>Reads the available bytes, up to the length of the span.</summary>
    /// <returns>Number of bytes read; less than requested only at the end of the file.</returns>
    int Read(Span<byte> bytes, long position);

    /// <summary>Syncs the content and size of the file to stable storage.</summary>
    /// <exception cref="IOException">The sync failed. Even if a later call succeeds, the data may not be on stable storage.</exception>
    void Sync();

    /// <summary>Sets the size of the file.</summary>
    void Truncate(long length);

    /// <summary>As <see cref="Sync"/>, but after a failure it cuts the file, so that a later reader does not take cached bytes for stored ones.</summary>
    /// <param name="syncedLength">How much of the file is known to be on stable storage.</param>
    void SyncOrTruncate(long syncedLength)
    {
        try
        {
            Sync();
        }
        catch (IOException)
        {
            Truncate(syncedLength);
            throw;
        }
    }
}
