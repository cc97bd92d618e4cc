namespace Chirps.Base;

/// <summary>Reads files that are small if Chirps has written them. Another program's file with such a name can have any size, and must not exhaust the memory.</summary>
internal static class SmallFile
{
    /// <summary>Far above the largest one, which is the index of a segment, or the catalog of 0.2.0.</summary>
    private const int BytesMax = 64 * 1024 * 1024;

    public static bool IsTooLarge(long length) => length > BytesMax;

    /// <summary>Returns the content; <see langword="null"/> if the file is too large.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static byte[]? TryReadBytes(string path) => IsTooLarge(path) ? null : File.ReadAllBytes(path);

    /// <summary>Returns the text; empty if the file is too large, so that it counts as invalid.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static string ReadText(string path) => IsTooLarge(path) ? "" : File.ReadAllText(path);

    private static bool IsTooLarge(string path)
    {
        var file = new FileInfo(path);
        var target = file.LinkTarget is null ? file : file.ResolveLinkTarget(returnFinalTarget: true);
        return target is FileInfo { Exists: true } found && IsTooLarge(found.Length);
    }
}
