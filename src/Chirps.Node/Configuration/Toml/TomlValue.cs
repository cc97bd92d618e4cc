namespace Chirps.Node.Toml;

/// <summary>A single value of a TOML text, with its path.</summary>
/// <param name="Path">The names of the tables and the key. Positions in arrays are numbers.</param>
/// <param name="Text">The value as text: the characters of a string, or the digits of a number without separators.</param>
/// <param name="Kind">The kind of the value.</param>
/// <param name="Line">The line of the value, counted from 1.</param>
internal sealed record TomlValue(IReadOnlyList<string> Path, string Text, TomlKind Kind, int Line);

/// <summary>The kinds of values in a TOML text.</summary>
internal enum TomlKind
{
    /// <summary>A string, with any kind of quotes.</summary>
    Text,

    /// <summary>A whole number.</summary>
    Integer,

    /// <summary>A number with a fraction or an exponent.</summary>
    Float,

    /// <summary><c>true</c> or <c>false</c>.</summary>
    Boolean,

    /// <summary>An array without elements.</summary>
    Empty,
}
