using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Durable;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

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
        var host = await hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerFactory>(log), UseServer(server));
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

    [Theory]
    [InlineData(false, 0, 1)]
    [InlineData(true, 2, 1)]
    [InlineData(true, 0, 0)]
    public async Task A_node_that_has_never_had_a_message_reports_those_that_were_meant_for_it(bool isBroadcast, int ageInDays, int gaps)
    {
        using var log = new WarningLog();
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow.AddDays(-ageInDays));
        await using var server = await ServerKit.StartAsync(static options => options with { SegmentBytes = 1024 }, clock);
        await using var hosts = new MeshHosts();
        var host = await hosts.StartHostAsync("a", services => services.AddSingleton<ILoggerFactory>(log), UseServer(server));
        var (mesh, channels) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IDurableChannels>());
        var sender = (await hosts.StartHostAsync("b", configure: UseServer(server))).Services.GetRequiredService<IMesh>();
        await sender.Joined;
        await sender.SendToAsync(mesh.Self.Id, 0, MessageProfile.Durable, "news");
        for (var number = 0; number < 30; number++)
        {
            await (isBroadcast ? (Task)sender.BroadcastAsync(number, MessageProfile.Durable, "news").AsTask() : sender.SendToAsync(mesh.Self.Id, number, MessageProfile.Durable, "news").AsTask());
        }

        await server.Connect().DeleteSegmentsAsync(channels.Status.Stream, isBroadcast ? DurableChannels.Broadcast : DurableChannels.Inbox(MemberId.Parse("a")), 0, 2);
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        await mesh.SubscribeAsync<int>("news").FirstAsync(static message => message.Value == 29, timeout.Token);

        await MeshFixture.Eventually("the gap is logged", () => log.Count(LogEvent.PartitionGap) == gaps);
    }

    private static Action<MeshOptions> UseServer(ServerKit server) => options =>
    {
        options.Backends.Iggy.Url = $"iggy://iggy:{ServerKit.Password}@{server.Server.LocalEndPoint}";
        options.Backends.Iggy.Partitions = 1;
        options.Backends.Iggy.Retention = TimeSpan.FromDays(1);
    };
}
