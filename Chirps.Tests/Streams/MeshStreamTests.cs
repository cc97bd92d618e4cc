using System.Security.Cryptography;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Quic;
using Chirps.Tests.Hosting;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Streams;

/// <summary>Byte streams through the public API, over QUIC and over TCP.</summary>
public sealed class MeshStreamTests : IAsyncLifetime
{
    private readonly MeshHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    public async Task Bytes_go_both_ways_and_each_side_ends_its_own_direction(TransportProvider provider)
    {
        var (a, b) = await StartPairAsync(provider);
        using var accepting = b.AcceptStreams("count", static async (stream, lost) =>
        {
            var hash = await SHA256.HashDataAsync(stream, lost); // reads to the end
            await stream.WriteAsync(hash, lost);
            await stream.WriteAsync(Encoding.UTF8.GetBytes($"{stream.Service} from {stream.Peer}"), lost);
        });
        var data = RandomNumberGenerator.GetBytes(5_000_000);

        await using var stream = await a.OpenStreamAsync(b.Self.Id, "count");
        await stream.WriteAsync(data);
        stream.CompleteWrites();

        using var answer = new MemoryStream();
        await stream.CopyToAsync(answer).WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal(b.Self.Id, stream.Peer);
        Assert.Equal(SHA256.HashData(data), answer.ToArray()[..32]);
        Assert.Equal("count from a", Encoding.UTF8.GetString(answer.ToArray()[32..]));
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    public async Task A_handler_learns_that_its_caller_is_gone_also_after_the_last_byte(TransportProvider provider)
    {
        var (a, b) = await StartPairAsync(provider);
        var (read, gone) = (new TaskCompletionSource(), new TaskCompletionSource());
        using var accepting = b.AcceptStreams("question", async (stream, lost) =>
        {
            await stream.CopyToAsync(Stream.Null, lost);
            read.SetResult();
            await Task.Delay(Timeout.Infinite, lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            gone.SetResult();
        });
        await using var stream = await a.OpenStreamAsync(b.Self.Id, "question");
        await stream.WriteAsync(new byte[1]);
        stream.CompleteWrites();
        await read.Task.WaitAsync(MeshFixture.WaitTimeout);

        stream.Abort(7);

        await gone.Task.WaitAsync(MeshFixture.WaitTimeout);
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    [Trait("Group", "waits")]
    public async Task A_writer_waits_for_its_reader_and_does_not_delay_other_streams(TransportProvider provider)
    {
        var (a, b) = await StartPairAsync(provider);
        var read = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var slow = b.AcceptStreams("slow", async (stream, lost) =>
        {
            await read.Task.WaitAsync(lost);
            await stream.CopyToAsync(Stream.Null, lost);
        });
        using var echo = b.AcceptStreams("echo", static (stream, lost) => stream.CopyToAsync(stream, lost));

        // More streams than a shared window could serve.
        var writers = new List<(MeshStream Stream, Task Writing)>();
        for (var count = 0; count < 40; count++)
        {
            var stream = await a.OpenStreamAsync(b.Self.Id, "slow");
            writers.Add((stream, stream.WriteAsync(new byte[4_000_000]).AsTask()));
        }

        await using var other = await a.OpenStreamAsync(b.Self.Id, "echo");
        await other.WriteAsync("hello"u8.ToArray());
        var answer = new byte[5];
        await other.ReadExactlyAsync(answer).AsTask().WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal("hello"u8.ToArray(), answer);
        Assert.All(writers, static writer => Assert.False(writer.Writing.IsCompleted));

        read.SetResult();
        await Task.WhenAll(writers.Select(static writer => writer.Writing)).WaitAsync(MeshFixture.WaitTimeout);
        writers.ForEach(static writer => writer.Stream.Dispose());
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    public async Task An_abort_ends_both_directions_and_sends_its_code(TransportProvider provider)
    {
        var (a, b) = await StartPairAsync(provider);
        var seen = new TaskCompletionSource<Exception>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var accepting = b.AcceptStreams("file", async (stream, lost) =>
        {
            seen.SetResult(await Assert.ThrowsAsync<MeshStreamException>(() => stream.CopyToAsync(Stream.Null, CancellationToken.None)));
            Assert.True(await IsCancelled(lost));
        });

        await using var stream = await a.OpenStreamAsync(b.Self.Id, "file");
        await stream.WriteAsync(new byte[10]);
        stream.Abort(42);

        var error = Assert.IsType<MeshStreamException>(await seen.Task.WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal((MeshStreamFailure.Aborted, 42), (error.Failure, error.Code));
        await Assert.ThrowsAsync<MeshStreamException>(async () => await stream.WriteAsync(new byte[10]));
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    public async Task A_stream_that_cannot_be_opened_says_why(TransportProvider provider)
    {
        var (a, b) = await StartPairAsync(provider);

        var nothing = await Assert.ThrowsAsync<MeshStreamException>(() => a.OpenStreamAsync(b.Self.Id, "nothing"));
        var nobody = await Assert.ThrowsAsync<MeshStreamException>(() => a.OpenStreamAsync(new NodeId("nobody"), "nothing"));

        Assert.Equal((MeshStreamFailure.NotListening, "b does not accept streams 'nothing'."), (nothing.Failure, nothing.Message));
        Assert.Equal((MeshStreamFailure.UnknownNode, "No node of this mesh is named 'nobody'."), (nobody.Failure, nobody.Message));
        await Assert.ThrowsAsync<ArgumentException>(() => a.OpenStreamAsync(b.Self.Id, new string('x', 256)));
    }

    [Fact]
    public async Task A_name_is_accepted_once_until_its_handler_is_disposed_of()
    {
        var (a, b) = await StartPairAsync(TransportProvider.Auto);
        var first = b.AcceptStreams("s", static (stream, lost) => stream.WriteAsync("1"u8.ToArray(), lost).AsTask());
        Assert.Throws<InvalidOperationException>(() => b.AcceptStreams("s", static (_, _) => Task.CompletedTask));
        Assert.Equal("1", await ReadAsync(a, b));

        first.Dispose();
        await Assert.ThrowsAsync<MeshStreamException>(() => ReadAsync(a, b));
        using var second = b.AcceptStreams("s", static (stream, lost) => stream.WriteAsync("2"u8.ToArray(), lost).AsTask());
        Assert.Equal("2", await ReadAsync(a, b));
        Assert.Equal("2", await ReadAsync(b, b)); // to itself

        static async Task<string> ReadAsync(IMesh from, IMesh to)
        {
            await using var stream = await from.OpenStreamAsync(to.Self.Id, "s");
            return await new StreamReader(stream).ReadToEndAsync().WaitAsync(MeshFixture.WaitTimeout);
        }
    }

    [Fact]
    public async Task A_node_accepts_a_limited_number_of_streams_of_one_name_and_node()
    {
        var (a, b) = await StartPairAsync(TransportProvider.Auto);
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var accepting = b.AcceptStreams("s", (_, lost) => done.Task.WaitAsync(lost));
        var streams = await Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => a.OpenStreamAsync(b.Self.Id, "s")));

        var refused = await Assert.ThrowsAsync<MeshStreamException>(() => a.OpenStreamAsync(b.Self.Id, "s"));

        Assert.Equal((MeshStreamFailure.TooMany, "b accepts 1000 streams 's' of one node at a time."), (refused.Failure, refused.Message));
        using var other = b.AcceptStreams("other", static (_, _) => Task.CompletedTask);
        await (await a.OpenStreamAsync(b.Self.Id, "other")).DisposeAsync();
        await streams[0].DisposeAsync();
        done.SetResult();
        await MeshFixture.Eventually("there is room again", async () =>
        {
            try
            {
                await using var stream = await a.OpenStreamAsync(b.Self.Id, "s");
                return true;
            }
            catch (MeshStreamException)
            {
                return false;
            }
        });
        Array.ForEach(streams, static stream => stream.Dispose());
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    public async Task Streams_end_when_their_node_ends(TransportProvider provider)
    {
        var (a, b) = await StartPairAsync(provider);
        using var accepting = b.AcceptStreams("s", static (stream, lost) => stream.CopyToAsync(Stream.Null, lost));
        await using var stream = await a.OpenStreamAsync(b.Self.Id, "s");

        await _hosts.KillAsync(b);

        var error = await Assert.ThrowsAsync<MeshStreamException>(() => stream.ReadAsync(new byte[1]).AsTask().WaitAsync(MeshFixture.WaitTimeout));
        Assert.Equal(MeshStreamFailure.NodeGone, error.Failure);
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    public async Task Bytes_that_have_arrived_can_be_read_after_the_node_has_ended(TransportProvider provider)
    {
        var (a, b) = await StartPairAsync(provider);
        var written = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var accepting = b.AcceptStreams("s", async (stream, lost) =>
        {
            await stream.WriteAsync(new byte[100_000], lost);
            written.SetResult();
            await Task.Delay(Timeout.Infinite, lost);
        });
        await using var stream = await a.OpenStreamAsync(b.Self.Id, "s");
        await written.Task.WaitAsync(MeshFixture.WaitTimeout);

        await Streams(b).DrainAsync(CancellationToken.None);
        await _hosts.KillAsync(b);
        await MeshFixture.Eventually("the connection has ended", () => Streams(a).Connections == 0);

        await stream.ReadExactlyAsync(new byte[100_000]);
        var error = await Assert.ThrowsAsync<MeshStreamException>(() => stream.ReadAsync(new byte[1]).AsTask());
        Assert.Equal(MeshStreamFailure.NodeGone, error.Failure);
    }

    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    public async Task Many_streams_that_nothing_reads_hold_few_bytes_and_end_when_they_are_disposed(TransportProvider provider)
    {
        const int Count = 200;
        var (a, b) = await StartPairAsync(provider);
        var (written, failed) = (0L, 0);
        var piece = new byte[16 * 1024];
        using var accepting = b.AcceptStreams("s", async (stream, _) =>
        {
            var error = await Assert.ThrowsAsync<MeshStreamException>(async () =>
            {
                while (true)
                {
                    await stream.WriteAsync(piece, CancellationToken.None);
                    Interlocked.Add(ref written, piece.Length);
                }
            });
            Interlocked.Add(ref failed, error.Failure == MeshStreamFailure.Closed ? 1 : 0);
        });
        var streams = await Task.WhenAll(Enumerable.Range(0, Count).Select(_ => a.OpenStreamAsync(b.Self.Id, "s")));
        await MeshFixture.Eventually("the windows are full", () => Interlocked.Read(ref written) >= Count * 512L * 1024);

        Array.ForEach(streams, static stream => stream.Dispose());

        await MeshFixture.Eventually("every writer has got an error", () => Volatile.Read(ref failed) == Count);
        var buffered = written - (Count * 512L * 1024);
        Assert.InRange(buffered, 0, 100 << 20); // half of what 1 MiB for each would be
    }

    [Fact]
    [Expects(LogEvent.StreamHandlerFailed)]
    public async Task A_handler_that_throws_inside_a_using_statement_gives_the_other_node_no_normal_end()
    {
        var (a, b) = await StartPairAsync(TransportProvider.Auto);
        using var accepting = b.AcceptStreams("s", async (stream, lost) =>
        {
            try
            {
                await using var used = stream;
                await used.WriteAsync("half"u8.ToArray(), lost);
                throw new IOException("The disk has failed.");
            }
            finally
            {
                // A cleanup that takes a round trip on the same connection.
                await Assert.ThrowsAsync<MeshStreamException>(() => b.OpenStreamAsync(a.Self.Id, "none", CancellationToken.None));
            }
        });

        var error = await Assert.ThrowsAsync<MeshStreamException>(async () =>
        {
            await using var stream = await a.OpenStreamAsync(b.Self.Id, "s");
            await stream.CopyToAsync(Stream.Null);
        });

        Assert.Equal(MeshStreamFailure.Closed, error.Failure);
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_stream_ends_although_the_handler_that_has_disposed_of_it_keeps_running()
    {
        var (a, b) = await StartPairAsync(TransportProvider.Auto);
        var read = new TaskCompletionSource();
        using var accepting = b.AcceptStreams("s", async (stream, lost) =>
        {
            await stream.WriteAsync("all"u8.ToArray(), lost);
            await stream.DisposeAsync();
            await Assert.ThrowsAsync<MeshStreamException>(() => stream.WriteAsync("more"u8.ToArray(), lost).AsTask());
            await read.Task;
        });
        await using var stream = await a.OpenStreamAsync(b.Self.Id, "s");

        Assert.Equal("all", await new StreamReader(stream).ReadToEndAsync().WaitAsync(MeshFixture.WaitTimeout));
        read.SetResult();
    }

    [Fact]
    public async Task A_node_opens_its_endpoint_for_streams_with_the_first_one()
    {
        var (a, b) = await StartPairAsync(TransportProvider.Auto);
        using var accepting = b.AcceptStreams("s", static (_, _) => Task.CompletedTask);
        Assert.Equal((0, 0), (Streams(a).Connections, Streams(b).Connections));

        await using var stream = await a.OpenStreamAsync(b.Self.Id, "s");

        Assert.Equal((1, 1), (Streams(a).Connections, Streams(b).Connections));
        Assert.Equal(1, ((Chirps.Hosting.Mesh)a).Node.Link(MemberId.Parse("b"))!.Streams);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, MeshStreamFailure.Closed)]
    public async Task An_upload_has_a_normal_end_only_if_it_has_succeeded(bool fails, MeshStreamFailure? expected)
    {
        var (a, b) = await StartPairAsync(TransportProvider.Auto);
        var ended = new TaskCompletionSource<Exception?>();
        using var accepting = b.AcceptStreams("s", async (stream, _) => ended.SetResult(await Record.ExceptionAsync(() => stream.CopyToAsync(Stream.Null, CancellationToken.None))));

        var thrown = await Record.ExceptionAsync(() => a.UseStreamAsync(b.Self.Id, "s", async stream =>
        {
            await using var writer = new StreamWriter(stream);
            await writer.WriteAsync("the first half");
            await writer.WriteAsync(fails ? throw new FormatException() : "the second half");
        }));

        Assert.Equal(fails, thrown is FormatException);
        Assert.Equal(expected, ((MeshStreamException?)await ended.Task.WaitAsync(MeshFixture.WaitTimeout))?.Failure);
    }

    private static Chirps.Node.Streams.NodeStreams Streams(IMesh mesh) => ((Chirps.Hosting.Mesh)mesh).Node.Streams;

    private static async Task<bool> IsCancelled(CancellationToken token)
    {
        await Task.Delay(MeshFixture.WaitTimeout, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return token.IsCancellationRequested;
    }

    private async Task<(IMesh A, IMesh B)> StartPairAsync(TransportProvider provider)
    {
        var a = (await _hosts.StartHostAsync("a", configure: options => options.Backends.Quic.Provider = provider)).Services.GetRequiredService<IMesh>();
        var b = (await _hosts.StartHostAsync("b", configure: options => options.Backends.Quic.Provider = provider)).Services.GetRequiredService<IMesh>();
        await MeshFixture.Eventually("both know each other", () => a.Members.Count + b.Members.Count == 4);
        return (a, b);
    }
}
