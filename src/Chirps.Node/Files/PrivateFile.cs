namespace Chirps.Node;

/// <summary>Writes small files atomically. Only their owner may read them.</summary>
internal static class PrivateFile
{
    public static void Write(string path, string text) => AtomicFile.Write(path, text, AtomicFile.OwnerOnly);
}
