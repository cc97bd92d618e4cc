using System.Text;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>Manipulates the files of a server.</summary>
internal static class StoredFiles
{
    /// <summary>Flips a bit in the stored messages that contain a text.</summary>
    public static void Damage(string directory, string text)
    {
        foreach (var file in Directory.GetFiles(directory, "*.log", SearchOption.AllDirectories))
        {
            using var stream = new FileStream(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            var bytes = new byte[stream.Length];
            stream.ReadExactly(bytes);
            if (bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(text)) is >= 0 and var at)
            {
                stream.Position = at;
                stream.WriteByte((byte)(bytes[at] ^ 1));
            }
        }
    }

    public static void Copy(string from, string to)
    {
        foreach (var file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }
}
