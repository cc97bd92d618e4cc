using System.Text.RegularExpressions;

namespace Chirps.Tests.Architecture;

/// <summary>Durable channels use their store through <c>IChannelStore</c>. See "The store's contract" in docs/contributors/architecture.md.</summary>
public sealed partial class StoreContractUseTests
{
    /// <summary>Iggy without a mesh, its adapter, and the hosting of the embedded server.</summary>
    private static readonly string[] _folders = ["src/Chirps.Iggy.Core/", "src/Chirps.Iggy/Iggy/Adapter/", "src/Chirps.Iggy/Iggy/Hosting/"];

    /// <summary>Released entry points outside these folders.</summary>
    private static readonly string[] _released = ["src/Chirps.Iggy/Compatibility/TypeForwards.cs"];

    [Theory]
    [InlineData("src")]
    [InlineData("Chirps.Grains")]
    [InlineData("Chirps.Silo")]
    public void Only_the_adapter_and_the_host_name_the_client_of_Iggy_or_its_errors(string folder)
    {
        var uses = SourcesIn(folder)
            .Where(static source => !_released.Contains(source.Path))
            .Where(static source => !_folders.Any(allowed => source.Path.StartsWith(allowed, StringComparison.Ordinal)))
            .SelectMany(static source => IggyNames().Matches(source.Text).Select(match => $"{source.Path}: {match.Value}"));

        Assert.Empty(uses);
    }

    [Theory]
    [InlineData("src/Chirps.Iggy/Channels")]
    [InlineData("src/Chirps.Postgres")]
    public void Code_for_other_stores_does_not_import_the_parts_of_Iggy(string folder)
    {
        // The backend assembles the parts, and the released constructor of a feed takes a server of Iggy.
        var imports = SourcesIn(folder)
            .Where(static source => !source.Path.Contains("/Channels/Backend/", StringComparison.Ordinal))
            .Where(static source => !source.Path.EndsWith("/ChannelFeed.cs", StringComparison.Ordinal))
            .SelectMany(static source => IggyParts().Matches(source.Text).Select(match => $"{source.Path}: {match.Value}"));

        Assert.Empty(imports);
    }

    [Theory]
    [InlineData("Channels")]
    [InlineData("Iggy")]
    public void Internal_types_have_the_namespace_of_their_folder(string folder)
    {
        const string Project = "src/Chirps.Iggy/";
        static string NamespaceOf(string path) => $"Chirps.{path[Project.Length..path.LastIndexOf('/')].Replace('/', '.')}";

        var misplaced = SourcesIn(Project + folder)
            .Where(static source => !source.Text.Contains("\npublic ", StringComparison.Ordinal))
            .Where(static source => !source.Text.Contains($"namespace {NamespaceOf(source.Path)};", StringComparison.Ordinal))
            .Select(static source => source.Path);

        Assert.Empty(misplaced);
    }

    private static IEnumerable<(string Path, string Text)> SourcesIn(string folder) => Repository.Sources(Path.Combine(Repository.Root, folder))
        .Select(static file => (Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'), File.ReadAllText(file)));

    [GeneratedRegex(@"\bChirps\.Iggy\.(Adapter|Hosting|Backup)\b")]
    private static partial Regex IggyParts();

    /// <summary>The outbox parses its files with Iggy's message format, and one reserved key has the name of the adapter.</summary>
    [GeneratedRegex(@"\b(IggyClient|IggyException|IggyFailure|IggyStatus(?!\.Ok)|IggyCommand|IggyDialect|(?<!ReservedKeys\.|string )IggyStore|IsEmbedded|PollingStrategy|TopicInfo|TopicDetails)\b")]
    private static partial Regex IggyNames();
}
