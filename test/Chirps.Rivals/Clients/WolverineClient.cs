using System.Collections.Concurrent;
using Chirps.Rivals.Workers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Wolverine;
using Wolverine.Postgresql;
using Wolverine.Postgresql.Transport;
using Wolverine.Runtime;

namespace Chirps.Rivals.Clients;

/// <summary>Wolverine's transport for PostgreSQL, with the settings that its manual names for speed: notifications, and <see cref="Tune"/>.</summary>
internal sealed class WolverineClient(WorkerSettings settings) : IDurableClient
{
    private static readonly string[] _queues = ["live", "backlog"];

    private IWolverineRuntime _runtime = null!;

    internal static ConcurrentDictionary<string, Action<byte[]>> Handlers { get; } = new();

    public static PostgresqlListenerConfiguration Tune(PostgresqlListenerConfiguration listener) => listener.PollingInterval(TimeSpan.FromMilliseconds(50)).MaximumMessagesToReceive(500);

    public async Task StartAsync()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.UseWolverine(options =>
        {
            options.UseRuntimeCompilation();
            options.Discovery.DisableConventionalDiscovery().IncludeType(typeof(QueuedBytesHandler));
            options.UsePostgresqlPersistenceAndTransport(settings.Database, "wolverine", "queues").EnableQueueNotifications().AutoProvision();
            foreach (var queue in _queues)
            {
                options.PublishMessage<QueuedBytes>().ToPostgresqlQueue(queue);
                if (settings.Index == 1)
                {
                    Tune(options.ListenToPostgresqlQueue(queue));
                }
            }
        });
        var host = builder.Build();
        await host.StartAsync();
        _runtime = host.Services.GetRequiredService<IWolverineRuntime>();
    }

    /// <summary>A queue keeps its messages only while nothing listens.</summary>
    public async Task<int> CreateAsync(string channel)
    {
        await (_runtime.Endpoints.FindListeningAgent(UriOf(channel))?.StopAndDrainAsync() ?? default);
        return 0;
    }

    public ValueTask PublishAsync(string channel, byte[] payload) => new MessageBus(_runtime).EndpointFor(UriOf(channel)).SendAsync(new QueuedBytes(channel, payload));

    public async Task<Func<Task>> ConsumeAsync(string channel, string group, Action<byte[]> handler)
    {
        Handlers[channel] = handler;
        await _runtime.Endpoints.FindListeningAgent(UriOf(channel))!.StartAsync();
        return () => CreateAsync(channel);
    }

    private static Uri UriOf(string queue) => new($"postgresql://{queue}");
}

public sealed record QueuedBytes(string Queue, byte[] Payload);

public static class QueuedBytesHandler
{
    public static void Handle(QueuedBytes message) => WolverineClient.Handlers[message.Queue](message.Payload);
}
