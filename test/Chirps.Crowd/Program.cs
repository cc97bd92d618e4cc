using Chirps;
using Chirps.Crowd;
using Chirps.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

// Without the defaults, which watch appsettings.json: Linux allows 128 such watchers for each user.
var builder = Host.CreateEmptyApplicationBuilder(null);
builder.Configuration.AddEnvironmentVariables().AddCommandLine(args);
builder.Logging.SetMinimumLevel(LogLevel.Error).AddConfiguration(builder.Configuration.GetSection("Logging")).AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
builder.Services.AddChirps(builder.Configuration);
using var host = builder.Build();
var mesh = host.Services.GetRequiredService<IMesh>();
await host.StartAsync();

using var node = new CrowdNode(mesh, host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping);
await Task.Factory.StartNew(Serve, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
await host.StopAsync();

void Serve()
{
    Console.WriteLine($"PEER {mesh.Self.Address}");
    while (Console.ReadLine() is { } line)
    {
        Console.WriteLine(string.Join(' ', node.AnswerAsync(line).GetAwaiter().GetResult()));
    }
}
