using System.Text.RegularExpressions;

namespace Chirps.Tests.Deploy;

/// <summary>One instruction of a Dockerfile, including its continuation lines.</summary>
/// <param name="Keyword">The instruction, in capitals.</param>
/// <param name="Arguments">The rest of the line.</param>
internal sealed record ImageLine(string Keyword, string Arguments)
{
    /// <summary>The arguments as words, from JSON or shell form.</summary>
    public string[] Words => Arguments.StartsWith('[') ? System.Text.Json.JsonSerializer.Deserialize<string[]>(Arguments)! : Arguments.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}

/// <summary>Reads a Dockerfile.</summary>
internal static partial class ImageFile
{
    public static IReadOnlyList<ImageLine> Read(string path)
    {
        var text = Continuation().Replace(Comment().Replace(File.ReadAllText(path), ""), " ");
        return [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(line => line.Split(' ', 2))
            .Select(parts => new ImageLine(parts[0], parts[1].Trim()))];
    }

    [GeneratedRegex(@"^\s*#.*\n", RegexOptions.Multiline)]
    private static partial Regex Comment();

    [GeneratedRegex(@"\\\n")]
    private static partial Regex Continuation();
}
