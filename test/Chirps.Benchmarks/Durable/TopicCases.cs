using System.Diagnostics;
using System.Net;
using Chirps.Iggy.Client;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Benchmarks.Durable;

/// <summary>An embedded server with many topics.</summary>
internal sealed class TopicCases(string directory, int topics)
{
    private const string Password = "secret";

    private readonly EmbeddedIggyOptions _options = new() { Endpoint = new IPEndPoint(IPAddress.Loopback, 0), DataDirectory = Path.Combine(directory, "topics"), Password = Password };

    /// <summary>Creates the topics one after the other, sends a message to each, and restarts the server.</summary>
    /// <returns>The duration of each step, and the memory that the restarted server holds for the topics.</returns>
    public async Task<(TimeSpan Creating, TimeSpan Sending, TimeSpan Stopping, TimeSpan Starting, long Bytes)> RunAsync()
    {
        var memory = GC.GetTotalMemory(forceFullCollection: true);
        var watch = Stopwatch.StartNew();
        TimeSpan creating;
        TimeSpan sending;
        await using (var server = await StartAsync())
        {
            await using var client = new IggyClient(new IggyClientOptions { Port = server.LocalEndPoint.Port, Password = Password, Dialect = IggyDialect.Classic });
            await client.CreateStreamAsync("s");
            creating = await MeasureAsync(watch, async () =>
            {
                for (var number = 0; number < topics; number++)
                {
                    await client.CreateTopicAsync("s", $"topic-{number}", 1);
                }
            });
            sending = await MeasureAsync(watch, async () =>
            {
                for (var number = 0; number < topics; number++)
                {
                    await client.SendAsync("s", $"topic-{number}", Partitioning.To(0), new IggyMessage("hello"u8.ToArray()));
                }
            });
            await client.DisposeAsync();
            watch.Restart();
        }

        var stopping = watch.Elapsed;
        watch.Restart();
        await using var again = await StartAsync();
        var starting = watch.Elapsed;
        return (creating, sending, stopping, starting, GC.GetTotalMemory(forceFullCollection: true) - memory);
    }

    private static async Task<TimeSpan> MeasureAsync(Stopwatch watch, Func<Task> work)
    {
        watch.Restart();
        await work();
        return watch.Elapsed;
    }

    private Task<EmbeddedIggyServer> StartAsync() => EmbeddedIggyServer.StartAsync(_options, TimeProvider.System, NullLoggerFactory.Instance);
}
