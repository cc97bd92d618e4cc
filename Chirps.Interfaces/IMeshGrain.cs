using Chirps.Grains.Nodes;
using Orleans.Concurrency;

namespace Chirps;

/// <summary>
/// A mesh node of this Orleans cluster: with the key <see cref="KeyOf"/>, the node of that name; with <see cref="LocalKey"/> or any other key,
/// the node of the silo that receives the call. Calls run concurrently and never wait for each other.
/// </summary>
[Alias("Chirps.IMeshGrain")]
public interface IMeshGrain : IGrainWithStringKey
{
    /// <summary>The key of the caller's own node. For a client, that is the node of any silo, and it may change between calls.</summary>
    const string LocalKey = "local";

    /// <summary>Returns the key of one node, <c>chirps.node/</c> and its name.</summary>
    /// <remarks>Calls with this key throw <see cref="NodeNotFoundException"/> if no silo of this Orleans cluster hosts the node.</remarks>
    /// <exception cref="ArgumentException"><paramref name="node"/> is the default value.</exception>
    static string KeyOf(NodeId node) => NodeKey.Of(node);

    /// <summary>Returns this node as a member.</summary>
    [AlwaysInterleave, Alias("Self")]
    Task<MemberInfo> Self();

    /// <summary>Returns all members that this node knows: itself included, and dead and left ones until they are forgotten.</summary>
    [AlwaysInterleave, Alias("Members")]
    Task<IReadOnlyList<MemberInfo>> Members();

    /// <summary>
    /// Sends a message to one member.
    /// Receive it from the stream <see cref="ChirpsStreams.Messages"/>, or with <see cref="IMesh.Subscribe"/>.
    /// </summary>
    /// <param name="target">The member; this node itself is allowed.</param>
    /// <param name="payload">
    /// At most 4 MiB with <see cref="MessageProfile.Control"/>, 64 KiB with <see cref="MessageProfile.Ephemeral"/>,
    /// 16 MiB with <see cref="MessageProfile.Durable"/> (all configurable). Do not modify it until the call has ended.
    /// </param>
    /// <param name="profile">How the message is delivered.</param>
    /// <param name="topic">The topic, whose subscribers get the message: 1 to 255 bytes of UTF-8.</param>
    /// <param name="options">Deadline, waiting, lane and id; <see langword="null"/> for the node's defaults.</param>
    /// <param name="cancellationToken">Cancels the wait. The message may still be delivered.</param>
    /// <returns>What is certain; see <see cref="SendOutcome"/>. Failures of peers or the network never throw.</returns>
    /// <exception cref="ArgumentException">The target, the topic or the lane is invalid.</exception>
    /// <exception cref="OperationCanceledException">The token was canceled; whether the message arrived is unknown.</exception>
    [AlwaysInterleave, Alias("SendTo")]
    Task<SendReceipt> SendTo(NodeId target, [Immutable] ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a message to every member that is alive or suspect, except this node, to all at the same time. With <see cref="MessageProfile.Durable"/> it is stored once
    /// for all members, including this node and absent ones.
    /// Receive it from the stream <see cref="ChirpsStreams.Messages"/>, or with <see cref="IMesh.Subscribe"/>.
    /// </summary>
    /// <returns>One receipt per member, or one for the stored message.</returns>
    /// <inheritdoc cref="SendTo" />
    [AlwaysInterleave, Alias("Broadcast")]
    Task<BroadcastReceipt> Broadcast([Immutable] ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a <see cref="MessageProfile.Control"/> or <see cref="MessageProfile.Ephemeral"/> message to the members that have subscribed to its topic, including this node.
    /// Each subscription to <see cref="ChirpsStreams.Messages"/> receives it once.
    /// </summary>
    /// <returns>The number of members that have the message, and those that failed.</returns>
    /// <inheritdoc cref="SendTo" />
    [AlwaysInterleave, Alias("Emit")]
    Task<EmitReceipt> Emit([Immutable] ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default)
        => throw new NotSupportedException();

    /// <summary>Starts joining through more seeds. Returns when they are accepted; <see cref="Status"/> tells whether one answered.</summary>
    /// <param name="seeds"><c>host:port</c> each.</param>
    /// <param name="cancellationToken">Cancels the resolution of host names.</param>
    /// <exception cref="ArgumentException">A seed does not have that form, or its host is unknown.</exception>
    [AlwaysInterleave, Alias("Join")]
    Task Join(IReadOnlyList<string> seeds, CancellationToken cancellationToken = default);

    /// <summary>Leaves the mesh: notifies the other members, waits a limited time until enough of them know, and accepts no more messages to send. The silo keeps running.</summary>
    [AlwaysInterleave, Alias("Leave")]
    Task Leave(CancellationToken cancellationToken = default);

    /// <summary>Writes one of this node's own key-values, which every node of the mesh receives.</summary>
    /// <param name="key">1 to 255 bytes of UTF-8. Parts separated by <c>/</c> can be subscribed to, see <see cref="ChirpsStreams.State"/>.</param>
    /// <param name="value">Up to <c>State:ValueBytesMax</c>, 64 KiB by default.</param>
    /// <param name="timeToLive">After this time this node deletes it, unless it is written again; <see langword="null"/> for never.</param>
    /// <exception cref="ArgumentException">The key, the value or the time exceeds a limit. Nothing was changed.</exception>
    [AlwaysInterleave, Alias("SetState")]
    Task<StateOutcome> SetState(string key, [Immutable] ReadOnlyMemory<byte> value, TimeSpan? timeToLive = null);

    /// <summary>Deletes one of this node's own key-values.</summary>
    [AlwaysInterleave, Alias("DeleteState")]
    Task<StateOutcome> DeleteState(string key);

    /// <summary>Returns the status of this node.</summary>
    [AlwaysInterleave, Alias("Status")]
    Task<MeshStatus> Status();
}
