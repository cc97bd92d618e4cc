using System.Text.RegularExpressions;
using Chirps.Tests.Architecture;

namespace Chirps.Tests.Documents;

/// <summary>Every link between the documents points to an existing file and heading.</summary>
public sealed partial class LinkTests
{
    private static readonly string _docs = Path.Combine(Repository.Root, "docs");

    public static TheoryData<string> Documents()
        => [.. Directory.GetFiles(_docs, "*.md", SearchOption.AllDirectories).Concat(Directory.GetFiles(Repository.Root, "*.md")).Select(path => Path.GetRelativePath(Repository.Root, path))];

    [Theory]
    [MemberData(nameof(Documents))]
    public void Every_link_has_a_target(string document)
    {
        var path = Path.Combine(Repository.Root, document);
        var links = Link().Matches(Prose(path)).Select(link => link.Groups[1].Value).Where(link => !link.Contains("://", StringComparison.Ordinal));

        Assert.All(links, link =>
        {
            var parts = link.Split('#');
            var target = parts[0].Length == 0 ? path : Path.GetFullPath(Path.Combine(Path.GetDirectoryName(path)!, parts[0]));
            Assert.True(Path.Exists(target), $"{link}: there is no such file");
            Assert.True(parts.Length == 1 || Headings(target).Contains(parts[1]), $"{link}: there is no such heading");
        });
    }

    private static string Prose(string path) => Code().Replace(File.ReadAllText(path), "");

    /// <summary>Returns the headings in the form of link anchors: lower case, with dashes for spaces, without punctuation.</summary>
    private static IEnumerable<string> Headings(string path)
        => Heading().Matches(Prose(path)).Select(heading => Sign().Replace(heading.Groups[1].Value.ToLowerInvariant(), "").Replace(' ', '-'));

    [GeneratedRegex(@"\]\(([^)\s]+)\)")]
    private static partial Regex Link();

    [GeneratedRegex(@"```.*?```", RegexOptions.Singleline)]
    private static partial Regex Code();

    [GeneratedRegex(@"^#+ (.+?)\r?$", RegexOptions.Multiline)]
    private static partial Regex Heading();

    [GeneratedRegex(@"[^\w\- ]")]
    private static partial Regex Sign();
}
