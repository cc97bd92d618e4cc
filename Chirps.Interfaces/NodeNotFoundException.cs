namespace Chirps;

/// <summary>No silo of this Orleans cluster hosts the node that a key of <see cref="IMeshGrain.KeyOf"/> names. The call was not executed.</summary>
[GenerateSerializer, Alias("Chirps.NodeNotFoundException")]
public sealed class NodeNotFoundException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="node">The node that was called.</param>
    public NodeNotFoundException(NodeId node)
        : base($"No silo of this Orleans cluster hosts the node '{node}'.") => Node = node;

    /// <summary>The node that was called.</summary>
    [Id(0)]
    public NodeId Node { get; private set; }
}
