// A program as users wrote it against 0.1.0. This file is never edited: when it no longer compiles, the library is wrong.
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Node.Raft;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Shop;

internal static class Program
{
    private static async Task Main(string[] args)
    {
        if (args is ["silo", .. var settings])
        {
            await Silo.RunAsync(settings, Console.WriteLine, default);
            return;
        }

        var builder = Host.CreateApplicationBuilder(args);
        builder.Services.AddChirps(builder.Configuration, options =>
        {
            options.Mesh.NodeId = "a";
            options.Routes.Add(new RouteOptions { Profile = Profile.Control, Backend = "quic" });
            options.Swim.Period = TimeSpan.FromSeconds(1);
        });
        using var host = builder.Build();
        await host.StartAsync();
        await new Orders(host.Services.GetRequiredService<IMeshNode>()).RunAsync(default);
        using (var group = host.Services.GetRequiredService<IRaftTransport>().Open(7))
        {
            RaftSend taken = group.Send(MemberId.Parse("b"), "vote"u8);
            Console.WriteLine(taken == RaftSend.Taken);
        }

        await host.StopAsync();
    }
}

internal sealed class Orders(IMeshNode mesh)
{
    private readonly Dictionary<MemberId, Member> _known = [];

    public async Task RunAsync(CancellationToken stop)
    {
        IReadOnlyList<MemberId> ready = await mesh.ReadyMembersAsync(stop);             // lists of the type, not only the type
        foreach (var member in mesh.Membership.Members.Where(one => one.Status == MemberStatus.Alive && one.Id != mesh.Membership.Self.Id))
        {
            _known[member.Id] = member;
            (MemberId id, Generation generation, _, _, _, _) = member;                     // positional records are taken apart
            SendResult result = await mesh.SendAsync(id, Encoding.UTF8.GetBytes($"{generation.Value}"), Profile.Control, "orders", new SendSettings(NoWait: true, Lane: 0), stop);
            Console.WriteLine(result switch
            {
                { Outcome: Outcome.Delivered } => "there",
                { Outcome: Outcome.Rejected, Reason: FailureReason.QueueFull or FailureReason.NotConnected } => "later",
                (Outcome.Unknown, var message, _, _, _) => $"ask again with {message}",
                _ => result.Reason.ToString(),
            });
        }

        using var feed = mesh.WatchMembership();
        while (feed.Changes.TryRead(out var record) && record is { Change: { Kind: MembershipChangeKind.Joined, Member: var joined } })
        {
            Console.WriteLine($"{joined.Id} {ready.Count}");
        }
    }
}

/// <summary>Users have such a class in their tests: a new member of the interface without a body of its own breaks it.</summary>
internal sealed class FakeMesh : IMeshNode
{
    public string Cluster => "test";
    public MembershipView Membership => throw new NotSupportedException();
    public Task Joined => Task.CompletedTask;
    public IReadOnlyList<NodeStateView> ClusterState => [];
    public ValueTask<SendResult> SendAsync(MemberId target, ReadOnlyMemory<byte> payload, Profile profile, string topic, SendSettings options = default, CancellationToken cancellationToken = default)
        => ValueTask.FromResult(new SendResult(Outcome.Delivered, Guid.NewGuid()));
    public ValueTask<BroadcastResult> BroadcastAsync(ReadOnlyMemory<byte> payload, Profile profile, string topic, SendSettings options = default, CancellationToken cancellationToken = default)
        => ValueTask.FromResult(new BroadcastResult([]));
    public MeshSubscription Subscribe(string topic, int capacity = 0) => throw new NotSupportedException();
    public MembershipFeed WatchMembership() => throw new NotSupportedException();
    public Task<StateWriteResult> SetStateAsync(string key, ReadOnlyMemory<byte> value, TimeSpan? lifetime = null, CancellationToken cancellationToken = default) => Task.FromResult(StateWriteResult.Written);
    public Task<StateWriteResult> DeleteStateAsync(string key, bool afterGrace = false, CancellationToken cancellationToken = default) => Task.FromResult(StateWriteResult.Unchanged);
    public Task<bool> RestoreStateAsync(NodeStateView view, CancellationToken cancellationToken = default) => Task.FromResult(false);
    public Task<IReadOnlyList<MemberId>> ReadyMembersAsync(CancellationToken cancellationToken = default) => Task.FromResult<IReadOnlyList<MemberId>>([]);
    public StateFeed WatchState(string? prefix = null) => throw new NotSupportedException();
    public IReadOnlyList<MembershipRecord> History(MemberId id) => [];
    public Task<EvidenceReport?> EvidenceAsync(MemberId id, CancellationToken cancellationToken = default) => Task.FromResult<EvidenceReport?>(null);
    public LinkReport? Link(MemberId id) => null;
    public Task JoinAsync(IReadOnlyList<string> seeds, CancellationToken cancellationToken = default) => Task.CompletedTask;
    public Task LeaveAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;
    public NodeReport Report() => throw new NotSupportedException();
}
