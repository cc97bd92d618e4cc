namespace Chirps.Quic;

/// <summary>The identity of a node: the names in its certificate's URI <c>chirps://cluster/node</c>.</summary>
/// <param name="Cluster">The cluster. Nodes connect only within it.</param>
/// <param name="Node">The node, unique in its cluster.</param>
public readonly record struct TransportIdentity(string Cluster, string Node)
{
    private const string Scheme = "chirps://";
    private const int NameLengthMax = 255;

    /// <summary>Returns the URI, with characters escaped that it cannot hold.</summary>
    public override string ToString() => $"{Scheme}{Uri.EscapeDataString(Cluster ?? string.Empty)}/{Uri.EscapeDataString(Node ?? string.Empty)}";

    /// <summary>Whether a URI has the scheme of identities.</summary>
    internal static bool HasScheme(string uri) => uri.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase);

    /// <summary>Reads <c>chirps://cluster/node</c>. Both names have 1 to 255 characters, and nothing follows them.</summary>
    internal static bool TryParse(string uri, out TransportIdentity identity)
    {
        identity = default;
        if (!uri.StartsWith(Scheme, StringComparison.Ordinal) || uri.AsSpan().ContainsAny('?', '#', '@'))
        {
            return false;
        }

        var names = uri[Scheme.Length..].Split('/');
        if (names.Length != 2)
        {
            return false;
        }

        var cluster = Uri.UnescapeDataString(names[0]);
        var node = Uri.UnescapeDataString(names[1]);
        if (cluster.Length is 0 or > NameLengthMax || node.Length is 0 or > NameLengthMax)
        {
            return false;
        }

        // Only one spelling is accepted: with unnecessary escapes, the same name would look different wherever text is compared.
        var parsed = new TransportIdentity(cluster, node);
        if (!string.Equals(parsed.ToString(), uri, StringComparison.OrdinalIgnoreCase))
        {
            return false;
        }

        identity = parsed;
        return true;
    }
}
