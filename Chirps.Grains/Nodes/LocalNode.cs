using Chirps.Node;

namespace Chirps.Grains.Nodes;

/// <summary>Translates the calls of grains for the mesh node of this silo. Any thread.</summary>
internal sealed class LocalNode(IMeshNode node) : IMeshOperations, IMemberQueries
{
    public Task<MemberInfo> Self() => Task.FromResult(node.SelfInfo());

    public Task<IReadOnlyList<MemberInfo>> Members() => Task.FromResult(MemberLists.Of(node).All);

    public Task<SendReceipt> SendTo(NodeId target, ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
        => ReceiptTask.Send(node, target, new EncodedValue(payload), profile, topic, options, cancellationToken).AsTask();

    public async Task<BroadcastReceipt> Broadcast(ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
        => (await node.BroadcastAsync(payload, profile.ToProfile(), topic, options.ToSettings(), cancellationToken)).ToReceipt();

    public async Task<EmitReceipt> Emit(ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options, CancellationToken cancellationToken)
        => node is MeshNode own
            ? await own.EmitAsync(payload, profile.ToProfile(), topic, options.ToSettings(), FanOutReceipts.OfEmit, buffer: null, cancellationToken)
            : throw new NotSupportedException("Emit needs the node of AddChirps, not another implementation of IMeshNode.");

    public async Task Join(IReadOnlyList<string> seeds, CancellationToken cancellationToken) => await node.JoinAsync(seeds, cancellationToken);

    public async Task Leave(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        await node.LeaveAsync(cancellationToken);
    }

    public async Task<StateOutcome> SetState(string key, ReadOnlyMemory<byte> value, TimeSpan? timeToLive)
        => (await node.SetStateAsync(key, value, timeToLive)).ToOutcome();

    public async Task<StateOutcome> DeleteState(string key) => (await node.DeleteStateAsync(key)).ToOutcome();

    public Task<MeshStatus> Status() => Task.FromResult(node.Status());

    public Task<MemberInfo?> Info(NodeId member)
    {
        var view = node.Membership;
        return Task.FromResult(view.TryGet(member.ToMemberId(), out var found) ? node.InfoOf(found, view) : null);
    }

    public Task<IReadOnlyList<MembershipEvent>> History(NodeId member)
        => Task.FromResult<IReadOnlyList<MembershipEvent>>(node.History(member.ToMemberId()).Select(record => record.ToEvent(node)).ToArray());

    public async Task<MemberEvidence?> Evidence(NodeId member) => (await node.EvidenceAsync(member.ToMemberId()))?.ToEvidence();

    public Task<LinkStatistics?> Link(NodeId member) => Task.FromResult(node.Link(member.ToMemberId())?.ToStatistics());

    public Task<IReadOnlyList<StateItem>> State(NodeId member) => Task.FromResult(node.StateOf(member.ToMemberId()));
}
