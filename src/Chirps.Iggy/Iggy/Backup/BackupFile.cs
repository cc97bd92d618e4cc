using System.IO.Compression;

namespace Chirps.Iggy.Backup;

/// <summary>Saves the archive that a node sends.</summary>
internal static class BackupFile
{
    /// <summary>Replaces a file atomically. If its name ends with <c>.gz</c> or <c>.tgz</c>, the archive is compressed.</summary>
    /// <param name="download">Writes the archive.</param>
    /// <param name="path">The file.</param>
    /// <param name="inspect">Gets the path of the complete archive, before that replaces the file.</param>
    /// <exception cref="InvalidDataException">The archive is incomplete. The file was not changed.</exception>
    public static async Task SaveAsync(Func<Stream, Task> download, string path, Func<string, Task>? inspect = null)
    {
        var temporary = $"{path}.{Guid.NewGuid():N}.partial";
        try
        {
            using (var file = new DataFileStream(FileSystem.Create(temporary, AtomicFile.OwnerOnly)))
            {
                var isCompressed = Path.GetExtension(path).ToUpperInvariant() is ".GZ" or ".TGZ";
                using (var gzip = isCompressed ? new GZipStream(file, CompressionLevel.Fastest, leaveOpen: true) : null)
                {
                    await CopyAsync(download, (Stream?)gzip ?? file).ConfigureAwait(false);
                }

                file.File.Sync();
            }

            await (inspect?.Invoke(temporary) ?? Task.CompletedTask).ConfigureAwait(false);
            FileSystem.Move(temporary, path, overwrite: true);
            DiskSync.Name(path);
        }
        finally
        {
            if (File.Exists(temporary))
            {
                FileSystem.Delete(temporary);
            }
        }
    }

    /// <summary>Writes the archive to a stream.</summary>
    /// <exception cref="InvalidDataException">The archive is incomplete: a proxy can end a broken response as if it were complete.</exception>
    public static async Task CopyAsync(Func<Stream, Task> download, Stream output)
    {
        using var watched = new ArchiveEnd(output);
        await download(watched).ConfigureAwait(false);
        if (!watched.IsComplete)
        {
            throw new InvalidDataException("the answer of the node is not a complete backup");
        }
    }
}
