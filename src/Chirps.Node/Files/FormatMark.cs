using Chirps.Engine.Membership;

namespace Chirps.Node;

/// <summary>The file <c>format-NODE</c>. A version writes it before it stores anything that its predecessor would misread, with a line for people such as <c>needs 0.8.0</c>.</summary>
/// <remarks>No version has needed it yet, so every such file is from a newer one.</remarks>
internal static class FormatMark
{
    private const string Prefix = "format-";
    private const int ShownMax = 200;

    /// <summary>Returns why a node's data must be left alone; <see langword="null"/> if it has no mark. A damaged mark counts too.</summary>
    public static NewerFormatException? Find(string directory, MemberId node)
    {
        var path = Path.Combine(directory, Prefix + node);
        if (!File.Exists(path))
        {
            return null;
        }

        var content = CheckedFile.Read(path, static _ => true);
        var line = content.Text.Split('\n')[0];
        return new NewerFormatException(path, content.IsReadable ? line[..Math.Min(line.Length, ShownMax)] : content.Problem);
    }
}
