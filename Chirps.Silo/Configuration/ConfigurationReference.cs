using System.Text;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Chirps.Node;

namespace Chirps.Silo.Configuration;

/// <summary>Describes the options with the XML docs of their declarations, which are read from the documentation files next to the program.</summary>
internal static partial class ConfigurationReference
{
    private static readonly string[] _files = ["Chirps.Node.xml", "Chirps.Engine.xml", "Chirps.Silo.xml", "Chirps.Quic.xml", "Chirps.Consensus.xml"];
    private static readonly string[] _units = ["", "KiB", "MiB", "GiB"];
    private static readonly Lazy<Dictionary<string, XElement>> _words = new(ReadWords);

    /// <summary>Returns the options of one section as a Markdown table.</summary>
    /// <param name="section"><c>Chirps:Limits</c> for example; sections below it are left out.</param>
    public static string Table(string section)
    {
        var text = new StringBuilder("| key | default | meaning |\n|---|---|---|\n");
        foreach (var option in ConfigurationLayers.Options.Where(option => SectionOf(option) == section))
        {
            var name = option.Key[(option.Key.LastIndexOf(':') + 1)..];
            var value = option switch
            {
                { Default.Length: > 0 } => $"`{WithUnits(option, option.Default)}`",
                { IsList: true } => "none",
                _ => "empty",
            };
            var limits = option.Between is null ? "" : $", {WithUnits(option, Limits(option))}";
            var reload = Reload(option, yes: "; needs no restart", no: "");
            text.Append($"| `{name}` | {value} | {Meaning(option).Replace("|", "\\|", StringComparison.Ordinal)}<br>*{TypeOf(option)}{limits}{reload}* |\n");
        }

        return text.ToString();
    }

    /// <summary>The sections, in order.</summary>
    public static IEnumerable<string> Sections => ConfigurationLayers.Options.Select(SectionOf).Distinct();

    /// <summary>Writes the description of one option.</summary>
    public static void Explain(TextWriter output, OptionEntry option)
    {
        output.WriteLine(option.Key);
        output.WriteLine($"  {Meaning(option).Replace("`", "", StringComparison.Ordinal)}");
        var value = option.Default.Length == 0 ? "empty" : option.Default;
        var limits = Limits(option) is { Length: > 0 } range ? $"; {range}" : "";
        var needsRestart = option.Reloads switch
        {
            null => "yes",
            { Condition.Length: > 0 } reloads => $"no, {reloads.Condition}",
            _ => "no",
        };
        output.WriteLine($"  type {TypeOf(option).Replace("`", "", StringComparison.Ordinal)}; default {value}{limits}; a change needs a restart: {needsRestart}");
    }

    /// <summary>Returns the description of one option for JSON, with the texts of the reference but without Markdown.</summary>
    public static object Describe(OptionEntry option) => new
    {
        key = option.Key,
        meaning = Meaning(option).Replace("`", "", StringComparison.Ordinal),
        type = TypeOf(option).Replace("`", "", StringComparison.Ordinal),
        @default = option.Default,
        limits = Limits(option) is { Length: > 0 } limits ? limits : null,
        reload = Reload(option),
    };

    /// <summary>Returns the summary and the remarks of an option.</summary>
    public static string Meaning(OptionEntry option)
    {
        if (_words.Value.Count == 0)
        {
            return Printed(option);
        }

        var words = WordsOf(option);
        var parts = new[] { words?.Element("summary"), words?.Element("remarks") }.Where(part => part is not null).Select(part => Flow(part!)).Where(part => part.Length > 0).ToList();
        return string.Join(' ', parts);
    }

    /// <summary>Returns the same text from the embedded reference: a single-file program has no documentation files.</summary>
    internal static string Printed(OptionEntry option)
    {
        using var reader = new StreamReader(typeof(ConfigurationReference).Assembly.GetManifestResourceStream("configuration.md")!);
        var table = reader.ReadToEnd().Split($"<!-- options {SectionOf(option)} -->\n")[^1].Split("<!-- end -->")[0];
        var row = table.Split('\n').FirstOrDefault(line => line.StartsWith($"| `{option.Key[(option.Key.LastIndexOf(':') + 1)..]}` |", StringComparison.Ordinal));
        // After the first bar: key, default, meaning.
        return row is null ? "" : Columns().Split(row)[3].Split("<br>")[0].Trim().Replace("\\|", "|", StringComparison.Ordinal);
    }

