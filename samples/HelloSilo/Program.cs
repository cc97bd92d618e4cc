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
var port = builder.Configuration.GetValue("SiloPort", 11111);
builder.UseOrleans(silo => silo.UseLocalhostClustering(port, gatewayPort: 0).AddChirps());
using var host = builder.Build();
await host.StartAsync();

var client = host.Services.GetRequiredService<IClusterClient>();
var streams = client.GetStreamProvider(ChirpsStreams.Provider);
await streams.GetStream<MembershipEvent>(ChirpsStreams.Membership).SubscribeAsync(
    (change, _) => Console.Out.WriteLineAsync($"{change.Member.Id} is {change.Member.State}"));
await streams.GetStream<MeshMessage>(ChirpsStreams.Messages("greetings")).SubscribeAsync(
    (message, _) => Console.Out.WriteLineAsync($"{message.From} says {Encoding.UTF8.GetString(message.Payload.Span)}"));

await host.Services.GetRequiredService<IMesh>().Joined;
var mesh = client.GetGrain<IMeshGrain>(IMeshGrain.LocalKey);
var self = await mesh.Self();
Console.WriteLine($"{self.Id} listens on {self.Address}");
foreach (var member in (await mesh.Members()).Where(member => member.Id != self.Id))
{
    var receipt = await mesh.SendTo(member.Id, "hello"u8.ToArray(), MessageProfile.Control, "greetings");
    Console.WriteLine($"hello to {member.Id}: {receipt.Outcome}");
}

await host.WaitForShutdownAsync();
