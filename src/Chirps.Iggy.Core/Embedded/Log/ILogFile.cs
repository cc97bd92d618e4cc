namespace Chirps.Iggy.Embedded.Log;

/// <summary>One file of a log. Tests replace it to simulate torn writes and full disks.</summary>
/// <remarks>Supports one writer and any number of concurrent readers of data written before.</remarks>
internal interface ILogFile : IDisposable
{
    /// <summary>Size of the file, in bytes.</summary>
    long Length { get; }

    /// <summary>Writes all of the bytes at a position.</summary>
    /// <exception cref="DiskFullException">The disk is full. Some of the bytes may have been written.</exception>
    /// <exception cref="IOException">The write failed. Some of the bytes may have been written.</exception>
    void Write(ReadOnlySpan<byte> bytes, long position);

    /// <summary>Reads the available bytes, up to the length of the span.</summary>
    /// <returns>Number of bytes read; less than requested only at the end of the file.</returns>
    int Read(Span<byte> bytes, long position);

    /// <summary>Syncs the content and size of the file to stable storage.</summary>
    /// <exception cref="IOException">The sync failed. Even if a later call succeeds, the data may not be on stable storage.</exception>
    void Sync();

    /// <summary>Truncates the file.</summary>
    void Truncate(long length);
}
