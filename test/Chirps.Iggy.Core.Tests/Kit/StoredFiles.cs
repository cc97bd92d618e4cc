using System.Text;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>Manipulates the files of a server.</summary>
internal static class StoredFiles
{
    /// <summary>The arguments of <see cref="Break"/>.</summary>
    public static TheoryData<string> Ways => ["bit", "zeros", "cut", "empty", "missing"];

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

    /// <summary>Damages a file in one of five ways.</summary>
    public static void Break(string path, string how)
    {
        var bytes = File.ReadAllBytes(path);
        switch (how)
        {
            case "bit":
                bytes[^1] ^= 2;
                break;
            case "zeros":
                Array.Clear(bytes, 0, Math.Min(bytes.Length, 512));
                break;
            case "cut" or "empty":
                Array.Resize(ref bytes, how == "cut" ? bytes.Length / 2 : 0);
                break;
            default:
                Assert.Equal("missing", how);
                File.Delete(path);
                return;
        }

        File.WriteAllBytes(path, bytes);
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
