using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Chirps.Payloads;

/// <summary>
/// Recognizes the usual message, which a sender of the same type wrote: the members in their order, without white space. The JSON is known to be valid, so this is
/// faster than parsing it again. Any other message is left to <see cref="ShapeComparison"/>.
/// </summary>
/// <remarks>Each method takes the index of a value, and returns the index after it or <see cref="NoMatch"/>.</remarks>
internal static class ExactMatch
{
    private const int NoMatch = -1;

    public static bool IsMatch(ReadOnlySpan<byte> json, ExpectedShape shape) => SkipValue(json, 0, shape) != NoMatch;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int SkipValue(ReadOnlySpan<byte> json, int at, ExpectedShape? shape) => (char)json[at] switch
    {
        '"' => SkipString(json, at),
        '{' => shape is { Contract.Kind: JsonTypeInfoKind.Object } ? SkipObject(json, at, shape) : NoMatch,
        '[' => SkipArray(json, at, shape?.Items.Value),
        _ => SkipLiteral(json, at),
    };

    private static int SkipObject(ReadOnlySpan<byte> json, int at, ExpectedShape shape)
    {
        at++;
        foreach (var (discriminator, named) in shape.Named)
        {
            if (json[at..].StartsWith(discriminator.Json))
            {
                (at, shape) = (at + discriminator.Json.Length, named.Value ?? shape);
                break;
            }
        }

        foreach (var member in shape.Members)
        {
            at = SkipComma(json, at);
            if (json[at..].StartsWith(member.Label))
            {
                at = SkipValue(json, at + member.Label.Length, member.Shape.Value);
                if (at == NoMatch || member.IsDropped)
                {
                    return NoMatch;
                }
            }
            else if (member.IsNeeded || json[(at - 1)..].StartsWith("{}"u8))
            {
                return NoMatch;
            }
        }

        return json[at] == '}' ? at + 1 : NoMatch;
    }

    private static int SkipArray(ReadOnlySpan<byte> json, int at, ExpectedShape? items)
    {
        at++;
        while (at != NoMatch && json[at] != ']')
        {
            at = SkipValue(json, SkipComma(json, at), items);
        }

        return at == NoMatch ? NoMatch : at + 1;
    }

    private static int SkipString(ReadOnlySpan<byte> json, int at)
    {
        for (at++; ; at += 2)
        {
            at += json[at..].IndexOfAny((byte)'"', (byte)'\\');
            if (json[at] == '"')
            {
                return at + 1;
            }
        }
    }

    private static int SkipLiteral(ReadOnlySpan<byte> json, int at)
    {
        var end = at;
        while (end < json.Length && (char)json[end] is (>= '0' and <= '9') or (>= 'a' and <= 'z') or '.' or '-' or '+' or 'E')
        {
            end++;
        }

        return end > at ? end : NoMatch;
    }

    private static int SkipComma(ReadOnlySpan<byte> json, int at) => json[at] == ',' ? at + 1 : at;
}
