// A silo as users wrote it against 0.1.0. This file is never edited: when it no longer compiles, the library is wrong.
using System.Text;
using Chirps;
using Chirps.Grains;
using Chirps.Iggy.Client;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Chirps.Node.Raft;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans;
using Orleans.Hosting;
using Orleans.Runtime;
using Orleans.Streams;

namespace Shop;

public static class Silo
{
    public static async Task RunAsync(string[] args, Action<string> print, CancellationToken stop)
    {
        var builder = WebApplication.CreateBuilder(args);
        builder.UseOrleans(silo => silo.UseLocalhostClustering(builder.Configuration.GetValue("SiloPort", 11111), builder.Configuration.GetValue("GatewayPort", 30000)).AddChirps());
        await using var app = builder.Build();
        await app.StartAsync(stop);

        var client = app.Services.GetRequiredService<IClusterClient>();
        await WatchAsync(client.GetStreamProvider(ChirpsStreams.Provider), print);
        await AskAsync(client, print, stop);
        await StoreAsync(app.Services.GetRequiredService<IDurableChannels>(), print, stop);
        await app.StopAsync(stop);
    }

    /// <summary>Another way to the same silo: the options are an object of the program.</summary>
    public static ISiloBuilder Configure(ISiloBuilder silo)
    {
        var options = new MeshOptions();
        options.Mesh.NodeId = "b";
        options.Mesh.Seeds.Nodes.Add("127.0.0.1:42000");
        options.Routes.Add(new RouteOptions { Profile = Profile.Durable, Backend = "iggy" });
        return silo.AddChirps(options);
    }

    /// <summary>A program outside of the silos reads the same streams.</summary>
    public static IClientBuilder Configure(IClientBuilder client) => client.AddChirpsStreams();

    private static async Task WatchAsync(IStreamProvider streams, Action<string> print)
    {
        await streams.GetStream<MembershipEvent>(ChirpsStreams.Membership).SubscribeAsync((change, _) =>
        {
            print(change switch
            {
                MemberJoined joined => $"{joined.Member.Id} is new",
                MemberStatusChanged { NewState: MemberState.Dead, Accuser: { } accuser } => $"{accuser} found {change.Member.Id} dead",
                MemberStatusChanged(_, var member, _, var before, var now, _) => $"{member.Id}: {before}, then {now}",
                MemberLeft or MemberUpdated => $"{change.At:t} {change.Version}",
                _ => "",
            });
            return Task.CompletedTask;
        });
        await streams.GetStream<MeshMessage>(ChirpsStreams.Messages("orders")).SubscribeAsync((message, _) =>
        {
            print($"{message.From}: {Encoding.UTF8.GetString(message.Payload.Span)}");
            return Task.CompletedTask;
        });
        await streams.GetStream<StateEvent>(ChirpsStreams.State("price/")).SubscribeAsync((change, _) =>
        {
            print($"{change.Owner} {change.Key} {change.Kind} {change.Value.Length}");
            return Task.CompletedTask;
        });
        await streams.GetStream<OutboxEvent>(ChirpsStreams.Outbox).SubscribeAsync((change, _) =>
        {
            print(change is { Kind: OutboxEventKind.Delivered, Offsets: [var first, ..] } ? $"{change.Channel} {first}" : $"{change.Waiting}");
            return Task.CompletedTask;
        });
    }

    private static async Task AskAsync(IGrainFactory grains, Action<string> print, CancellationToken stop)
    {
        var mesh = grains.GetGrain<IMeshGrain>(IMeshGrain.LocalKey);
        MeshStatus status = await mesh.Status();
        MemberInfo self = await mesh.Self();
        print($"{self.Id} at {self.Address}, {status.Alive} alive, {status.Subscriptions.Count} subscriptions");
        foreach (var member in await mesh.Members())
        {
            SendReceipt receipt = await mesh.SendTo(member.Id, "hello"u8.ToArray(), MessageProfile.Control, "orders", new SendOptions(Deadline: TimeSpan.FromSeconds(20), Lane: MessageLane.Urgent), stop);
            print(receipt switch
            {
                { Outcome: SendOutcome.Delivered } => $"{member.Id} has it",
                { Outcome: SendOutcome.Rejected or SendOutcome.Dropped, Reason: SendFailure.NodeDead or SendFailure.UnknownNode } => "too late",
                (SendOutcome.Unknown, var id, _, _, _) => $"again under {id}",
                _ => $"{receipt.Outcome} {receipt.Reason}",
            });

            var node = grains.GetGrain<INodeGrain>(member.Id.Value);
            if (await node.Info() is { State: MemberState.Alive } && await node.Evidence() is { Phi: < 8 } evidence)
            {
                LinkStatistics? link = await node.Link();
                print($"{evidence.Accusations.Count} {link?.SmoothedRtt} {(await node.History()).Count} {(await node.State()).Select(item => item.Key).FirstOrDefault()}");
            }
        }

        BroadcastReceipt all = await mesh.Broadcast("tick"u8.ToArray(), MessageProfile.Ephemeral, "clock", cancellationToken: stop);
        print($"{all.Members.Count(one => one.Receipt.Outcome == SendOutcome.Sent)} of {all.Members.Count}");
        if (await mesh.SetState("price/tea", "3"u8.ToArray(), TimeSpan.FromMinutes(1)) == StateOutcome.Written)
        {
            await mesh.DeleteState("price/tea");
        }

        var group = grains.GetGrain<IRaftGroupGrain>(7);
        await group.Open();
        await group.Send(self.Id, "vote"u8.ToArray());
        foreach (RaftGroupMessage message in await group.Receive(1, TimeSpan.FromSeconds(20), stop))
        {
            print($"{message.From} {message.Message.Length}");
        }

        await group.Close();
    }

