using System.Globalization;
using System.Reflection;
using System.Text.RegularExpressions;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Chirps.Silo.Configuration;
using Chirps.Tests.Architecture;
using Chirps.Tests.Released;

namespace Chirps.Tests.Documents;

/// <summary>Every public type of options that programs set in code has a table in <c>docs/appendix/options.md</c>, with its actual defaults.</summary>
public sealed partial class OptionTableTests
{
    /// <summary>Types that hold sections of the configuration or are filled from it, and a record of the Iggy protocol.</summary>
    private static readonly Type[] _others = [typeof(MeshOptions), typeof(BackendOptions), typeof(SwimSettings), typeof(StateSettings), typeof(TopicSettings)];

    private static readonly Dictionary<string, Type> _types = ApiText.Assemblies.SelectMany(assembly => assembly.GetExportedTypes())
        .Where(type => !type.FullName!.StartsWith("OrleansCodeGen.", StringComparison.Ordinal))
        .Where(type => type.Name.EndsWith("Options", StringComparison.Ordinal) || type.Name.EndsWith("Settings", StringComparison.Ordinal))
        .Except(ConfigurationLayers.Options.Select(option => option.Property.DeclaringType!))
        .Except(_others)
        .ToDictionary(type => type.Name);

    public static TheoryData<string> Types => [.. _types.Keys];

    [Theory]
    [MemberData(nameof(Types))]
    public void The_table_has_a_row_for_each_option(string type)
        => Assert.Equal(Options(_types[type]).Select(option => option.Name).Order(StringComparer.Ordinal), Rows(type).Keys.Order(StringComparer.Ordinal));

    [Theory]
    [MemberData(nameof(Types))]
    public void The_table_has_the_defaults_of_the_code(string type)
    {
        var constructor = _types[type].GetConstructors().MinBy(one => one.GetParameters().Length)!;
        var defaults = constructor.Invoke([.. constructor.GetParameters().Select(parameter => parameter.DefaultValue)]);
        var rows = Rows(type);

        var literals = Options(_types[type]).Select(option => (option.Name, Text: Literal(option.Name, option.GetValue(defaults)))).Where(option => option.Text is not null).ToList();

        Assert.Equal(literals.Select(option => $"{option.Name} `{option.Text}`"), literals.Select(option => $"{option.Name} {rows.GetValueOrDefault(option.Name)}"));
    }

    private static IEnumerable<PropertyInfo> Options(Type type) => type.GetProperties(BindingFlags.Public | BindingFlags.Instance).Where(property => property.SetMethod is { IsPublic: true });

    /// <summary>Returns the column of defaults in the table of a type, by the name of the option.</summary>
    private static Dictionary<string, string> Rows(string type)
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "appendix", "options.md")).ReplaceLineEndings("\n");
        var section = Assert.Single(page.Split("\n#"), section => section.TrimStart('#', ' ').StartsWith($"`{type}`", StringComparison.Ordinal));
        return Row().Matches(section).ToDictionary(row => row.Groups[1].Value, row => row.Groups[2].Value);
    }

    /// <summary>Returns a default as the page writes it; <see langword="null"/> if the page describes it in words.</summary>
    private static string? Literal(string name, object? value) => value switch
    {
        TimeSpan duration => Quantities.Format(duration),
        bool flag => flag ? "true" : "false",
        int or long when name.Contains("Bytes", StringComparison.Ordinal) => Size(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
        int or long or double or string or Enum => Convert.ToString(value, CultureInfo.InvariantCulture),
        _ => null,
    };

    private static string Size(long bytes) => bytes switch
    {
        _ when bytes % (1 << 20) == 0 => $"{bytes >> 20}MiB",
        _ when bytes % (1 << 10) == 0 => $"{bytes >> 10}KiB",
        _ => $"{bytes}",
    };

    [GeneratedRegex(@"^\| `(\w+)` \| (.+?) \|", RegexOptions.Multiline)]
    private static partial Regex Row();
}
