// A program as users wrote it against 0.5.0. This file is never edited: when it no longer compiles, the library is wrong.
using System.Threading.Channels;
using Chirps;
using Chirps.Clustering;
using Chirps.Consensus;
using Chirps.DistributedLock;
using Chirps.FusionCache;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.SignalR;
using Chirps.Testing;
using Harbor;
using Medallion.Threading;
using Microsoft.AspNetCore.SignalR;
using ZiggyCreatures.Caching.Fusion;

if (args is ["store" or "resume", ..])
{
    await Logbook.RunAsync(isStoring: args[0] == "store", args[1..]);
    return;
}

var seen = Channel.CreateUnbounded<string>();
var leaseTime = TimeSpan.FromSeconds(30);
var builder = WebApplication.CreateBuilder(args);
builder.Configuration["Chirps:Mesh:Disk"] = nameof(DiskKind.Lasting);
builder.Configuration["Chirps:Mesh:StrictTypes"] = "true";
builder.Configuration["Chirps:Backends:Iggy:SegmentBytes"] = "1048576";
builder.UseOrleans(silo => silo
    .UseLocalhostClustering(builder.Configuration.GetValue<int>("SiloPort"), builder.Configuration.GetValue<int>("GatewayPort"))
    .AddChirps()
    .UseChirpsOrleansSerializer("ships"));
builder.Services.AddSingleton(seen.Writer).AddChirpsConsensus().AddChirpsDistributedLocks(leaseTime);
builder.Services
    .AddLeader<Pilot>("pilot", leaseTime)
    .AddShards<Pilot>("quays", 1, leaseTime)
    .AddSchedule<Pilot>("tide", "* * * * * *", new ScheduleOptions(), leaseTime);
builder.Services.AddFusionCache().WithChirpsBackplane();
builder.Services.AddSignalR().AddChirps(options => (options.Application, options.ClientBacklogBytes) = ("harbor", 1 << 20));
var app = builder.Build();
app.MapChirpsMetrics();
app.MapHub<Radio>("/radio");
await app.StartAsync();

var duties = new SortedSet<string>(StringComparer.Ordinal);
while (duties.Count < 3)
{
    duties.Add(await seen.Reader.ReadAsync());
}

Console.WriteLine($"duties: {string.Join(", ", duties)}");

await using (var held = await app.Services.GetRequiredService<IDistributedLockProvider>().AcquireLockAsync("crane"))
{
    Console.WriteLine($"locked: {held.HandleLostToken.IsCancellationRequested}");
}

var cache = app.Services.GetRequiredService<IFusionCache>();
await cache.SetAsync("depth", 12);
Console.WriteLine($"cached: {await cache.GetOrDefaultAsync<int>("depth")} {cache.HasBackplane}");
await app.Services.GetRequiredService<IHubContext<Radio>>().Clients.All.SendAsync("storm");

var mesh = app.Services.GetRequiredService<IMesh>();
var heard = new TaskCompletionSource<string>();
using (var subscription = mesh.SubscribeMatching<string>("north.*", async (text, message, _) => heard.TrySetResult($"{message.Topic} {text}")))
using (subscription.AddTopic("south"))
{
    (await mesh.EmitAsync("fog", MessageProfile.Control, "south")).EnsureAccepted();
    Console.WriteLine($"added: {await heard.Task}");
}

(await mesh.PublishAsync("cargo", "tea")).EnsureAccepted();
var channels = app.Services.GetRequiredService<IDurableChannels>();
while (!channels.Status.IsConnected || await channels.FindAsync("cargo") is not { OldestStoredAt: not null, KeepsExpired: false })
{
    await Task.Delay(100);
}

Console.WriteLine($"removed: {await channels.RemoveReaderAsync("cargo", "absent")}");

using var http = new HttpClient();
Console.WriteLine($"metrics: {(await http.GetAsync($"{app.Urls.First()}/chirps/metrics")).StatusCode}");
await app.StopAsync();

namespace Harbor
{
    public sealed class Radio : Hub;

    public sealed class Pilot(ChannelWriter<string> seen) : IMeshLeader, IMeshShard, IMeshJob
    {
        public Task RunAsync(Lease lease, CancellationToken cancellationToken) => HoldAsync($"leader {lease.Name}", cancellationToken);

        public Task RunAsync(int shard, Lease lease, CancellationToken cancellationToken) => HoldAsync($"shard {shard}", cancellationToken);

        public async Task RunAsync(ScheduledRun run, CancellationToken cancellationToken) => await seen.WriteAsync($"job {run.Attempt}", cancellationToken);

        private async Task HoldAsync(string duty, CancellationToken cancellationToken)
        {
            await seen.WriteAsync(duty, cancellationToken);
            await Task.Delay(Timeout.Infinite, cancellationToken);
        }
    }

    /// <summary>Only compiled.</summary>
    public static class Others
    {
        public static IClientBuilder Connect(IClientBuilder client) => client.UseChirpsClustering("gateway:30000").AddChirpsStreams("events");

        public static IWebHostBuilder Test(IWebHostBuilder builder) => builder.UseChirpsTestNode(options => options.Mesh.Disk = DiskKind.Temporary);

        public static bool MayBeStored(SendReceipt receipt) => receipt.Reason == SendFailure.ServerFailed;
    }
}
