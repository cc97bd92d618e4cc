using System.Collections.Concurrent;

namespace Chirps.Base;

/// <summary>The files of released versions that could not be given a checksum yet, usually because the disk is full.</summary>
internal static class PendingRewrites
{
    private static readonly Lock _rewriting = new();
    private static readonly ConcurrentDictionary<string, string> _texts = new();

    /// <summary>Rewrites a file now, or else at a later <see cref="Retry"/>.</summary>
    public static void Add(string path, string text)
    {
        lock (_rewriting)
        {
            var full = Path.GetFullPath(path);
            _texts[full] = text;
            Rewrite(full, text);
        }
    }

    /// <summary>Tries all files again. Cheap enough for a periodic call.</summary>
    public static void Retry()
    {
        if (_texts.IsEmpty)
        {
            return;
        }

        lock (_rewriting)
        {
            foreach (var (path, text) in _texts)
            {
                Rewrite(path, text);
            }
        }
    }

    /// <summary>Called before a file or directory is replaced or removed, so that no rewrite brings back its former content. Waits for one that runs.</summary>
    public static void Cancel(string path)
    {
        foreach (var pending in _texts.Keys.Where(pending => FileSystem.IsWithin(pending, path)))
        {
            lock (_rewriting)
            {
                _texts.TryRemove(pending, out _);
            }
        }
    }

    private static void Rewrite(string path, string text)
    {
        try
        {
            if (CheckedFile.Read(path, found => found == text).State == FileState.Released)
            {
                AtomicFile.Write(path, CheckedFile.WithHeader(text), AtomicFile.OwnerOnly);
            }

            _texts.TryRemove(path, out _);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The file is still valid in its released format.
        }
    }
}
