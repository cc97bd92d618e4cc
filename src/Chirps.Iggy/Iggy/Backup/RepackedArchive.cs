using System.Buffers;
using System.Formats.Tar;
using System.IO.Compression;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Chirps.Iggy.Backup;

/// <summary>Reads a backup as other programs may have left it: compressed with gzip, or unpacked and packed again, in any order and also inside a folder.</summary>
internal static class RepackedArchive
{
    private const int BufferBytes = 64 * 1024;

    private static ReadOnlySpan<byte> GzipMagic => [0x1f, 0x8b];

    /// <summary>Returns the files of an archive, each with its name in the store. The caller checks that none is missing.</summary>
    /// <exception cref="InvalidDataException">The archive is damaged, or has a file that does not belong to the backup.</exception>
    public static async IAsyncEnumerable<(string Name, TarEntry Entry)> ReadAsync(Stream archive, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var content = await DecompressAsync(archive, cancellationToken).ConfigureAwait(false);
        using var tar = new TarReader(content, leaveOpen: true);
        string? folder = null;
        while (await NextAsync(tar, cancellationToken).ConfigureAwait(false) is { } entry)
        {
            if (IsMetadata(entry))
            {
                continue;
            }

            var parts = Array.FindAll(entry.Name.Split('/'), static part => part != ".");
            var depth = Enumerable.Range(0, parts.Length).FirstOrDefault(skipped => StoreFiles.IsEntry(string.Join('/', parts[skipped..])));
            var (parent, name) = (string.Join('/', parts[..depth]), string.Join('/', parts[depth..]));
            folder ??= parent;
            if (parent != folder || !StoreFiles.IsEntry(name))
            {
                throw new InvalidDataException($"The archive is not a backup of Chirps, or has more than the backup: it contains {entry.Name}.");
            }

            yield return (name, entry);
        }

        // The checksum of gzip follows the end of the tar archive.
        await content.CopyToAsync(Stream.Null, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Recognizes gzip without seeking, because the archive may come from a pipe.</summary>
    private static async Task<Stream> DecompressAsync(Stream archive, CancellationToken cancellationToken)
    {
        var reader = PipeReader.Create(archive, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: true));
        var start = (await reader.ReadAtLeastAsync(GzipMagic.Length, cancellationToken).ConfigureAwait(false)).Buffer;
        var isGzip = new SequenceReader<byte>(start).IsNext(GzipMagic);
        reader.AdvanceTo(start.Start);
        return isGzip ? new GZipStream(reader.AsStream(), CompressionMode.Decompress) : reader.AsStream();
    }

    private static async Task<TarEntry?> NextAsync(TarReader tar, CancellationToken cancellationToken)
    {
        try
        {
            return await tar.GetNextEntryAsync(copyData: false, cancellationToken).ConfigureAwait(false);
        }
        catch (EndOfStreamException)
        {
            // An archive that lacks only its end mark has all files.
            return null;
        }
        catch (Exception exception) when (exception is InvalidDataException or FormatException or OverflowException or NotSupportedException)
        {
            throw new InvalidDataException("The file is damaged, or is not a backup of Chirps. A backup is a tar archive, which may be compressed with gzip.", exception);
        }
    }

    /// <summary>Whether an entry is one that tar or macOS adds.</summary>
    private static bool IsMetadata(TarEntry entry)
        => entry.EntryType is TarEntryType.Directory or TarEntryType.GlobalExtendedAttributes || Path.GetFileName(entry.Name) is ".DS_Store" or ['.', '_', ..];
}
