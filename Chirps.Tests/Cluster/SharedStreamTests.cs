using Chirps.Channels.Groups;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Channels;
using Chirps.Tests.Fakes;
using Chirps.Tests.Iggy;
using Chirps.Tests.Node;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Cluster;

[Trait(TestServer.Trait, "Iggy")]
public sealed class SharedStreamTests
{
    [Fact]
    [Expects("Orleans")]
    [Trait("Group", "waits")]
    public async Task Subscriptions_of_one_group_process_each_message_once_and_resume_after_a_restart()
    {
        await using var cluster = await DurableCluster.StartAsync(partitions: 4);
        var delivered = 0L;
        using var listener = CounterListener.Start(cluster.Silo, "chirps.durable.stream.delivered", (_, messages, _, _) => Interlocked.Add(ref delivered, messages));
        await cluster.PublishAsync(0, 100, number => $"key-{number}");
        var members = await Task.WhenAll(cluster.SubscribeAsync(DurableToken.Share("billing")), cluster.SubscribeAsync(DurableToken.Share("billing")));
        var count = 100;
        await MeshFixture.Eventually("both have messages", async () =>
        {
            await cluster.PublishAsync(count, 20, number => $"key-{number}");
            count += 20;
            return members.All(member => member.Numbers.Length > 0);
        });
        await Expect.Eventually(() => members.Sum(member => member.Numbers.Length) >= count, "all messages are processed");
        Assert.Equal(Enumerable.Range(0, count), members.SelectMany(member => member.Numbers).Order());

        // A message is delivered again if the client stops before the silo has its answer.
        await MeshFixture.Eventually("the silo has all answers", () => Interlocked.Read(ref delivered) >= count);
        await cluster.StopSiloAsync();
        await cluster.StartSiloAsync();
        await cluster.PublishAsync(count, 20, number => $"key-{number}");
        var after = await cluster.SubscribeAsync(DurableToken.Share("billing"));

        await after.Until(20);
        Assert.Equal(Enumerable.Range(count, 20), after.Numbers.Order());
    }

    [Fact]
    public void Both_sides_know_a_group_by_the_same_name() => Assert.Equal(DurableChannels.GroupPrefix + "billing", DurableToken.Share("billing").Reader);

    [Theory]
    [InlineData(OwnedPartition.CrashesMax, false)]
    [InlineData(OwnedPartition.CrashesMax + 1, true)]
    [Trait("Group", "faults")]
    [Expects(LogEvent.StreamDeadLetter, "Orleans.Streams")]
    public async Task A_message_that_keeps_ending_its_process_becomes_a_dead_letter(int crashes, bool isGivenUp)
    {
        await using var cluster = await DurableCluster.StartAsync();
        await cluster.PublishAsync(0, 3);

        // The first attempt is not recorded, because nothing has failed before it.
        for (var crash = 0; crash < crashes; crash++)
        {
            await CrashAtAsync(cluster, offset: 1);
        }

        var heard = await cluster.SubscribeAsync(DurableToken.Share("billing"), inSilo: true);

        await heard.Until(static numbers => numbers.Contains(2));
        Assert.Equal((!isGivenUp, isGivenUp ? 1 : 0), (heard.Numbers.Contains(1), (int)cluster.Metrics.DeadLetters));
    }

    /// <summary>Reads as a silo does, and loses the server for good at a message.</summary>
    private static async Task CrashAtAsync(DurableCluster cluster, ulong offset)
    {
        var server = new SwitchedServer { Stream = cluster.Server.Stream, Present = cluster.Connect() };
        await using var feed = new ChannelFeed(server, DurableCluster.Channel, new ChannelStart { Group = "billing" }, new ChannelFeedOptions(), ready: null, isReportedTo: true);
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        for (var item = await feed.TakeAsync(timeout.Token); item.Offset < offset; item = await feed.TakeAsync(timeout.Token))
        {
            item.Share!.Finish(item);
        }

        server.Present = null;
    }
}