    private static async Task StoreAsync(IDurableChannels channels, Action<string> print, CancellationToken stop)
    {
        ChannelReceipt receipt = await channels.PublishAsync("orders", "tea"u8.ToArray(), new PublishSettings(Key: "customer-12", Deadline: TimeSpan.FromSeconds(20)), stop);
        print($"{receipt.Outcome} {receipt.Reason}");
        if (receipt.Outcome != Outcome.Persisted)
        {
            return;
        }

        try
        {
            await foreach (var item in await channels.ReplayAsync("orders", new ReplaySettings { From = ReplayStart.Beginning, Limit = 1 }, stop))
            {
                print(item.Gap is { } gap ? $"{gap.Wanted} to {gap.First} are gone" : $"{item.Partition}:{item.Offset} {item.Header?.OrderingKey} {Encoding.UTF8.GetString(item.Payload)}");
            }
        }
        catch (ChannelException exception) when (exception.Fault is ChannelFault.UnknownChannel)
        {
            print(exception.Message);
        }

        foreach (var reader in await channels.LagAsync("orders", cancellationToken: stop))
        {
            print($"{reader.Consumer} {reader.Lag}");
        }
    }
}

public interface IBilling : IGrainWithStringKey
{
    Task Place(string text);
}

/// <summary>Reads a durable stream from where it stopped.</summary>
public sealed class BillingGrain : Grain, IBilling, IAsyncObserver<DurableEntry>
{
    private IAsyncStream<DurableEntry> Orders => this.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));

    public override async Task OnActivateAsync(CancellationToken cancellationToken)
    {
        var place = DurableToken.Resume($"billing-{this.GetPrimaryKeyString()}");
        var handles = await Orders.GetAllSubscriptionHandles();
        if (handles.Count == 0)
        {
            await Orders.SubscribeAsync(this, place);
        }

        foreach (var handle in handles)
        {
            await handle.ResumeAsync(this, place);
        }
    }

    public async Task Place(string text)
    {
        try
        {
            await Orders.OnNextAsync(new DurableEntry(Encoding.UTF8.GetBytes(text), Key: "k", MessageId: Guid.NewGuid()));
        }
        catch (DurablePublishException exception) when (!exception.MayHaveBeenStored)
        {
            await Orders.OnNextAsync(new DurableEntry(Encoding.UTF8.GetBytes(text)));
        }
    }

    public Task OnNextAsync(DurableEntry item, StreamSequenceToken? token = null)
        => item is { Dead: null, Partition: >= 0 } && token is DurableToken { Offset: var offset } && offset == item.Offset ? Task.CompletedTask : Task.FromException(new InvalidOperationException(item.Topic));

    public Task OnErrorAsync(Exception ex)
        => ex is DurableGapException { Wanted: var wanted, First: var first } && first > wanted ? Task.CompletedTask : Task.FromException(ex);
}

/// <summary>Takes snapshots of consensus groups.</summary>
public sealed class Snapshots : IRaftSnapshotSink
{
    private readonly MemoryStream _content = new();

    public ValueTask<long> BeginAsync(Chirps.Engine.Membership.MemberId from, RaftSnapshotOffer offer, CancellationToken cancellationToken) => ValueTask.FromResult(_content.Length);

    public ValueTask WriteAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken) => _content.WriteAsync(bytes, cancellationToken);

    public ValueTask<bool> CompleteAsync(Chirps.Engine.Membership.MemberId from, RaftSnapshotOffer offer, CancellationToken cancellationToken) => ValueTask.FromResult(_content.Length == offer.Length);

    public static async Task FollowAsync(IRaftTransport transport, CancellationToken stop)
    {
        using var group = transport.Open(8, new RaftGroupOptions { Snapshots = new Snapshots(), Arrived = static one => Console.WriteLine(one.Id) });
        using var peers = transport.WatchPeers();
        while (await peers.NextAsync(stop) is { IsUp: true } hint)
        {
            var answer = await group.RequestAsync(hint.Peer, "who leads?"u8.ToArray(), TimeSpan.FromSeconds(1), cancellationToken: stop);
            if (answer is { Outcome: RaftOutcome.Answered, Message.Length: > 0 })
            {
                await group.SendSnapshotAsync(hint.Peer, new RaftSnapshotOffer(Guid.NewGuid(), 3, default), new MemoryStream([1, 2, 3]), cancellationToken: stop);
            }

            while (group.TryReceive(out var delivery) && delivery.WantsAnswer)
            {
                group.Answer(delivery, "me"u8);
            }
        }
    }
}

