using Chirps.Iggy.Embedded;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Quic;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>The connection of a node to the store that it hosts.</summary>
public sealed class InProcessTests
{
    private const int BufferedBytes = InProcessStream.ChunksMax * InProcessStream.ChunkBytesMax;

    [Fact]
    public async Task Messages_that_are_larger_than_the_buffer_arrive_unchanged()
    {
        await using var kit = await ServerKit.StartAsync();
        await kit.ConnectWithTopicAsync();
        var client = kit.Connect(IggyDialect.Vsr, options => options with { Host = "unused.invalid", IsEmbedded = true, ConnectInProcess = () => kit.Server.ConnectInProcess("a") });
        var payload = new byte[(3 * BufferedBytes) + 1];
        new Random(1).NextBytes(payload);

        await client.SendAsync("s", "t", Partitioning.To(0), new[] { new IggyMessage(payload) });

        using var polled = await client.PollAsync(IggyConsumer.Of("reader"), "s", "t", 0, PollingStrategy.First, 1);
        Assert.True(polled.TryGetFirst(out var first) && first.Payload.SequenceEqual(payload));
    }

    [Fact]
    public async Task A_server_that_stops_closes_the_connection_and_opens_no_other()
    {
        await using var kit = await ServerKit.StartAsync();
        await using var connection = kit.Server.ConnectInProcess("a")!;

        await kit.Server.DisposeAsync();

        Assert.Equal(0, await connection.ReadAsync(new byte[1]));
        Assert.Null(kit.Server.ConnectInProcess("a"));
    }

    [Fact]
    public async Task The_session_ends_when_the_client_closes_the_connection()
    {
        await using var kit = await ServerKit.StartAsync();
        var connection = kit.Server.ConnectInProcess("a")!;
        Assert.Equal(1, kit.Server.Connections);

        await connection.DisposeAsync();

        await Expect.Eventually(() => kit.Server.Connections == 0, "the session has ended");
    }

    [Fact]
    public async Task A_writer_waits_for_the_reader_and_fails_if_that_leaves()
    {
        var (client, server) = InProcessStream.CreatePair();
        await client.WriteAsync(new byte[BufferedBytes]);

        var writing = client.WriteAsync(new byte[1]).AsTask();
        Assert.False(writing.IsCompleted);
        await server.DisposeAsync();

        await Assert.ThrowsAsync<IOException>(() => writing);
    }

    [Fact]
    public async Task What_was_written_before_the_end_is_still_read()
    {
        var (client, server) = InProcessStream.CreatePair();
        await server.WriteAsync(new byte[] { 1, 2 });
        await server.WriteAsync(new byte[] { 3, 4 });
        await server.DisposeAsync();

        var bytes = new byte[5];
        int[] counts = [await client.ReadAsync(bytes.AsMemory(0, 3)), await client.ReadAsync(bytes.AsMemory(3)), await client.ReadAsync(bytes.AsMemory(4))];

        Assert.Equal([3, 1, 0], counts);
        Assert.Equal([1, 2, 3, 4, 0], bytes);
    }
}
