using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using Chirps.Iggy.Backend;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Chirps.Tests.StreamProvider;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Streams;

namespace Chirps.Tests.Cluster;

/// <summary>Messages that end the process of their handler, where no group counts that.</summary>
[Trait("Group", "waits")]
public sealed class CrashingMessageTests
{
    private const int Fatal = 1;

    /// <summary>Each start gets the disk as it was while the previous handler ran.</summary>
    [Theory]
    [InlineData(HostKind.Plain)]
    [InlineData(HostKind.Silo)]
    [Expects("Orleans", LogEvent.HandlerFailed, LogEvent.DurableMessageGivenUp, LogEvent.StreamDeadLetter)]
    public async Task After_four_crashes_a_message_of_the_backlog_becomes_a_dead_letter_and_the_marks_are_removed(HostKind kind)
    {
        await using var disks = new MeshHosts();
        var first = disks.Build("a", HostKind.Plain, configure: options => options.Mesh.DataDirectory = Path.Combine(disks.DataDirectory, "1"));
        await first.StartAsync();
        for (var number = 0; number < 3; number++)
        {
            await first.Services.GetRequiredService<IMesh>().BroadcastAsync(number, MessageProfile.Durable, "orders");
            await first.Services.GetRequiredService<IMesh>().PublishAsync("orders", number, new SendOptions { OrderingKey = "tea" });
        }

        await first.StopAsync();
        await ((IAsyncDisposable)first).DisposeAsync();
        for (var start = 1; start <= 5; start++)
        {
            var (disk, next) = (Path.Combine(disks.DataDirectory, $"{start}"), Path.Combine(disks.DataDirectory, $"{start + 1}"));
            await using var hosts = new MeshHosts();
            var host = hosts.Build("a", kind, configure: options => options.Mesh.DataDirectory = disk);
            await host.StartAsync();
            ConcurrentQueue<int> handled = new();

            await ReadAsync(host.Services, async number =>
            {
                await (number == Fatal ? CopyAsync(disk, next) : Task.CompletedTask);
                handled.Enqueue(number);
            });

            await MeshFixture.Eventually("the last one is handled", () => handled.Contains(2));
            Assert.Equal((start, start < 5), (start, handled.Contains(Fatal)));
            await (start == 5 ? AssertGivenUpAsync(host.Services) : Task.CompletedTask);
            await host.StopAsync();
        }

        async Task AssertGivenUpAsync(IServiceProvider services)
        {
            Assert.Equal(Fatal, await services.GetRequiredService<IMesh>().ReplayAsync<int>("orders.dead").Select(static letter => letter.Value).SingleAsync());
            var (store, channel) = (services.GetRequiredService<IggyBackendFactory>().Reading.Source.Store!, kind == HostKind.Silo ? "orders" : DurableChannels.Broadcast);
            await MeshFixture.Eventually("nothing is left", async ()
                => !(await store.ListReadersAsync(channel, default)).Any(static reader => reader.Name.StartsWith("chirps.attempt/", StringComparison.Ordinal)));
        }
    }

    /// <summary>The handler fails as a call to a dying silo does. Each death fails two attempts.</summary>
    [Theory]
    [InlineData(false, 3, new[] { 1, 2 })]
    [InlineData(false, 4, new[] { 2 })]
    [InlineData(true, 3, new[] { 1, 2 })]
    [InlineData(true, 4, new[] { 2 })]
    [Expects("Orleans", LogEvent.ConsumerGaveUp, LogEvent.StreamDeadLetter)]
    public async Task A_message_that_has_ended_four_other_silos_is_given_up(bool isChannel, int deaths, int[] expected)
    {
        await using var cluster = new StreamCluster { Silos = 1 };
        await cluster.InitializeAsync();
        var (inbox, attempts, prices) = (cluster.Ledger.Of("far"), 0, StreamId.Create("prices", "tea"));
        inbox.Handler = async number =>
        {
            attempts++;
            if (number == Fatal && attempts < 2 * deaths)
            {
                await (attempts % 2 == 1 ? AddDeadSiloAsync(cluster.Orleans.Silos[0].ServiceProvider, attempts) : Task.CompletedTask);
                throw new SiloUnavailableException();
            }
        };

        await (isChannel ? cluster.Orleans.Client.GetGrain<IArchivist>("far").Subscribe(DurableToken.Share("billing")) : cluster.Auditor("far").Subscribe(prices));
        await (isChannel ? StoredRewindTests.PublishAsync(cluster, 1, 2) : cluster.PublishAsync(prices, 1, 2));

        await inbox.AssertGetsAsync(expected);
        Assert.Equal(2 - expected.Length, inbox.Errors.Count);
    }

    [Fact]
    [Expects("Orleans", LogEvent.StreamDeadLetter)]
    public async Task The_next_reader_of_a_channel_continues_the_count_of_ended_silos()
    {
        await using var cluster = new StreamCluster { Silos = 1 };
        var (inbox, deaths, allowed, isStuck) = (cluster.Ledger.Of("far"), 0, 3, false);
        inbox.Handler = number => number == Fatal ? FailAsync() : Task.CompletedTask;
        await StartAsync();
        await StoredRewindTests.PublishAsync(cluster, 1, 2);
        await MeshFixture.Eventually("three have ended", () => isStuck);

        await cluster.StopAsync();
        allowed = int.MaxValue;
        await StartAsync();

        await inbox.AssertGetsAsync(2);
        Assert.Equal(4, deaths);

        async Task StartAsync()
        {
            await cluster.InitializeAsync();
            await cluster.Orleans.Client.GetGrain<IArchivist>("far").Subscribe(DurableToken.Resume("billing"));
        }

        async Task FailAsync()
        {
            isStuck = deaths == allowed;
            if (!isStuck)
            {
                await AddDeadSiloAsync(cluster.Orleans.Silos[0].ServiceProvider, ++deaths);
            }

            throw new SiloUnavailableException();
        }
    }

    private static async Task ReadAsync(IServiceProvider services, Func<int, Task> handler)
    {
        var mesh = services.GetRequiredService<IMesh>();
        var stream = services.GetService<IClusterClient>()?.GetStreamProvider(ChirpsStreams.DurableProvider).GetStream<DurableEntry>(ChirpsStreams.Durable("orders"));
        if (stream is null)
        {
            // It survives each message, which must not reset the count of the other subscriber.
            mesh.Subscribe<int>("orders", static (_, _, _) => default);
            mesh.Subscribe<int>("orders", (number, _, _) => new(handler(number)));
            return;
        }

        await stream.SubscribeAsync((entry, _) => handler(DurableObserver.Number(entry)), DurableToken.Resume("billing"));
    }

    /// <summary>.NET does not read the files that the node has locked.</summary>
    private static async Task CopyAsync(string from, string to)
    {
        using var copy = Process.Start("cp", ["-a", from, to]);
        await copy.WaitForExitAsync();
    }

    private static async Task AddDeadSiloAsync(IServiceProvider silo, int generation)
    {
        var table = silo.GetRequiredService<IMembershipTable>();
        var version = (await table.ReadAllAsync(default)).Version.Next();
        var dead = new MembershipEntry { SiloAddress = SiloAddress.New(IPAddress.Loopback, 0, generation), SiloName = "gone", Status = SiloStatus.Dead, IAmAliveTime = DateTime.UtcNow };
        Assert.True(await table.InsertRowAsync(dead, version, default));
        await silo.GetRequiredService<IClusterMembershipService>().Refresh(new MembershipVersion(version.Version));
    }
}
