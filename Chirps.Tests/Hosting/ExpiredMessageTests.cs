using System.Collections.Concurrent;
using Chirps.Iggy.Durable;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Hosting;

public sealed class ExpiredMessageTests
{
    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 0)]
    public async Task A_group_that_has_never_had_a_message_reports_those_that_expired_after_its_first_start(bool hasRunBefore, int gaps)
    {
        using var log = new WarningLog();
        await using var server = await ServerKit.StartAsync(static options => options with { SegmentBytes = 1024 });
        await using var hosts = new MeshHosts();
        var host = await hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerFactory>(log), options =>
        {
            options.Backends.Iggy.Url = $"iggy://iggy:{ServerKit.Password}@{server.Server.LocalEndPoint}";
            options.Backends.Iggy.Partitions = 1;
        });
        var (mesh, channels, handled) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>(), new ConcurrentQueue<int>());
        await channels.SetPartitionsAsync("jobs", 1);
        if (hasRunBefore)
        {
            await using var idle = mesh.Consume<int>("jobs", "workers", HandleAsync);
            await MeshFixture.Eventually("the group exists", async () => await channels.LagAsync("jobs") is [_]);
        }

        for (var job = 0; job < 30; job++)
        {
            await mesh.PublishAsync("jobs", job);
        }

        await server.Connect().DeleteSegmentsAsync(channels.Status.Stream, "jobs", 0, 2);
        await using var consumer = mesh.Consume<int>("jobs", "workers", HandleAsync);

        await MeshFixture.Eventually("the rest is handled", () => handled.Contains(29));
        Assert.DoesNotContain(0, handled);
        Assert.Equal(gaps, log.Count(LogEvent.PartitionGap));

        ValueTask HandleAsync(int job, MeshMessage<int> message, CancellationToken stop)
        {
            handled.Enqueue(job);
            return default;
        }
    }
}
