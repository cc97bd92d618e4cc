using Chirps.Tests.Released;

namespace Chirps.Tests.Architecture;

/// <summary>Records the additions to the public API since the last release, which show a reviewer what the next release will promise. <c>CHIRPS_ACCEPT=1</c> updates the record.</summary>
public sealed class PublicApiTests
{
    [Fact]
    public void Additions_to_the_public_API_are_recorded()
    {
        var path = Path.Combine(Repository.Root, "Chirps.Tests", "Architecture", "PublicApi.expected.txt");
        var released = ReleasedVersion.All[0].Blocks("api.txt").DistinctBy(one => one.Title).ToDictionary(one => one.Title, one => one.Below);
        var gained = ApiText.Assemblies.SelectMany(ApiText.TypesOf)
            .Select(type => (Title: ApiText.Title(type), Lines: ApiText.Lines(type).Except(released.GetValueOrDefault(ApiText.Title(type)) ?? []).ToArray()))
            .Where(type => type.Lines.Length > 0 || !released.ContainsKey(type.Title));
        var actual = string.Concat(gained.Select(type => $"{type.Title}\n{string.Concat(type.Lines.Select(line => $"    {line}\n"))}"));
        if (Environment.GetEnvironmentVariable("CHIRPS_ACCEPT") == "1")
        {
            File.WriteAllText(path, actual);
        }

        Assert.Equal(File.ReadAllText(path), actual);
    }
}
