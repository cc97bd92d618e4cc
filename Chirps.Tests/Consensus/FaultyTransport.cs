using System.Collections.Concurrent;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;
using Chirps.Node.Raft;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Consensus;

/// <summary>The real transport of a node, with faults for what the node sends.</summary>
internal sealed class FaultyTransport(IRaftTransport real, Func<bool> isReplicaSilent) : IRaftTransport
{
    private Func<Task>? _afterNextWrite;

    public MemberId Self => real.Self;

    /// <summary>Requests to these nodes are lost.</summary>
    public ConcurrentDictionary<MemberId, bool> Unreachable { get; } = [];

    /// <summary>Each reply arrives only when the returned task has completed.</summary>
    public Func<VoterRequest, Reply, Task> DelayReply { get; set; } = static (_, _) => Task.CompletedTask;

    /// <summary>While it returns <see langword="true"/>, the messages of the node's replica are lost. Requests and their replies still arrive.</summary>
    private Func<bool> IsReplicaSilent => isReplicaSilent;

    public static void AddTo(IServiceCollection services) => AddTo(services, static () => false);

    public static void AddTo(IServiceCollection services, Func<bool> isReplicaSilent)
    {
        var create = services.Last(static service => service.ServiceType == typeof(IRaftTransport)).ImplementationFactory!;
        services.AddSingleton(provider => (RaftTransport)create(provider));
        services.AddSingleton(provider => new FaultyTransport(provider.GetRequiredService<RaftTransport>(), isReplicaSilent));
        services.AddSingleton<IRaftTransport>(static provider => provider.GetRequiredService<FaultyTransport>());
    }

    /// <summary>Loses the reply to the next write of a value. The writer repeats it after an action has run.</summary>
    public void LoseNextWriteReply(Func<Task> meanwhile) => Volatile.Write(ref _afterNextWrite, meanwhile);

    public IRaftGroup Open(ulong group, RaftGroupOptions? options = null) => new Group(this, real.Open(group, options));

    public RaftPeerFeed WatchPeers() => real.WatchPeers();

    private sealed class Group(FaultyTransport faults, IRaftGroup real) : IRaftGroup
    {
        public ulong Id => real.Id;

        public async ValueTask<RaftAnswer> RequestAsync(MemberId peer, ReadOnlyMemory<byte> message, TimeSpan deadline, RaftMessageClass messageClass, CancellationToken cancellationToken)
        {
            if (faults.Unreachable.ContainsKey(peer))
            {
                await Task.Delay(deadline, cancellationToken);
                return new RaftAnswer(RaftOutcome.DeadlinePassed);
            }

            var request = VoterRequest.Decode(message);
            var answer = await real.RequestAsync(peer, message, deadline, messageClass, cancellationToken);
            if (answer.Outcome != RaftOutcome.Answered || request is null)
            {
                return answer;
            }

            var reply = request.DecodeReply(answer.Message);
            await faults.DelayReply(request, reply);
            if (reply is WriteReply && Interlocked.Exchange(ref faults._afterNextWrite, null) is { } meanwhile)
            {
                await meanwhile();
                return new RaftAnswer(RaftOutcome.DeadlinePassed);
            }

            return answer;
        }

        public RaftSend Send(MemberId peer, ReadOnlySpan<byte> message, RaftMessageClass messageClass)
            => faults.IsReplicaSilent() ? default : real.Send(peer, message, messageClass);

        public RaftSend Answer(in RaftDelivery request, ReadOnlySpan<byte> answer) => real.Answer(request, answer);

        public bool TryReceive(out RaftDelivery delivery) => real.TryReceive(out delivery);

        public ValueTask<bool> WaitToReceiveAsync(CancellationToken cancellationToken) => real.WaitToReceiveAsync(cancellationToken);

        public Task<RaftTransfer> SendSnapshotAsync(MemberId peer, RaftSnapshotOffer offer, Stream content, IProgress<long>? progress, CancellationToken cancellationToken)
            => real.SendSnapshotAsync(peer, offer, content, progress, cancellationToken);

        public void Dispose() => real.Dispose();
    }
}
