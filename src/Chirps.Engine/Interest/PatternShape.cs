using System.ComponentModel;

namespace Chirps.Engine.Interest;

/// <summary>The positions of the wildcards in a pattern, without its other tokens. The default value stands for a plain topic.</summary>
/// <remarks>
/// Of all patterns with one shape, at most one matches a topic. So matching takes one look-up for each shape in use, however many patterns there are.
/// </remarks>
/// <param name="Tokens">The number of tokens, without a final <c>&gt;</c>.</param>
/// <param name="Wildcards">One bit for each token that is <c>*</c>; the lowest is for the first token.</param>
/// <param name="HasTail">Whether the pattern ends with <c>&gt;</c>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct PatternShape(byte Tokens, uint Wildcards, bool HasTail)
{
    /// <summary>The maximum number of tokens before a final <c>&gt;</c>.</summary>
    public const int TokensMax = 32;

    /// <summary>The longest text that <see cref="TryFormat"/> writes: a topic in which each wildcard replaces an empty token.</summary>
    public const int PatternCharsMax = Messaging.FrameCodec.TopicBytesMax + TokensMax + 1;

    /// <summary>Whether this is the shape of a pattern.</summary>
    public bool IsPattern => Tokens > 0 || HasTail;

    /// <summary>Parses a pattern: tokens that are separated by dots, of which <c>*</c> matches one token, and a final <c>&gt;</c> one or more.</summary>
    /// <returns><see langword="false"/> if a token is empty, <c>&gt;</c> is not the last one, or there are too many.</returns>
    public static bool TryParse(ReadOnlySpan<char> pattern, out PatternShape shape)
    {
        shape = default;
        foreach (var range in pattern.Split('.'))
        {
            var token = pattern[range];
            if (token.IsEmpty || shape.HasTail || (shape.Tokens == TokensMax && token is not ">"))
            {
                return false;
            }

            var wildcard = token is "*" ? 1u << shape.Tokens : 0;
            shape = token is ">" ? shape with { HasTail = true } : new PatternShape((byte)(shape.Tokens + 1), shape.Wildcards | wildcard, HasTail: false);
        }

        return true;
    }

    /// <summary>Writes the pattern of this shape that matches a topic.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="destination">At least <see cref="PatternCharsMax"/> characters.</param>
    /// <param name="length">The length of the pattern.</param>
    /// <returns><see langword="false"/> if the topic has too few or too many tokens.</returns>
    public bool TryFormat(ReadOnlySpan<char> topic, Span<char> destination, out int length)
    {
        length = 0;
        for (var index = 0; index < Tokens; index++)
        {
            var dot = topic.IndexOf('.');
            var isLast = index == Tokens - 1 && !HasTail;
            if (isLast != (dot < 0))
            {
                return false;
            }

            var token = isLast ? topic : topic[..dot];
            if ((Wildcards & (1u << index)) != 0)
            {
                token = "*";
            }

            token.CopyTo(destination[length..]);
            length += token.Length;
            if (!isLast)
            {
                destination[length++] = '.';
                topic = topic[(dot + 1)..];
            }
        }

        if (HasTail)
        {
            destination[length++] = '>';
        }

        return true;
    }
}
