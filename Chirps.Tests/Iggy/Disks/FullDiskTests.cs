using Chirps.Consensus;
using Chirps.Consensus.Voting;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Hosting;
using Chirps.Tests.Iggy.Embedded;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Iggy.Disks;

/// <summary>The way out of a disk that is really full.</summary>
[Trait("Group", "waits")]
[NeedsSmallDisk]
public sealed class FullDiskTests : IDisposable
{
    private const int Mebibyte = 1024 * 1024;

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-full-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Expects(LogEvent.StoreDiskFull, LogEvent.StoreRequestFailed)]
    public async Task Deleting_a_channel_or_shortening_its_retention_frees_the_space_at_once(bool deletes)
    {
        using var disk = SmallDisk.Mount(_directory, megabytes: 8)!;
        await using var kit = await ServerKit.StartAsync(options => options with { MaintenanceInterval = TimeSpan.FromDays(1), DataDirectory = _directory });
        var client = await kit.ConnectWithTopicAsync();
        await client.CreateTopicAsync("s", "other", 1);
        await client.SendAsync("s", "t", Partitioning.To(0), new IggyMessage(new byte[2 * Mebibyte]));
        disk.Fill();

        // Uses up the last block of the catalog, with its smallest change.
        await Assert.ThrowsAsync<IggyException>(async () =>
        {
            for (var number = 0; ; number++)
            {
                await client.UpdateStreamAsync(0u, number % 2 == 0 ? "r" : "s");
            }
        });

        await (deletes ? client.DeleteTopicAsync(0u, "t") : client.UpdateTopicAsync(0u, "t", "t", new TopicSettings { ExpiryMicroseconds = 1 }));

        await client.SendAsync(0u, "other", Partitioning.To(0), new IggyMessage(new byte[Mebibyte]));
        Assert.Equal(1ul, (await client.GetTopicAsync(0u, "other"))!.Topic.Messages);
    }

    [Fact]
    [Expects(LogEvent.StoreDiskFull, LogEvent.StoreRequestFailed, LogEvent.OutboxWriteFailed, LogEvent.ChannelAcceptsNothing, LogEvent.ReplicaFailed, LogEvent.VoterWorkFailed)]
    [Expects(LogEvent.IncompleteLogWriteRemoved)]
    public async Task Groups_and_voters_continue_without_a_restart()
    {
        using var disk = SmallDisk.Mount(_directory, megabytes: 16)!;
        await using var hosts = new MeshHosts();
        var host = await hosts.StartHostAsync("a", static services => services.AddChirpsConsensus(), options => options.Mesh.DataDirectory = _directory);
        var (mesh, values) = (host.Services.GetRequiredService<IMesh>(), host.Services.GetRequiredService<IAgreedValues>());
        var handled = System.Threading.Channels.Channel.CreateUnbounded<int>();
        await using var consumer = mesh.Consume<int>("orders", "billing", (order, _, stopping) => handled.Writer.WriteAsync(order, stopping));
        await mesh.PublishAsync("orders", 1);
        Assert.Equal(1, await handled.Reader.ReadAsync().AsTask().WaitAsync(MeshFixture.WaitTimeout));
        await values.WriteAsync("before", new byte[] { 1 }).WaitAsync(MeshFixture.WaitTimeout);
        var channels = host.Services.GetRequiredService<IggyBackendFactory>().Channels;
        for (var count = 0; count < 8; count++)
        {
            Assert.Equal(Outcome.Persisted, (await channels.PublishAsync("bulk", new byte[Mebibyte / 2])).Outcome);
        }

        disk.Fill();
        using var stopWriting = new CancellationTokenSource();
        var writing = values.WriteAsync("large", new byte[100_000], cancellationToken: stopWriting.Token);
        await MeshFixture.Eventually("the voter has stopped", () => host.Services.GetRequiredService<VoterNode>().Health.Check().Text == LocalReplica.FullDiskFailure);
        await stopWriting.CancelAsync();
        await ((Task)writing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        await channels.DeleteAsync("bulk");

        await MeshFixture.Eventually("the voter works", () => host.Services.GetRequiredService<VoterNode>().Health.Check().IsGood);
        Assert.Equal([1], (await values.ReadAsync("before").WaitAsync(MeshFixture.WaitTimeout)).Value.ToArray());
        await values.WriteAsync("after", new byte[] { 2 }).WaitAsync(MeshFixture.WaitTimeout);
        await mesh.PublishAsync("orders", 2);
        Assert.True(await handled.Reader.ReadAllAsync().ContainsAsync(2).AsTask().WaitAsync(MeshFixture.WaitTimeout));
    }
}
