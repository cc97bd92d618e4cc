using Chirps.Engine.Membership;
using Chirps.Grains.DurableStream;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Iggy.Client;
using Microsoft.Extensions.Time.Testing;
using Orleans.Configuration;

namespace Chirps.Tests.Cluster;

public sealed class DurableWriterTests
{
    /// <summary>Otherwise the grain's caller would get an unspecific timeout, and the grain would be blocked meanwhile.</summary>
    [Fact]
    public async Task A_publish_without_a_server_fails_before_the_timeout_of_a_grain_call()
    {
        var clock = new FakeTimeProvider();
        await using var server = new ScriptedServer();
        var (client, peer) = await server.ConnectAsync(server.Options with { Time = clock });
        await using var _ = client;
        var writer = new DurableWriter(new DurableStreamOptions { Server = new Channel(client), Node = static () => MemberId.Parse("a") });

        var writing = writer.WriteAsync("c", [new DurableEntry("order"u8.ToArray())]);
        await peer.ReceiveAsync(IggyCommand.SendMessages);
        clock.Advance(new SiloMessagingOptions().ResponseTimeout / 2);

        var failure = await Assert.ThrowsAsync<DurablePublishException>(() => writing.WaitAsync(TimeSpan.FromSeconds(20)));
        Assert.True(failure.MayHaveBeenStored);
    }

    [Fact]
    public async Task A_publish_that_waits_for_the_host_in_vain_names_the_cause()
    {
        var writer = new DurableWriter(new DurableStreamOptions { Server = new Channel(null), Node = static () => MemberId.Parse("a") });

        var failure = await Assert.ThrowsAsync<DurablePublishException>(() => writer.WriteAsync("c", [new DurableEntry("order"u8.ToArray())]));

        Assert.EndsWith("The durable server did not answer in time.", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>Without a client, the wait for a server ends as it does after its timeout.</summary>
    private sealed class Channel(IggyClient? client) : IChannelServer
    {
        public IggyClient? Client => client;

        public string Stream => "s";

        public ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken) => client is null ? throw new TaskCanceledException() : ValueTask.FromResult(1);

        public void Forget(string channel)
        {
            // The partitions are not cached.
        }
    }
}
