// A program as users wrote it against 0.4.0. This file is never edited: when it no longer compiles, the library is wrong.
using System.Net;
using System.Threading.Channels;
using Chirps;
using Chirps.Consensus;
using Chirps.Dashboard;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Testing;
using Depot;

var seen = Channel.CreateUnbounded<string>();
var builder = WebApplication.CreateBuilder(args);
builder.Configuration["Chirps:Mesh:Roles:0"] = "depot";
builder.Configuration["Chirps:Mesh:Zone"] = "west";
builder.Configuration["Chirps:Backends:Iggy:StreamRetry:AttemptsMax"] = "8";
builder.UseOrleans(silo => silo
    .UseLocalhostClustering(builder.Configuration.GetValue<int>("SiloPort"), builder.Configuration.GetValue<int>("GatewayPort"))
    .AddChirps());
builder.Services.AddSingleton(seen.Writer).AddChirpsConsensus();
builder.Services
    .AddSubscriber<Parcel, Clerk>("parcels", new SubscribeOptions { OnMissed = node => Console.WriteLine($"missed: {node}") })
    .AddResponder<Parcel, int, Clerk>("postage")
    .AddConsumer<Parcel, Clerk>("shipped", "clerks", new ConsumeOptions { HandoverTimeout = TimeSpan.FromMinutes(1) });
builder.Services.AddHttpClient("api").UseMesh("api");
builder.WebHost.ListenOnMesh("api");
var app = builder.Build();
app.MapGet("/hours", () => "9 to 5");
await app.StartAsync();

var mesh = app.Services.GetRequiredService<IMesh>();
var parcel = new Parcel("tea", 3);
var tenant = new MessageHeaders { ["tenant"] = "42" };

var (_, accepted, failed) = (await mesh.EmitAsync(parcel, MessageProfile.Control, "parcels", new SendOptions { Headers = tenant })).EnsureAccepted();
Console.WriteLine($"emitted: {accepted} {failed.Count} {await seen.Reader.ReadAsync()}");

(await mesh.PublishAsync("shipped", parcel, new SendOptions { Headers = tenant })).EnsureAccepted();
Console.WriteLine($"consumed: {await seen.Reader.ReadAsync()}");

var request = new MeshRequestOptions { IsIdempotent = true, Headers = tenant, Deadline = TimeSpan.FromMinutes(1) };
Console.WriteLine($"postage: {await mesh.RequestAnyAsync<Parcel, int>("postage", parcel, request)}");

using (var matching = mesh.SubscribeMatching<string>("gates.*", (text, message, stop) => seen.Writer.WriteAsync($"{message.Topic} {text}", stop)))
{
    var isAnnounced = await matching.Announced;
    var grain = app.Services.GetRequiredService<IGrainFactory>().GetGrain<IMeshGrain>(IMeshGrain.KeyOf(mesh.Self.Id));
    EmitReceipt receipt = await grain.Emit("open"u8.ToArray(), MessageProfile.Control, "gates.north");
    Console.WriteLine($"matched: {isAnnounced} {receipt.IsAccepted} {await seen.Reader.ReadAsync()}");
}

try
{
    (await mesh.SendToAsync(new NodeId("absent"), parcel, MessageProfile.Control, "parcels")).EnsureAccepted();
}
catch (MeshSendException exception)
{
    Console.WriteLine($"refused: {exception.Receipt.Outcome}");
}

var ready = await mesh.WatchReadyMembersAsync("depot").FirstAsync(members => members.Count > 0);
Console.WriteLine($"ready: {ready[0].Id} {ready[0].Zone} {ready[0].Roles[0]}");
Console.WriteLine($"replicas: {app.Services.GetRequiredService<IOwners>().Current.ReplicasOf("tea", 2).Single()}");
Console.WriteLine($"http: {await app.Services.GetRequiredService<IHttpClientFactory>().CreateClient("api").GetStringAsync($"http://{mesh.Self.Id}/hours")}");

using var stopping = new CancellationTokenSource();
var schedule = app.Services.GetRequiredService<ILeases>().WithLeaseTime(TimeSpan.FromSeconds(30)).ScheduleAsync("count", "* * * * * *", async (run, stop) =>
{
    var (dueAt, lease) = run;
    await seen.Writer.WriteAsync($"{dueAt.Millisecond} {lease.IsHeld}", stop);
}, new ScheduleOptions { TimeZone = TimeZoneInfo.Utc }, stopping.Token);
Console.WriteLine($"scheduled: {await seen.Reader.ReadAsync()}");
stopping.Cancel();
await schedule.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
await app.StopAsync();

namespace Depot
{
    public sealed record Parcel(string Content, int Weight);

    public sealed class Clerk(ChannelWriter<string> seen) : IMeshHandler<Parcel>, IMeshResponder<Parcel, int>
    {
        public ValueTask HandleAsync(Parcel value, MeshMessage<Parcel> message, CancellationToken cancellationToken)
            => seen.WriteAsync($"{value.Content} for {message.Headers["tenant"]}", cancellationToken);

        public ValueTask<int> RespondAsync(Parcel request, MeshMessage<Parcel> message, CancellationToken cancellationToken)
            => ValueTask.FromResult(request.Weight * int.Parse(message.Headers["tenant"]));
    }

    /// <summary>Only compiled.</summary>
    public static class Others
    {
        public static ISiloBuilder Show(ISiloBuilder silo) => silo.AddChirpsDashboard(path: "/orleans");

        public static IClientBuilder Connect(IClientBuilder client) => client.AddChirpsStreams();

        public static bool IsKnown(Exception exception) => exception is WriteOutcomeUnknownException { Key: "stock" } or ConsensusLimitException or NodeNotFoundException;

        public static async Task<HttpStatusCode> TestAsync()
        {
            await using var mesh = await TestMesh.StartWebAsync(2, (builder, node) => { }, (app, node) => app.MapGet("/", () => node));
            return (await mesh.CreateClient(1).GetAsync("/")).StatusCode;
        }
    }
}
