using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using Chirps.Benchmarks.Loopback;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Embedded;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Benchmarks.Durable;

/// <summary>A node that publishes with many keys: directly to its server, and from its outbox after the server was down.</summary>
internal sealed class OutboxCases(string directory, int messages)
{
    private const string Password = "secret";
    private const int Keys = 100;
    private const string Channel = "orders";

    /// <summary>Returns the messages per second, stored directly and from the outbox.</summary>
    public async Task<(double Publishing, double Emptying)> RunAsync()
    {
        var path = Path.Combine(directory, "outbox");
        var server = await StartAsync(path, port: 0);
        var options = BenchSilo.Options(Path.Combine(path, "node"), "publisher");
        options.Backends.Iggy.Url = $"iggy://iggy:{Password}@{server.LocalEndPoint}";
        await using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var backends = new IggyBackendFactory(NullLoggerFactory.Instance, TimeProvider.System);
        await using var node = await MeshNode.StartAsync(options, services.GetRequiredService<IMeterFactory>(), NullLoggerFactory.Instance, TimeProvider.System, CancellationToken.None, backends);
        while (!backends.Channels.Status.IsConnected)
        {
            await Task.Delay(1);
        }

        // Each case runs twice, and the second run counts: the JIT compiler is done by then.
        await PublishAsync(backends.Channels, Outcome.Persisted);
        var watch = Stopwatch.StartNew();
        await PublishAsync(backends.Channels, Outcome.Persisted);
        var publishing = messages / watch.Elapsed.TotalSeconds;

        var endPoint = server.LocalEndPoint;
        for (var outage = 0; outage < 2; outage++)
        {
            await server.DisposeAsync();
            await PublishAsync(backends.Channels, Outcome.Queued);
            server = await StartAsync(path, endPoint.Port);
            do
            {
                watch.Restart(); // counts from when the outbox was last seen full
                await Task.Delay(1);
            }
            while (backends.Channels.Status.Outbox.Messages == messages);

            while (backends.Channels.Status.Outbox.Messages > 0)
            {
                await Task.Delay(1);
            }

            watch.Stop();
        }

        await server.DisposeAsync();
        return (publishing, messages / watch.Elapsed.TotalSeconds);
    }

    private static Task<EmbeddedIggyServer> StartAsync(string path, int port) => EmbeddedIggyServer.StartAsync(
        new EmbeddedIggyOptions { Endpoint = new IPEndPoint(IPAddress.Loopback, port), DataDirectory = Path.Combine(path, "server"), Password = Password },
        TimeProvider.System,
        NullLoggerFactory.Instance);

    private Task PublishAsync(IDurableChannels channels, Outcome expected) => Task.WhenAll(Enumerable.Range(0, Keys).Select(key => Task.Run(async () =>
    {
        for (var number = 0; number < messages / Keys; number++)
        {
            var receipt = await channels.PublishAsync(Channel, new byte[1024], new PublishSettings($"{key}"));
            if (receipt.Outcome != expected)
            {
                throw new InvalidOperationException($"A message was {receipt.Outcome}, not {expected}: {receipt.Reason}");
            }
        }
    })));
}
