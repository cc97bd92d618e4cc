using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Serialization;

namespace Chirps;

/// <summary>
/// The stable name of a node: chosen by the operator and unchanged by restarts. It is the last segment of the
/// URI in the node's certificate (<c>chirps://cluster/node</c>), so a peer cannot use a name that it does not own.
/// </summary>
/// <remarks>1 to 63 characters of <c>A-Z a-z 0-9 . _ -</c>, starting with a letter or digit. Case-sensitive.</remarks>
[GenerateSerializer, Immutable, Alias("Chirps.NodeId"), JsonConverter(typeof(NodeIdJson)), TypeConverter(typeof(NodeIdFromText))]
public readonly record struct NodeId : IComparable<NodeId>
{
    /// <summary>The maximum length of a name, in characters.</summary>
    public const int LengthMax = 63;

    /// <summary>Creates an id from a name.</summary>
    /// <exception cref="ArgumentException">The name is not valid; see the remarks of the type.</exception>
    public NodeId(string value)
    {
        if (!IsValid(value))
        {
            throw new ArgumentException(
                $"'{value}' is not a valid node id: use 1 to {LengthMax} characters from A-Z a-z 0-9 . _ -, beginning with a letter or digit.",
                nameof(value));
        }

        Value = value;
    }

    /// <summary>The name; <see langword="null"/> only for <c>default(NodeId)</c>, which identifies no node.</summary>
    [Id(0)]
    public string Value { get; }

    /// <summary>Whether <paramref name="value"/> is a valid node id.</summary>
    public static bool IsValid([NotNullWhen(true)] string? value)
        => value is { Length: > 0 and <= LengthMax }
            && char.IsAsciiLetterOrDigit(value[0])
            && value.AsSpan().IndexOfAnyExcept(_allowed) < 0;

    /// <inheritdoc />
    public int CompareTo(NodeId other) => string.CompareOrdinal(Value, other.Value);

    /// <summary>Returns the name.</summary>
    public override string ToString() => Value ?? "";

    private static readonly System.Buffers.SearchValues<char> _allowed =
        System.Buffers.SearchValues.Create("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-");

    /// <summary>Compares by name.</summary>
    public static bool operator <(NodeId left, NodeId right) => left.CompareTo(right) < 0;

    /// <summary>Compares by name.</summary>
    public static bool operator >(NodeId left, NodeId right) => left.CompareTo(right) > 0;

    /// <summary>Compares by name.</summary>
    public static bool operator <=(NodeId left, NodeId right) => left.CompareTo(right) <= 0;

    /// <summary>Compares by name.</summary>
    public static bool operator >=(NodeId left, NodeId right) => left.CompareTo(right) >= 0;
}