/// <summary>Speaks to a server of Iggy without a mesh.</summary>
public static class Warehouse
{
    public static async Task<int> CountAsync(string url, CancellationToken stop)
    {
        await using var client = new IggyClient(IggyClientOptions.FromUrl(url) with { RequestTimeout = TimeSpan.FromSeconds(30) });
        await client.ConnectAsync(stop);
        IggyIdentifier stream = new("shop"), topic = new("orders");
        try
        {
            await client.CreateStreamAsync("shop", stop);
            await client.CreateTopicAsync(stream, "orders", 2, TopicSettings.Default with { SizeBytesMax = 1 << 20 }, stop);
        }
        catch (IggyException exception) when (exception.Failure == IggyFailure.Refused && !exception.MayHaveTakenEffect)
        {
            Console.WriteLine($"{exception.Name} {exception.Code}");
        }

        var headers = new UserHeadersBuilder().Add("kind", "tea").Add("number", 3);
        var message = new IggyMessage("tea"u8.ToArray()) { UserHeaders = headers.ToArray() };
        SendPlace? place = await client.SendAsync(stream, topic, Partitioning.ByKey("customer-12"), message, stop);
        Console.WriteLine(place?.Offset);

        var consumer = IggyConsumer.Of(new IggyIdentifier("warehouse"));
        using PolledMessages polled = await client.PollAsync(consumer, stream, topic, place?.Partition ?? 0, PollingStrategy.First, 10, cancellationToken: stop);
        ulong last = 0;
        foreach (var view in polled)
        {
            last = UserHeaders.TryFind(view.UserHeaders, "kind"u8, out var kind) && kind.Text == "tea" ? view.Offset : last;
        }

        await client.StoreOffsetAsync(consumer, stream, topic, polled.Partition, last, stop);
        return polled.Count;
    }
}

/// <summary>Users have such classes in their tests.</summary>
public sealed class FakeChannels : IDurableChannels
{
    public DurableStatus Status => throw new NotSupportedException();
    public ValueTask<ChannelReceipt> PublishAsync(string channel, ReadOnlyMemory<byte> payload, PublishSettings settings = default, CancellationToken cancellationToken = default) => ValueTask.FromResult(new ChannelReceipt(Outcome.Queued, Guid.NewGuid()));
    public Task<IReadOnlyList<ChannelReport>> ListAsync(CancellationToken cancellationToken = default) => Task.FromResult<IReadOnlyList<ChannelReport>>([]);
    public Task<ChannelReport?> FindAsync(string channel, CancellationToken cancellationToken = default) => Task.FromResult<ChannelReport?>(null);
    public Task<IAsyncEnumerable<ReplayItem>> ReplayAsync(string channel, ReplaySettings settings, CancellationToken cancellationToken = default) => throw new NotSupportedException();
    public Task<IReadOnlyList<ConsumerLag>> LagAsync(string channel, IReadOnlyList<string>? consumers = null, CancellationToken cancellationToken = default) => Task.FromResult<IReadOnlyList<ConsumerLag>>([]);
    public OutboxFeed WatchOutbox() => throw new NotSupportedException();
}

public sealed class FakeMeshGrain : IMeshGrain
{
    public Task<MemberInfo> Self() => Task.FromResult(new MemberInfo(new NodeId("a"), MemberState.Alive, 1, 0, "127.0.0.1:42000", default));
    public async Task<IReadOnlyList<MemberInfo>> Members() => [await Self()];
    public Task<MeshStatus> Status() => throw new NotSupportedException();
    public Task<SendReceipt> SendTo(NodeId target, ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default) => Task.FromResult(new SendReceipt(SendOutcome.Delivered, Guid.NewGuid()));
    public Task<BroadcastReceipt> Broadcast(ReadOnlyMemory<byte> payload, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default) => Task.FromResult(new BroadcastReceipt([]));
    public Task<StateOutcome> SetState(string key, ReadOnlyMemory<byte> value, TimeSpan? timeToLive = null) => Task.FromResult(StateOutcome.Unchanged);
    public Task<StateOutcome> DeleteState(string key) => Task.FromResult(StateOutcome.Unchanged);
    public Task Join(IReadOnlyList<string> seeds, CancellationToken cancellationToken = default) => Task.CompletedTask;
    public Task Leave(CancellationToken cancellationToken = default) => Task.CompletedTask;
}
