using System.ComponentModel;
using System.Text;
using Chirps.Engine.Membership;

namespace Chirps.Engine.Interest;

/// <summary>A topic or a pattern as members announce it. If two have the same hash, a member gets a message that it then refuses; none is lost.</summary>
/// <param name="Shape">The shape of the pattern; the default value for a topic.</param>
/// <param name="Hash">The hash of the text.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct InterestKey(PatternShape Shape, ulong Hash)
{
    /// <summary>The pattern <c>&gt;</c>, which matches every topic.</summary>
    public static InterestKey All { get; } = Of(">", new PatternShape(0, 0, HasTail: true));

    /// <summary>Returns the key of a topic, or of a pattern with its shape.</summary>
    public static InterestKey Of(ReadOnlySpan<char> text, PatternShape shape = default)
    {
        var bytesMax = Encoding.UTF8.GetMaxByteCount(text.Length);
        var utf8 = text.Length <= PatternShape.PatternCharsMax ? stackalloc byte[bytesMax] : new byte[bytesMax];
        return new InterestKey(shape, NameHasher.Of(utf8[..Encoding.UTF8.GetBytes(text, utf8)]));
    }

    /// <summary>Mixes both halves with the seed of this process: a peer chooses the hashes, and could otherwise put all of them into one bucket.</summary>
    public override int GetHashCode() => HashCode.Combine((uint)Hash, (uint)(Hash >> 32), Shape.Wildcards, Shape.Tokens);
}

/// <summary>A key that a member has begun or ceased to want.</summary>
/// <param name="Key">The key.</param>
/// <param name="IsRemoved">Whether its last subscription has ended.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct InterestChange(InterestKey Key, bool IsRemoved);
