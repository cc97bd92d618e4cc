// A program as users wrote it against 0.3.0. This file is never edited: when it no longer compiles, the library is wrong.
using System.Net;
using System.Text;
using Bank;
using Chirps;
using Chirps.Clustering;
using Chirps.Grains;
using Chirps.Hosting;

var builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo => silo
    .ConfigureEndpoints(IPAddress.Loopback, builder.Configuration.GetValue<int>("SiloPort"), builder.Configuration.GetValue<int>("GatewayPort"))
    .AddChirps()
    .UseChirpsClustering(consensus => consensus.LeaseTime = TimeSpan.FromSeconds(10))
    .UseChirpsNetworking(networking => networking.CloseSiloPort = true)
    .AddChirpsClusters(clusters =>
    {
        clusters.Name = "eu";
        clusters.Open<IAccount>("us");
    }));
builder.Services.AddAuthentication().AddMesh();
builder.Services.AddAuthorization();
builder.WebHost.ListenOnMesh("api");
var app = builder.Build();
app.MapGet("/caller", (HttpContext context) => context.User.Identity!.Name).RequireAuthorization();
await app.StartAsync();

var mesh = app.Services.GetRequiredService<IMesh>();
var clusters = app.Services.GetRequiredService<IClusters>();
Console.WriteLine($"grain: {await clusters[clusters.Self].GetGrain<IAccount>("ann").Deposit(5)} in {clusters.Self}");
await LeaseAsync(app.Services.GetRequiredService<ILeases>());
await AgreeAsync(app.Services.GetRequiredService<IAgreedValues>());
await AskAsync(mesh, app.Services.GetRequiredService<IOwners>());
await ConsumeAsync(mesh);
await StreamAsync(mesh);
await app.StopAsync();

static async Task LeaseAsync(ILeases leases)
{
    long first;
    await using (Lease lease = await leases.AcquireAsync("nightly"))
    {
        first = lease.Fence;
        var (name, (node, fence), waiting) = (await leases.ListAsync()).Single(one => one.Name == lease.Name);
        Console.WriteLine($"lease: {name} {node} {fence == first} {waiting.Count} {lease.IsHeld} {lease.Lost.IsCancellationRequested}");
    }

    await leases.LeadAsync("nightly", (lease, lost) => Console.Out.WriteLineAsync($"leader: {lease.Fence > first}"), CancellationToken.None);
    await using Lease? other = await leases.TryAcquireAsync("other", patience: TimeSpan.FromMinutes(1));
    Console.WriteLine($"revoked: {await leases.RevokeAsync(other!.Name)}");
}

static async Task AgreeAsync(IAgreedValues values)
{
    AgreedValue before = await values.ReadAsync("limits");
    AgreedWrite written = await values.WriteAsync("limits", "100"u8.ToArray(), expected: before.Version);
    var (isWrittenAgain, _) = await values.WriteAsync("limits", "200"u8.ToArray(), before.Version);
    var (value, version) = await values.ReadAsync("limits");
    Console.WriteLine($"value: {written.IsWritten} {isWrittenAgain} {Encoding.UTF8.GetString(value.Span)} {version == written.Version}");
}

static async Task AskAsync(IMesh mesh, IOwners owners)
{
    using var rates = mesh.Respond<string, int>("rates", (currency, _, _) => ValueTask.FromResult(currency.Length));
    Console.WriteLine($"owner: {owners.Current.OwnerOf("EUR")} {await owners.RequestAsync<string, int>("EUR", "EUR", "rates")}");
    await foreach (var (from, rate, problem) in mesh.RequestAllAsync<string, int>("rates", "EUR"))
    {
        Console.WriteLine($"answer: {from} {rate} {problem is null}");
    }
}

static async Task ConsumeAsync(IMesh mesh)
{
    var booked = new TaskCompletionSource<MeshMessage<Payment>>(TaskCreationOptions.RunContinuationsAsynchronously);
    var options = new ConsumeOptions { Concurrency = 4, Timeout = TimeSpan.FromMinutes(1), Retry = new RetryOptions { FirstPause = TimeSpan.FromMilliseconds(10), AttemptsMax = 5 } };
    await mesh.PublishAsync("payments", new Payment("ann", 5), new SendOptions(OrderingKey: "ann"));
    using var booking = mesh.Consume<Payment>("payments", "booking", (payment, message, stop) =>
    {
        _ = message.Attempt > 1 ? booked.TrySetResult(message) : throw new IOException("the database is away");
        return default;
    }, options);
    var message = await booked.Task;
    Console.WriteLine($"consumed: {message.Value.Amount} {message.Key} {message.Attempt} {message.Offset}");
    await foreach (var stored in mesh.ReplayAsync<Payment>("payments", new ReplayOptions { Limit = 1 }))
    {
        Console.WriteLine($"replayed: {stored.Value.Account} {stored.StoredAt is not null}");
    }
}

static async Task StreamAsync(IMesh mesh)
{
    using IDisposable accepting = mesh.AcceptStreams("echo", (stream, lost) => stream.CopyToAsync(stream, lost));
    await using MeshStream stream = await mesh.OpenStreamAsync(mesh.Self.Id, "echo");
    await stream.WriteAsync("tea"u8.ToArray());
    stream.CompleteWrites();
    Console.WriteLine($"stream: {stream.Peer} {stream.Service} {await new StreamReader(stream).ReadToEndAsync()}");
    try
    {
        await mesh.OpenStreamAsync(mesh.Self.Id, "nothing");
    }
    catch (MeshStreamException exception)
    {
        Console.WriteLine($"refused: {exception.Failure}");
    }

    using var http = new HttpClient(mesh.CreateHandler("api"));
    Console.WriteLine($"http: {await http.GetStringAsync($"http://{mesh.Self.Id}/caller")}");
}

namespace Bank
{
    public sealed record Payment(string Account, int Amount);

    public interface IAccount : IGrainWithStringKey
    {
        Task<int> Deposit(int amount);
    }

    public sealed class Account : Grain, IAccount
    {
        private int _balance;

        public Task<int> Deposit(int amount) => Task.FromResult(ClusterCaller.Current is { Cluster: "us" } ? _balance : _balance += amount);
    }
}
