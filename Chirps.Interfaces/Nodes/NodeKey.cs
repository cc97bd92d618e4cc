using System.Text;

namespace Chirps.Grains.Nodes;

/// <summary>The keys of <see cref="IMeshGrain"/> that name a node.</summary>
internal static class NodeKey
{
    private const string Prefix = "chirps.node/";

    private static readonly byte[] _prefix = Encoding.UTF8.GetBytes(Prefix);

    public static string Of(NodeId node)
        => node == default ? throw new ArgumentException("The default value of NodeId identifies no node.", nameof(node)) : Prefix + node.Value;

    public static bool HasPrefix(IdSpan key) => key.AsSpan().StartsWith(_prefix);

    /// <summary>Returns the node in a key that has the prefix.</summary>
    /// <exception cref="ArgumentException">The rest of the key is not a node id.</exception>
    public static NodeId Parse(IdSpan key) => new(Encoding.UTF8.GetString(key.AsSpan()[_prefix.Length..]));
}
