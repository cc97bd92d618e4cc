using System.Globalization;
using System.Text.RegularExpressions;
using Tomlyn.Parsing;
using Tomlyn.Syntax;

namespace Chirps.Node.Toml;

/// <summary>Lists the single values of a TOML text. Tomlyn parses the syntax; this class determines the path to each value.</summary>
internal sealed partial class TomlReader
{
    private readonly string _name;
    private readonly List<TomlValue> _values = [];
    private readonly HashSet<string> _taken = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _arrays = new(StringComparer.Ordinal);

    private TomlReader(string name) => _name = name;

    /// <summary>Reads a text.</summary>
    /// <param name="text">The text.</param>
    /// <param name="name">The name of the file, for messages.</param>
    /// <returns>All single values, in the order of the text.</returns>
    /// <exception cref="MeshConfigurationException">The text is not TOML; the message names file and line.</exception>
    public static IReadOnlyList<TomlValue> Read(string text, string name)
    {
        // Tomlyn's check for repeated names is off: it also refuses "mesh.node_id = ..." above "[mesh]", which existing files contain.
        var document = SyntaxParser.Parse(text, name, validate: false);
        var reader = new TomlReader(name);
        if (document.Diagnostics.FirstOrDefault() is { } mistake)
        {
            var line = mistake.Span.Start.Line;
            throw reader.SyntaxError(line, Invisible(text, line) ?? Secret(text, line) ?? Unquoted(text, line) ?? mistake.Message);
        }

        reader.ReadPairs([], document.KeyValues);
        foreach (var table in document.Tables)
        {
            reader.ReadPairs(reader.PathOf(table), table.Items);
        }

        return reader._values;
    }

    /// <summary>Returns the path of <c>[a.b]</c> or <c>[[a.b]]</c>, with the current element of each array of tables in it. <c>[[a.b]]</c> starts a new element.</summary>
    private List<string> PathOf(TableSyntaxBase table)
    {
        var isArray = table is TableArraySyntax;
        var names = NamesOf(table.Name!);
        var path = new List<string>();
        for (var index = 0; index < names.Count; index++)
        {
            path.Add(names[index]);
            var key = Join(path);
            var isNew = isArray && index == names.Count - 1;
            if (isNew || _arrays.ContainsKey(key))
            {
                _arrays[key] = _arrays.GetValueOrDefault(key, -1) + (isNew ? 1 : 0);
                path.Add(_arrays[key].ToString(CultureInfo.InvariantCulture));
            }
        }

        if (!_taken.Add($"[{Join(path)}]") || _taken.Contains(Join(path)))
        {
            throw SyntaxError(table.Span.Start.Line, $"{string.Join('.', path)} is there already");
        }

        return path;
    }

    private void ReadPairs(List<string> table, IEnumerable<KeyValueSyntax> pairs)
    {
        foreach (var pair in pairs)
        {
            List<string> path = [.. table, .. NamesOf(pair.Key!)];
            if (!_taken.Add(Join(path)))
            {
                throw SyntaxError(pair.Span.Start.Line, $"{string.Join('.', path)} is there already");
            }

            ReadValue(path, pair.Value!);
        }
    }

    private void ReadValue(List<string> path, ValueSyntax value)
    {
        switch (value)
        {
            case ArraySyntax { Items.ChildrenCount: 0 }:
                Add("", TomlKind.Empty);
                break;
            case ArraySyntax array:
                foreach (var (index, item) in array.Items.Index())
                {
                    ReadValue([.. path, index.ToString(CultureInfo.InvariantCulture)], item.Value!);
                }

                break;
            case InlineTableSyntax table:
                ReadPairs(path, table.Items.Select(item => item.KeyValue!));
                break;
            case StringValueSyntax text:
                Add(text.Value!, TomlKind.Text);
                break;
            case IntegerValueSyntax number:
                Add(number.Value.ToString(CultureInfo.InvariantCulture), TomlKind.Integer);
                break;
            case FloatValueSyntax number:
                Add(number.Token!.Text!.Replace("_", "", StringComparison.Ordinal), TomlKind.Float);
                break;
            case BooleanValueSyntax:
                Add(value.ToString().Trim(), TomlKind.Boolean);
                break;
            default:
                Add(value.ToString().Trim(), TomlKind.Text);
                break;
        }

        void Add(string text, TomlKind kind) => _values.Add(new TomlValue(path, text, kind, value.Span.Start.Line + 1));
    }

    private static List<string> NamesOf(KeySyntax key) => [NameOf(key.Key!), .. key.DotKeys.Select(part => NameOf(part.Key!))];

    private static string NameOf(BareKeyOrStringValueSyntax part) => part is StringValueSyntax text ? text.Value! : ((BareKeySyntax)part).Key!.Text!;

    /// <summary>Returns a message that quotes nothing, if the line may have a secret.</summary>
    private static string? Secret(string text, int line)
        => SecretValue().IsMatch(text.Split('\n')[line]) ? "it cannot be read; put the value in single quotes, in which \\ and \" need no escape. The value is not shown, as it may be a secret" : null;

    /// <summary>Returns a clearer message than the parser's for the most frequent mistake, <c>cert_path = node.crt</c>.</summary>
    private static string? Unquoted(string text, int line)
        => UnquotedValue().Match(text.Split('\n')[line]) is { Success: true } match ? $"'{match.Groups[1].Value}' is not a value; put text in quotes: \"{match.Groups[1].Value}\"" : null;

    /// <summary>Names a character that looks like a space or like nothing. Text that was copied from a web page often has one.</summary>
    private static string? Invisible(string text, int line)
    {
        var outsideQuotes = string.Concat(text.Split('\n')[line].Split('#')[0].Split('"', '\'').Where(static (_, index) => index % 2 == 0));
        return outsideQuotes.FirstOrDefault(static letter => !char.IsAscii(letter) && char.GetUnicodeCategory(letter) is UnicodeCategory.SpaceSeparator or UnicodeCategory.Format) switch
        {
            '\0' => null,
            '\u00a0' => "it has a no-break space (U+00A0); replace it with an ordinary space",
            var letter => $"it has the invisible character U+{(int)letter:X4}; delete it, or replace it with an ordinary space",
        };
    }

    private MeshConfigurationException SyntaxError(int line, string problem) => new($"{_name}, line {line + 1}", problem);

    private static string Join(IEnumerable<string> path) => string.Join('\u001f', path);

    [GeneratedRegex(@"://.*:.*@|(token|password|secret|invitation|headers)\W*=", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex SecretValue();

    [GeneratedRegex(@"^[^=#]+=\s*([^\s=""'\[\]{}#,]+)\s*(#.*)?$")]
    private static partial Regex UnquotedValue();
}