    private static string SectionOf(OptionEntry option)
    {
        var list = option.Key.Split($":{OptionCatalog.Number}")[0];
        return list != option.Key ? list : option.Key[..option.Key.LastIndexOf(':')];
    }

    private static string TypeOf(OptionEntry option)
    {
        var type = option.Type switch
        {
            { IsEnum: true } => string.Join(", ", Enum.GetNames(option.Type).Select(name => $"`{name}`")),
            _ when option.Type == typeof(TimeSpan) => "duration",
            _ when option.Type == typeof(bool) => "true or false",
            _ when option.Type == typeof(double) => "number",
            _ when option.Type == typeof(string) => "text",
            _ when option.Property.Name.Contains("Bytes", StringComparison.Ordinal) => "size",
            _ => "whole number",
        };
        return option.IsList && !option.Key.Contains(OptionCatalog.Number, StringComparison.Ordinal) ? $"list of {type}" : type;
    }

    /// <summary>Writes the sizes in a text in their largest whole unit, such as <c>64MiB</c>.</summary>
    private static string WithUnits(OptionEntry option, string text) => TypeOf(option) == "size" ? string.Join(' ', text.Split(' ').Select(WithUnit)) : text;

    private static string WithUnit(string word)
    {
        if (!long.TryParse(word, out var bytes) || bytes == 0)
        {
            return word;
        }

        var unit = (int)Math.Min(long.TrailingZeroCount(bytes) / 10, _units.Length - 1);
        return $"{bytes >> (10 * unit)}{_units[unit]}";
    }

    private static string Limits(OptionEntry option) => option.Between is { } between ? $"{between.Least} to {between.Most}" : "";

    private static string Reload(OptionEntry option, string yes = "yes", string no = "no")
    {
        var reloads = option.Reloads ?? (option.Key.StartsWith($"{MeshOptions.Section}:{nameof(MeshOptions.Routes)}:", StringComparison.Ordinal) ? new ReloadsAttribute() : null);
        return reloads switch
        {
            null => no,
            { Condition.Length: 0 } => yes,
            _ => $"{yes}, {reloads.Condition}",
        };
    }

    private static XElement? WordsOf(OptionEntry option)
    {
        var words = _words.Value.GetValueOrDefault($"P:{option.Property.DeclaringType!.FullName}.{option.Property.Name}");
        return words?.Element("inheritdoc")?.Attribute("cref")?.Value is { } source ? _words.Value.GetValueOrDefault(source) : words;
    }

    private static Dictionary<string, XElement> ReadWords()
    {
        var files = _files.Select(name => Path.Combine(AppContext.BaseDirectory, name)).Where(File.Exists);
        return files.SelectMany(file => XDocument.Load(file).Descendants("member")).GroupBy(member => member.Attribute("name")!.Value).ToDictionary(group => group.Key, group => group.First());
    }

    /// <summary>Returns the text of an element as one line, with code in Markdown.</summary>
    private static string Flow(XElement element)
    {
        var text = new StringBuilder();
        foreach (var node in element.Nodes())
        {
            text.Append(node switch
            {
                XElement { Name.LocalName: "see" } see => $"`{(see.Attribute("langword") ?? see.Attribute("cref"))!.Value.Split('.')[^1]}`",
                XElement { Name.LocalName: "c" } code => $"`{code.Value}`",
                XElement other => Flow(other),
                XText plain => plain.Value,
                _ => "",
            });
        }

        return Blanks().Replace(text.ToString(), " ").Trim();
    }

    [GeneratedRegex(@"(?<!\\)\|")]
    private static partial Regex Columns();

    [GeneratedRegex(@"\s+")]
    private static partial Regex Blanks();
}
