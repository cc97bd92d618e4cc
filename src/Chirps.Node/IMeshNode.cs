using System.ComponentModel;
using Chirps.Engine.Membership;
using Chirps.Engine.State;

namespace Chirps.Node;

/// <summary>
/// One node of the mesh, for advanced uses: raw bytes in pooled buffers, or a node without a host. Most programs use <c>IMesh</c> instead.
/// Thread-safe. Sends never throw because of a peer or the network: the result states what is certain.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Advanced)]
public interface IMeshNode
{
    /// <summary>The name of the cluster. Peers of other clusters are refused.</summary>
    string Cluster { get; }

    /// <summary>All known members, including this node, as of the last change. Cheap: an immutable snapshot.</summary>
    MembershipView Membership { get; }

    /// <summary>Completes when the node has joined, or was started without seeds. Faults if the node stops before that.</summary>
    Task Joined { get; }

    /// <summary>Sends a message to one member, or to this node itself.</summary>
    /// <param name="target">The member.</param>
    /// <param name="payload">The payload. Do not change it until the call has completed.</param>
    /// <param name="profile">The delivery guarantee.</param>
    /// <param name="topic">1 to 255 bytes of UTF-8.</param>
    /// <param name="options">Deadline, waiting and other settings.</param>
    /// <param name="cancellationToken">Cancels the wait, not the delivery.</param>
    /// <exception cref="ArgumentException">The target or the topic is not valid.</exception>
    /// <exception cref="OperationCanceledException">Canceled; whether the message arrived is unknown.</exception>
    ValueTask<SendResult> SendAsync(MemberId target, ReadOnlyMemory<byte> payload, Profile profile, string topic, SendSettings options = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a message to all alive and suspect members except this node, in parallel. With <see cref="Profile.Durable"/> it is stored once, and every
    /// member reads it: this node too, and offline members when they are back.
    /// </summary>
    /// <inheritdoc cref="SendAsync" />
    ValueTask<BroadcastResult> BroadcastAsync(ReadOnlyMemory<byte> payload, Profile profile, string topic, SendSettings options = default, CancellationToken cancellationToken = default);

    /// <summary>Subscribes to a topic. Dispose the subscription to end it.</summary>
    /// <param name="topic">The topic, or <see cref="MeshSubscription.AllTopics"/>.</param>
    /// <param name="capacity">
    /// How many messages may wait for the reader; 0 for <see cref="LimitOptions.SubscriberQueue"/>. While the queue is full, new messages are dropped for this subscriber only, and counted.
    /// </param>
    MeshSubscription Subscribe(string topic, int capacity = 0);

    /// <summary>Subscribes to membership changes from now on. Dispose the feed to end it.</summary>
    MembershipFeed WatchMembership();

    /// <summary>The key-values of all nodes that have any, including this node, as of the last change. Cheap: an immutable snapshot.</summary>
    IReadOnlyList<NodeStateView> ClusterState { get; }

    /// <summary>Writes one of this node's keys. All nodes receive the change.</summary>
    /// <param name="key">1 to 255 bytes of UTF-8.</param>
    /// <param name="value">The value, up to <see cref="StateOptions.ValueBytesMax"/>. Do not change it until the call has completed.</param>
    /// <param name="lifetime">The time after which this node deletes the key unless it is written again; <see langword="null"/> for never.</param>
    /// <param name="cancellationToken">Cancels the wait; the write may still happen.</param>
    /// <exception cref="ArgumentException">The key, the value or the lifetime exceeds a limit; nothing changed.</exception>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    Task<StateWriteResult> SetStateAsync(string key, ReadOnlyMemory<byte> value, TimeSpan? lifetime = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes one of this node's keys.</summary>
    /// <param name="key">The key.</param>
    /// <param name="afterGrace">Whether the key stays visible to all nodes until <see cref="StateOptions.KeyGrace"/> has passed.</param>
    /// <param name="cancellationToken">Cancels the wait; the deletion may still happen.</param>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    Task<StateWriteResult> DeleteStateAsync(string key, bool afterGrace = false, CancellationToken cancellationToken = default);

    /// <summary>Restores key-values of another node that were fetched in some other way, after a <see cref="StateChangeKind.Reset"/> of that node.</summary>
    /// <returns>Whether they were newer than the known ones, and were accepted.</returns>
    Task<bool> RestoreStateAsync(NodeStateView view, CancellationToken cancellationToken = default);

    /// <summary>Returns the present members that are ready by the configured rule (<see cref="StateOptions.ReadyKey"/>).</summary>
    Task<IReadOnlyList<MemberId>> ReadyMembersAsync(CancellationToken cancellationToken = default);

    /// <summary>Subscribes to changes of key-values from now on. Dispose the feed to end it.</summary>
    /// <param name="prefix">Selects keys with this prefix, and resets; empty: all keys and resets; <see langword="null"/>: changes of readiness as well.</param>
    StateFeed WatchState(string? prefix = null);

    /// <summary>Returns the last changes of a member, oldest first.</summary>
    IReadOnlyList<MembershipRecord> History(MemberId id);

    /// <summary>Returns the evidence that this node has about a member: how late its heartbeat is, and its last accusations.</summary>
    /// <returns><see langword="null"/> if this node knows no member of that name.</returns>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    Task<EvidenceReport?> EvidenceAsync(MemberId id, CancellationToken cancellationToken = default);

    /// <summary>Returns the connection to a member; <see langword="null"/> if there never was one.</summary>
    LinkReport? Link(MemberId id);

    /// <summary>Starts joining through additional seeds.</summary>
    /// <exception cref="ArgumentException">A seed is not <c>host:port</c>, or its host name cannot be resolved.</exception>
    /// <exception cref="InvalidOperationException">The node has begun to leave.</exception>
    Task JoinAsync(IReadOnlyList<string> seeds, CancellationToken cancellationToken = default);

    /// <summary>Leaves the cluster: announces it, waits for a limited time until enough members know, and then rejects sends.</summary>
    Task LeaveAsync(CancellationToken cancellationToken = default);

    /// <summary>Returns the state of the node.</summary>
    NodeReport Report();
}
