namespace Chirps;

/// <summary>The result of a change to this node's own key-values.</summary>
[GenerateSerializer, Alias("Chirps.StateOutcome")]
public enum StateOutcome
{
    /// <summary>Written. The change will reach every node.</summary>
    Written,

    /// <summary>Nothing to change: the key already had this value, or did not exist.</summary>
    Unchanged,

    /// <summary>Rejected without any change: the node's key-values would exceed <c>State:NodeBytesMax</c>.</summary>
    OverQuota,
}

/// <summary>A key-value of a node.</summary>
/// <param name="Key">The key, 1 to 255 bytes of UTF-8.</param>
/// <param name="Value">The value.</param>
/// <param name="Version">The number of the owner's write that set the value. Increases with every write of the owner's process.</param>
[GenerateSerializer, Immutable, Alias("Chirps.StateItem")]
public sealed record StateItem([property: Id(0)] string Key, [property: Id(1)] ReadOnlyMemory<byte> Value, [property: Id(2)] ulong Version);

/// <summary>What happened to a key-value.</summary>
[GenerateSerializer, Alias("Chirps.StateEventKind")]
public enum StateEventKind
{
    /// <summary>A key was written.</summary>
    Set,

    /// <summary>A key was deleted.</summary>
    Deleted,

    /// <summary>All keys of the owner will be reported again. Discard copies of them, and read <c>INodeGrain.State</c>.</summary>
    Reset,
}

/// <summary>A change to the key-values of a node, published on the streams <c>ChirpsStreams.State</c>.</summary>
/// <param name="Number">The number of the change at this node, over all keys. Increases.</param>
/// <param name="Kind">What happened.</param>
/// <param name="Owner">The node that owns the key.</param>
/// <param name="Key">The key; empty for <see cref="StateEventKind.Reset"/>.</param>
/// <param name="Value">The new value; empty unless the key was set.</param>
/// <param name="Version">The number of the owner's write.</param>
/// <param name="At">When this node saw the change, by its own clock.</param>
/// <param name="MissedBefore">Whether earlier changes were lost because they arrived too fast. A copy of the keys must then be read again.</param>
[GenerateSerializer, Immutable, Alias("Chirps.StateEvent")]
public sealed record StateEvent(
    [property: Id(0)] ulong Number,
    [property: Id(1)] StateEventKind Kind,
    [property: Id(2)] NodeId Owner,
    [property: Id(3)] string Key,
    [property: Id(4)] ReadOnlyMemory<byte> Value,
    [property: Id(5)] ulong Version,
    [property: Id(6)] DateTimeOffset At,
    [property: Id(7)] bool MissedBefore)
{
    /// <summary>The node that saw the change.</summary>
    [Id(8)]
    public NodeId Observer { get; init; }
}
