using System.Buffers.Binary;
using System.Globalization;

namespace Chirps.Consensus.Storage;

/// <summary>The name and format of a snapshot: a random id (16 bytes), the state, and a CRC-32C of both.</summary>
internal static class SnapshotFile
{
    public const int IdBytes = 16;
    public const int ChecksumBytes = 4;
    public const string Extension = ".snapshot";

    public static string RootIn(string dataDirectory) => Path.Combine(dataDirectory, "snapshots");

    public static string DirectoryIn(string dataDirectory, ulong group) => Path.Combine(RootIn(dataDirectory), $"{group}");

    public static string PathOf(string directory, ulong index) => Path.Combine(directory, index.ToString("D20", CultureInfo.InvariantCulture) + Extension);

    /// <returns>The index in the name of a file; 0 if it has none.</returns>
    public static ulong IndexOf(string path) => ulong.TryParse(Path.GetFileNameWithoutExtension(path), NumberStyles.None, CultureInfo.InvariantCulture, out var index) ? index : 0;

    /// <summary>Returns the snapshots in and below a directory, newest first.</summary>
    public static string[] All(string directory) => Directory.Exists(directory)
        ? [.. Directory.EnumerateFiles(directory, $"*{Extension}", SearchOption.AllDirectories).Where(static path => IndexOf(path) > 0).OrderByDescending(IndexOf)]
        : [];

    /// <summary>Checks a file without keeping it in memory.</summary>
    /// <returns>The damage; <see langword="null"/> if there is none.</returns>
    public static FileDamage? Verify(string path)
    {
        if (FileIdentity.IsMissing(path))
        {
            return FileDamage.Missing(path);
        }

        using var file = File.OpenRead(path);
        return file.Length > IdBytes + ChecksumBytes && HasChecksum(file) ? null : new FileDamage(path, "its checksum is wrong");
    }

    /// <returns>The damage; <see langword="null"/> if the state was read.</returns>
    public static FileDamage? Read(string path, out ReadOnlyMemory<byte> state)
    {
        state = default;
        if (FileIdentity.IsMissing(path))
        {
            return FileDamage.Missing(path);
        }

        var bytes = File.ReadAllBytes(path);
        if (bytes.Length <= IdBytes + ChecksumBytes || !HasChecksum(new MemoryStream(bytes)))
        {
            return new FileDamage(path, "its checksum is wrong");
        }

        state = bytes.AsMemory(IdBytes..^ChecksumBytes);
        return null;
    }

    private static bool HasChecksum(Stream file)
    {
        var (buffer, checksum) = (new byte[64 * 1024], 0U);
        for (var left = file.Length - ChecksumBytes; left > 0; left -= buffer.Length)
        {
            var part = buffer.AsSpan(0, (int)Math.Min(left, buffer.Length));
            file.ReadExactly(part);
            checksum = Crc32C.Of(part, checksum);
        }

        file.ReadExactly(buffer, 0, ChecksumBytes);
        return checksum == BinaryPrimitives.ReadUInt32LittleEndian(buffer);
    }
}
