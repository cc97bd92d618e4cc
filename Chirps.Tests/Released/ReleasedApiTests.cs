using Chirps.Clustering;

namespace Chirps.Tests.Released;

/// <summary>The API of each release still exists, in the same assembly or forwarded from there.</summary>
public sealed class ReleasedApiTests
{
    private const string Package = "# ";

    /// <summary>The types of each package with their features, by release.</summary>
    private static readonly Dictionary<string, ILookup<string, TextBlock>> _versions = ReleasedVersion.All.ToDictionary(version => version.Name, Read);

    public static IEnumerable<object[]> Packages => _versions.SelectMany(version => version.Value.Select(package => (object[])[version.Key, package.Key]));

    [Theory]
    [MemberData(nameof(Packages))]
    public void Every_type_and_member_still_exists(string version, string package)
    {
        var types = _versions[version][package];
        var promised = types.SelectMany(one => one.Below.Prepend("").Select(line => $"{one.Title} {line}"));
        var today = types.SelectMany(one => Find(package, one.Title) is { } type ? ApiText.Lines(type).Prepend("").Select(line => $"{ApiText.Title(type)} {line}") : []);

        ReleasedVersion.Of(version).AssertKept(promised, today.SelectMany(WithMovedExtension));
    }

    /// <summary>Users implement interfaces and derive classes, for example in tests. A new member with a default body does not break them.</summary>
    [Theory]
    [MemberData(nameof(Packages))]
    public void Implementations_and_derived_classes_need_no_new_members(string version, string package)
        => ReleasedVersion.Of(version).AssertNone(
            _versions[version][package].SelectMany(one => Find(package, one.Title) is { } type ? ApiText.Demands(type).Except(one.Below).Select(line => $"{one.Title} demands {line}") : []));

    /// <summary>A method may lose its <c>this</c> to a class of the same namespace in a package below. Old binaries then call the former, and old sources the latter.</summary>
    private static IEnumerable<string> WithMovedExtension(string line)
    {
        var title = ApiText.Title(typeof(ChirpsClusteringExtensions));
        var moved = ApiText.Lines(typeof(ChirpsClientClusteringExtensions)).Select(method => $"{title} {method}");
        return line.StartsWith(title, StringComparison.Ordinal) ? moved.Where(method => method.Replace("(this ", "(", StringComparison.Ordinal) == line).Append(line) : [line];
    }

    /// <summary>Resolves a type as a user's program does. A moved type is found through its forward.</summary>
    private static Type? Find(string package, string title) => System.Reflection.Assembly.Load(package).GetType(title.Split(' ')[^1]);

    private static ILookup<string, TextBlock> Read(ReleasedVersion version)
    {
        var package = "";
        var types = new List<(string Package, TextBlock Type)>();
        foreach (var block in version.Blocks("api.txt", Today))
        {
            if (block.Title.StartsWith(Package, StringComparison.Ordinal))
            {
                package = block.Title[Package.Length..];
            }
            else
            {
                types.Add((package, block));
            }
        }

        return types.ToLookup(one => one.Package, one => one.Type);
    }

    private static IEnumerable<TextBlock> Today()
        => ApiText.Assemblies.SelectMany(assembly => ApiText.TypesOf(assembly)
            .Select(type => new TextBlock(ApiText.Title(type), [.. ApiText.Lines(type)]))
            .Prepend(new TextBlock($"{Package}{assembly.GetName().Name}", [])));
}
