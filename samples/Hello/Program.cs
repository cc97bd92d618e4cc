using Chirps;
using Chirps.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

var builder = Host.CreateApplicationBuilder(args);
builder.Services.AddChirps(builder.Configuration).AddSubscriber<string, Printer>("greetings");
using var host = builder.Build();
await host.StartAsync();

var mesh = host.Services.GetRequiredService<IMesh>();
await mesh.Joined.WaitAsync(host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
await mesh.BroadcastAsync("hello", MessageProfile.Control, "greetings");
await host.WaitForShutdownAsync();

sealed class Printer : IMeshHandler<string>
{
    public async ValueTask HandleAsync(string value, MeshMessage<string> message, CancellationToken cancellationToken)
        => await Console.Out.WriteLineAsync($"{message.From} says {value}", cancellationToken);
}
