using System.Text;
using Chirps;
using Chirps.Grains;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Streams;

var builder = Host.CreateApplicationBuilder(args);
builder.Logging.SetMinimumLevel(LogLevel.Warning);
var gateway = builder.Configuration.GetValue("GatewayPort", 30000);
builder.UseOrleansClient(client => client.UseLocalhostClustering(gateway).AddChirpsStreams().AddChirpsStreams("events"));
using var host = builder.Build();
await host.StartAsync();
var client = host.Services.GetRequiredService<IClusterClient>();

// The events of the mesh are Orleans streams.
var streams = client.GetStreamProvider(ChirpsStreams.Provider);
var changes = await streams.GetStream<MembershipEvent>(ChirpsStreams.Membership).SubscribeAsync(
    (change, _) => Print($"{change.Member.Id} is {change.Member.State}"));
var greetings = await streams.GetStream<MeshMessage>(ChirpsStreams.Messages("greetings")).SubscribeAsync(
    (message, _) => Print($"{message.From} says {Text(message.Payload)} to {message.To}"));

// IMeshGrain acts as one node, and INodeGrain describes one member.
var (a, b) = (new NodeId("a"), new NodeId("b"));
var nodeB = client.GetGrain<IMeshGrain>(IMeshGrain.KeyOf(b));
await nodeB.SetState("role", "billing"u8.ToArray());
var receipt = await nodeB.SendTo(a, "hello"u8.ToArray(), MessageProfile.Control, "greetings");
await Print($"hello from b to a: {receipt.Outcome}");
foreach (var member in await nodeB.Members())
{
    var link = await client.GetGrain<INodeGrain>(member.Id.Value).Link();
    await Print($"{member.Id} at {member.Address}: round trip {link?.SmoothedRtt.TotalMilliseconds:F1} ms");
}

// Ordinary Orleans streams. The call that publishes returns when the event is stored.
var events = client.GetStreamProvider("events");
var receipts = await events.GetStream<string>("receipts", "ann").SubscribeAsync((text, _) => Print(text));
await events.GetStream<decimal>("deposits", "ann").OnNextAsync(12m);

// Channels as bytes, which programs without Orleans can share.
var durable = client.GetStreamProvider(ChirpsStreams.DurableProvider);
var orders = durable.GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
var invoices = await durable.GetStream<DurableEntry>(ChirpsStreams.Durable("invoices")).SubscribeAsync(
    (invoice, _) => Print(Text(invoice.Payload)), DurableToken.Resume("shop-client"));
var stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
var (number, id) = (1, Guid.NewGuid());
while (!stopping.IsCancellationRequested)
{
    try
    {
        await orders.OnNextAsync(new DurableEntry(Encoding.UTF8.GetBytes($"order {number}"), MessageId: id));
        (number, id) = (number + 1, Guid.NewGuid());
    }
    catch (DurablePublishException exception)
    {
        await Print(exception.Message); // repeated with the same id, the order is stored once
    }

    await Task.Delay(2000, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}

await Task.WhenAll(changes.UnsubscribeAsync(), greetings.UnsubscribeAsync(), receipts.UnsubscribeAsync(), invoices.UnsubscribeAsync());
await host.StopAsync();

static Task Print(string line) => Console.Out.WriteLineAsync(line);
static string Text(ReadOnlyMemory<byte> payload) => Encoding.UTF8.GetString(payload.Span);
