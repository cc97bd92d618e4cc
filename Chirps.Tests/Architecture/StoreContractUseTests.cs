using System.Text.RegularExpressions;

namespace Chirps.Tests.Architecture;

/// <summary>Durable channels use their store through <c>IChannelStore</c>. See "The store's contract" in docs/architecture.md.</summary>
public sealed partial class StoreContractUseTests
{
    /// <summary>Iggy without a mesh, its adapter, and the hosting of the embedded server.</summary>
    private static readonly string[] _folders = ["src/Chirps.Iggy.Core/", "src/Chirps.Iggy/Iggy/Adapter/", "src/Chirps.Iggy/Iggy/Hosting/"];

    /// <summary>Released entry points outside these folders.</summary>
    private static readonly string[] _released = ["src/Chirps.Iggy/TypeForwards.cs"];

    [Theory]
    [InlineData("src")]
    [InlineData("Chirps.Grains")]
    [InlineData("Chirps.Silo")]
    public void Only_the_adapter_and_the_host_name_the_client_of_Iggy_or_its_errors(string folder)
    {
        var uses = Repository.Sources(Path.Combine(Repository.Root, folder))
            .Select(static file => Path.GetRelativePath(Repository.Root, file).Replace('\\', '/'))
            .Where(static file => !_released.Contains(file) && !_folders.Any(allowed => file.StartsWith(allowed, StringComparison.Ordinal)))
            .SelectMany(static file => IggyNames().Matches(File.ReadAllText(Path.Combine(Repository.Root, file))).Select(match => $"{file}: {match.Value}"));

        Assert.Empty(uses);
    }

    /// <summary>The outbox parses its files with Iggy's message format, and one reserved key has the name of the adapter.</summary>
    [GeneratedRegex(@"\b(IggyClient|IggyException|IggyFailure|IggyStatus(?!\.Ok)|IggyCommand|IggyDialect|(?<!ReservedKeys\.|string )IggyStore|IsEmbedded|PollingStrategy|TopicInfo|TopicDetails)\b")]
    private static partial Regex IggyNames();
}
