using System.Security.Cryptography;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Iggy.Embedded;

/// <summary>Holds space and inodes for the changes which free or leave a full disk, because they must be written first. Thread-safe.</summary>
/// <remarks>It is given up in steps, because any other writer can take the space of one. Its content does not matter, so it is never synced, checked or copied.</remarks>
internal sealed class SpaceReserve(string directory)
{
    private const int StepBytes = 64 * 1024;
    private const int Bytes = 4 * StepBytes;
    private const int SpareFiles = 8;

    private readonly string _path = Path.Combine(directory, "reserve");
    private readonly Lock _gate = new();

    /// <summary>Whether the disk is full, or has only little more room than the reserve needs.</summary>
    public bool IsDiskLow => DiskSpace.FreeBytes(directory) < 4 * Bytes;

    private IEnumerable<string> Spares => Enumerable.Range(1, SpareFiles).Select(number => $"{_path}-{number}");

    /// <summary>Takes the space that is missing, if the disk has enough.</summary>
    public void Fill() => TryChange(file =>
    {
        if (file.Length < Bytes && !IsDiskLow)
        {
            // Random, because a file system may compress.
            file.Position = file.Length;
            file.Write(RandomNumberGenerator.GetBytes(Bytes - (int)file.Length));
        }

        foreach (var spare in Spares.Where(static spare => !File.Exists(spare)))
        {
            File.Create(spare).Dispose();
        }

        return true;
    });

    /// <summary>Runs work that has no effect on a full disk, and gives it space until it succeeds.</summary>
    /// <exception cref="DiskFullException">The reserve is used up.</exception>
    public async Task SpendOnAsync(Func<Task> work)
    {
        while (true)
        {
            try
            {
                await work().ConfigureAwait(false);
                return;
            }
            catch (DiskFullException)
            {
                if (!TryChange(Release))
                {
                    throw;
                }
            }
        }
    }

    /// <summary>As <see cref="SpendOnAsync"/>, for changes of files that can be repeated.</summary>
    /// <exception cref="IOException">The reserve is used up, or the disk has failed.</exception>
    public void SpendOn(Action work)
    {
        try
        {
            work();
        }
        catch (IOException exception) when (exception is DiskFullException || DiskSpace.IsFull(exception))
        {
            if (!TryChange(Release))
            {
                throw;
            }

            SpendOn(work);
        }
    }

    private bool Release(FileStream file)
    {
        var length = file.Length;
        file.SetLength(Math.Max(0, length - StepBytes));
        if (Spares.FirstOrDefault(File.Exists) is not { } spare)
        {
            return length > 0;
        }

        File.Delete(spare);
        return true;
    }

    private bool TryChange(Func<FileStream, bool> change)
    {
        try
        {
            lock (_gate)
            {
                using var file = new FileStream(_path, new FileStreamOptions { Mode = FileMode.OpenOrCreate, Access = FileAccess.Write, BufferSize = 0 });
                return change(file);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
