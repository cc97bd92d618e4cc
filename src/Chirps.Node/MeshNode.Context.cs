using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.State;
using Chirps.Node.Requests;
using Chirps.Node.Streams;
using Chirps.Quic;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <content>What the node offers to its extensions.</content>
public sealed partial class MeshNode : INodeContext
{
    private readonly ConcurrentQueue<Func<HealthCheck?>> _addedChecks = [];
    private readonly ConcurrentQueue<Func<CancellationToken, Task>> _handovers = [];

    // Lazy, because a node without a host does not announce that it supports requests. The host disposes of them after its handlers.
    private readonly Lazy<NodeRequests> _requests;

    event Action<string> INodeContext.NodeRevoked
    {
        add => Certificates.NodeRevoked += value;
        remove => Certificates.NodeRevoked -= value;
    }

    MemberId INodeContext.Self => _claim.Self;

    string? INodeContext.Place => _claim.Place;

    ulong INodeContext.FormerStart => FormerStart;

    private ulong FormerStart { get; init; }

    MeshOptions INodeContext.Options => _options;

    TlsMaterial INodeContext.Material => Certificates.Material;

    DiskKind INodeContext.Disk => _standing.Disk;

    MemberStanding INodeContext.Standing => _standing.Current;

    // Other members accept the later generation. Without other members, the two processes decide between themselves.
    bool INodeContext.IsSuperseded
        => _loop.Exclusion?.Held.Generation > Membership.Self.Generation || (_connections.YieldsToDuplicate && Membership.Members.Count(static member => member.IsPresent) <= 1);

    MemberId INodeContext.Signer => _bootstrap.Signer?.Id ?? default;

    bool INodeContext.AwaitsSigner => _bootstrap.AwaitsSigner;

    IReadOnlyList<SettingDifference> INodeContext.DifferingSettings => _settings.Differences;

    IDurableSubscribers INodeContext.Subscribers => _subscribers;

    NodeRequests INodeContext.Requests => _requests.Value;

    IPEndPoint INodeContext.LocalEndPoint => _endpoint.LocalEndPoint;

    WorkThread INodeContext.Thread => Thread;

    PoolProbe INodeContext.Pool => _ticker.Pool;

    CancellationToken INodeContext.Ended => Ended;

    ILogger INodeContext.Log => _logger;

    void INodeContext.JoinRecorded(IReadOnlyList<MemberAddress> addresses) => _bootstrap.JoinRecorded(_loop, addresses);

    void INodeContext.Qualify() => _standing.Qualify();

    Task<bool> INodeContext.KnowsOlderMemberAsync(CancellationToken cancellationToken) => _loop.RunAsync((engine, _) => !engine.OlderMember.IsDefault, cancellationToken);

    Task<bool> INodeContext.AwaitsStatesAsync(CancellationToken cancellationToken) => _loop.RunAsync(static (engine, _) => engine.AwaitsStates, cancellationToken);

    PeerFeatures? INodeContext.FeaturesOf(Member member) => _connections.TryGetLink(member.Id, out var link) ? link.FeaturesOf(member.Generation.Value) : null;

    Task<StateWriteResult> INodeContext.SetReservedAsync(string key, byte[] value, CancellationToken cancellationToken) => SetReservedAsync(key, value, cancellationToken);

    Task<StateWriteResult> INodeContext.DeleteReservedAsync(string key, CancellationToken cancellationToken) => _loop.RunAsync((engine, now) => engine.Delete(now, key), cancellationToken);

    IDisposable INodeContext.Receive(string topic, Func<InboundMessage, RefusalReason?> take) => _subscribers.Take(topic, take);

    IDisposable INodeContext.Listen(string service, Func<NodeStream, bool> take) => Streams.Listen(service, take);

    Task<NodeStream> INodeContext.OpenStreamAsync(MemberId target, string service, bool isAnswer, CancellationToken cancellationToken)
        => Streams.OpenAsync(target, service, isAnswer, cancellationToken);

    bool INodeContext.TryShareTcpPort(byte first, Action<Socket>? take) => _endpoint.TryShareTcpPort(first, take);

    void INodeContext.CountHandlerFailure(HandlerFailure failure) => _metrics.HandlerFailed(failure);

    void INodeContext.CountDurableSent(int payloadBytes) => _metrics.MessageSent(Profile.Durable, payloadBytes);

    SendResult INodeContext.CountDurableResult(SendResult result)
    {
        _metrics.SendFinished(Profile.Durable, result.Outcome, result.Reason);
        return result;
    }

    Losses INodeContext.Losses => _metrics.Losses;

    void INodeContext.AddCheck(Func<HealthCheck?> check) => _addedChecks.Enqueue(check);

    void INodeContext.WatchDisk(string directory) => _diskWatch.Add(directory);

    void INodeContext.OnLeaving(Func<CancellationToken, Task> handOver) => _handovers.Enqueue(handOver);
}
