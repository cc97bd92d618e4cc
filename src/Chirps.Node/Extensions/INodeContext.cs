using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.State;
using Chirps.Node.Metrics;
using Chirps.Node.Requests;
using Chirps.Node.Streams;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>The contract between the node and its extensions: consensus, durable messages, and calls between clusters. Thread-safe.</summary>
/// <remarks>Membership, key-values, sending and subscribing come from <see cref="IMeshNode"/>. No member exposes the node's connections, membership loop or transport.</remarks>
internal interface INodeContext : IMeshNode
{
    // Identity

    /// <summary>The name of this node.</summary>
    MemberId Self { get; }

    /// <summary>Names the lock of this node, so any other node with the same place has ended. It is <see langword="null"/> where the system cannot prove that.</summary>
    string? Place { get; }

    /// <summary>About when its last process on this disk started, in Unix milliseconds; 0 if there was none.</summary>
    ulong FormerStart { get; }

    /// <summary>The configuration. A reload changes it in place.</summary>
    MeshOptions Options { get; }

    /// <summary>The certificate, key and authorities. A renewal replaces them, so read this for each connection.</summary>
    TlsMaterial Material { get; }

    /// <summary>Whether the data directory lasts; never <see cref="DiskKind.Auto"/>. <see cref="MemberDisk"/> has that of other members.</summary>
    DiskKind Disk { get; }

    /// <summary>How fit this node is to host the store or to vote.</summary>
    MemberStanding Standing { get; }

    /// <inheritdoc cref="OwnStanding.Qualify" />
    void Qualify();

    /// <summary>Whether another running process has this node's name and takes precedence. This one must then neither vote nor serve a store.</summary>
    bool IsSuperseded { get; }

    // Membership

    /// <summary>The member that signed this node's certificate during this start; the default value if none did.</summary>
    /// <remarks>It proves that a mesh exists, whatever the seeds say. The node joins it, and an extension founds nothing before it knows what that member has.</remarks>
    MemberId Signer { get; }

    /// <summary>Whether there is a <see cref="Signer"/> whose key-values have never arrived.</summary>
    bool AwaitsSigner { get; }

    /// <summary>Dials the addresses that other nodes have recorded in the store, instead of those of the previous call. Repeat it periodically.</summary>
    void JoinRecorded(IReadOnlyList<MemberAddress> addresses);

    /// <summary>The <see cref="SharedSettings"/> in which live members differ from this node.</summary>
    IReadOnlyList<SettingDifference> DifferingSettings { get; }

    /// <summary>Raised with the name of a node whose certificate was revoked.</summary>
    event Action<string> NodeRevoked;

    /// <summary>Returns whether a member of version 0.1.0 has been heard since this process started.</summary>
    Task<bool> KnowsOlderMemberAsync(CancellationToken cancellationToken);

    /// <summary>Returns <see cref="SwimEngine.AwaitsStates"/>. <see cref="IMeshNode.ClusterState"/> is then at least as new as the result.</summary>
    Task<bool> AwaitsStatesAsync(CancellationToken cancellationToken);

    /// <summary>Returns what a member has announced on its connection; <see langword="null"/> if it has had none. Unlike key-values, this cannot be late.</summary>
    PeerFeatures? FeaturesOf(Member member);

    // Reserved keys

    /// <summary>Writes a key of this node, which may be one of <see cref="ReservedKeys"/>.</summary>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    Task<StateWriteResult> SetReservedAsync(string key, byte[] value, CancellationToken cancellationToken);

    /// <summary>Deletes such a key.</summary>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    Task<StateWriteResult> DeleteReservedAsync(string key, CancellationToken cancellationToken);

    // Messages, requests and streams

    /// <summary>The subscriptions that receive Durable messages.</summary>
    IDurableSubscribers Subscribers { get; }

    /// <summary>Sends and answers requests.</summary>
    NodeRequests Requests { get; }

    /// <inheritdoc cref="SubscriberTable.Take" />
    IDisposable Receive(string topic, Func<InboundMessage, RefusalReason?> take);

    /// <inheritdoc cref="NodeStreams.Listen" />
    IDisposable Listen(string service, Func<NodeStream, bool> take);

    /// <inheritdoc cref="NodeStreams.OpenAsync(MemberId, string, bool, CancellationToken)" />
    Task<NodeStream> OpenStreamAsync(MemberId target, string service, bool isAnswer, CancellationToken cancellationToken);

    // The port

    /// <summary>The local address at which the node accepts connections.</summary>
    IPEndPoint LocalEndPoint { get; }

    /// <inheritdoc cref="ITransportEndpoint.TryShareTcpPort" />
    bool TryShareTcpPort(byte first, Action<Socket>? take);

    // Threads

    /// <summary>The node's thread for work that must continue while the application blocks the thread pool. Work on it must not block.</summary>
    WorkThread Thread { get; }

    /// <summary>How long work waits for the thread pool, measured at least once a second.</summary>
    PoolProbe Pool { get; }

    // Health and leaving

    /// <summary>Canceled when the node has left the mesh, or is disposed. No answer arrives afterwards. Callbacks run on the thread pool.</summary>
    CancellationToken Ended { get; }

    /// <summary>The node's log, for failures of timers and of work on the thread pool.</summary>
    ILogger Log { get; }

    /// <summary>The node's metrics, to which an extension adds its instruments.</summary>
    MetricTable Metrics { get; }

    /// <summary>Counts and reports the messages and events that the node discards.</summary>
    Losses Losses { get; }

    /// <summary>Counts a failure of one of the application's handlers.</summary>
    void CountHandlerFailure(HandlerFailure failure);

    /// <summary>Counts a durable message that its backend has taken.</summary>
    void CountDurableSent(int payloadBytes);

    /// <summary>Counts the result of a durable send that has not passed through the node, and returns it.</summary>
    SendResult CountDurableResult(SendResult result);

    /// <summary>Adds a check to the node's health. It must be cheap and thread-safe, and returns <see langword="null"/> while it has nothing to report.</summary>
    void AddCheck(Func<HealthCheck?> check);

    /// <summary>Reports it if the disk of a configured directory hangs. An empty name is ignored.</summary>
    void WatchDisk(string directory);

    /// <summary>Adds work that each <see cref="IMeshNode.LeaveAsync"/> awaits first, while the node can still send.</summary>
    void OnLeaving(Func<CancellationToken, Task> handOver);
}
