using System.Globalization;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Raft;

/// <summary>
/// Identifies a voter by its node and its disk. A node that returns without its disk has forgotten its votes, so it counts as another voter. Written as
/// <c>node-1#3f2a9c1b</c>; node names cannot contain <c>#</c>.
/// </summary>
/// <param name="Node">The node.</param>
/// <param name="Life">Identifies the disk of the node; 0 if the node always has the same one.</param>
public readonly record struct VoterId(MemberId Node, uint Life = 0)
{
    private const char Separator = '#';

    /// <summary>Whether this is the default value, which identifies no voter.</summary>
    public bool IsDefault => Node.IsDefault;

    /// <summary>Converts a node that always has the same disk.</summary>
    public static implicit operator VoterId(MemberId node) => new(node);

    /// <summary>Parses the result of <see cref="ToString"/>.</summary>
    /// <exception cref="ArgumentException">The text is not a valid voter id.</exception>
    public static VoterId Parse(string text) => TryParse(text, out var id) ? id : throw new ArgumentException($"'{text}' is not a valid voter id.", nameof(text));

    /// <summary>Parses the result of <see cref="ToString"/>.</summary>
    /// <returns>Whether the text is a valid voter id.</returns>
    public static bool TryParse(string text, out VoterId id)
    {
        ArgumentNullException.ThrowIfNull(text);
        id = default;
        var end = text.IndexOf(Separator);
        if (!MemberId.TryParse(end < 0 ? text : text[..end], out var node))
        {
            return false;
        }

        var life = 0U;
        if (end >= 0 && (!uint.TryParse(text.AsSpan(end + 1), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out life) || life == 0))
        {
            return false;
        }

        id = new VoterId(node, life);
        return true;
    }

    /// <inheritdoc />
    public override string ToString() => Life == 0 ? Node.ToString() : string.Create(CultureInfo.InvariantCulture, $"{Node}{Separator}{Life:x8}");
}
