using System.Collections;
using System.Text.Json;
using Chirps.Node;
using Chirps.Silo.Configuration;

namespace Chirps.Tests.Released;

/// <summary>Configurations of released versions are still valid: each key exists, and accepts its default, its limits and all named values.</summary>
public sealed class ReleasedOptionsTests
{
    private const string Type = "type ";
    private const string Default = "default ";

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Every_option_still_exists_with_its_type(string version)
        => ReleasedVersion.Of(version).AssertKept(
            Released(version).SelectMany(one => one.Below.Where(IsType).Select(line => $"{one.Title} {line}").Prepend(one.Title)),
            ConfigurationLayers.Options.SelectMany(option => new[] { option.Key, $"{option.Key} {Type}{TypeOf(option)}" }));

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void Every_accepted_value_is_still_accepted(string version)
        => ReleasedVersion.Of(version).AssertNone(Released(version).SelectMany(one => Values(one).SelectMany(value => Problems(value))));

    [Theory]
    [MemberData(nameof(ReleasedVersion.Names), MemberType = typeof(ReleasedVersion))]
    public void All_defaults_of_the_release_are_a_valid_configuration(string version)
        => ReleasedVersion.Of(version)
            .AssertNone(Problems([.. Released(version).Where(one => !one.Title.Contains(OptionCatalog.Number, StringComparison.Ordinal)).SelectMany(one => Values(one, Default))]));

    private static IEnumerable<TextBlock> Released(string version) => ReleasedVersion.Of(version).Blocks("options.txt", () => ConfigurationLayers.Options.Select(Describe));

    /// <summary>Describes an option with the values that are valid while all other options have their defaults.</summary>
    private static TextBlock Describe(OptionEntry option)
    {
        string[] lines =
        [
            .. option.Type.IsEnum ? Enum.GetNames(option.Type).Select(static name => $"value {name}") : [$"{Type}{TypeOf(option)}"],
            .. option.Default.Length == 0 ? (string[])[] : [$"{Default}{option.Default}"],
            .. option.Between is { } between ? (string[])[$"least {between.Least}", $"most {between.Most}"] : [],
        ];
        return new TextBlock(option.Key, [.. lines.Where(line => !Values(new TextBlock(option.Key, [line])).SelectMany(static value => Problems(value)).Any())]);
    }

    private static string TypeOf(OptionEntry option) => JsonSerializer.SerializeToElement(ConfigurationReference.Describe(option)).GetProperty("type").GetString()!;

    private static bool IsType(string line) => line.StartsWith(Type, StringComparison.Ordinal);

    /// <summary>Returns the values of an option as text.</summary>
    private static IEnumerable<string> Values(TextBlock option, string kind = "")
    {
        var key = option.Title.Replace(OptionCatalog.Number, "0", StringComparison.Ordinal);
        var values = option.Below.Where(line => !IsType(line) && line.StartsWith(kind, StringComparison.Ordinal));
        return values.Select(line => $"--{key}={line[(line.IndexOf(' ', StringComparison.Ordinal) + 1)..]}");
    }

    private static IEnumerable<string> Problems(params string[] typed)
        => NodeSettings.Read(new ConfigurationLayers(typed, new Hashtable())).Problems.Select(one => $"{one.Key}: {one.Problem}");
}
