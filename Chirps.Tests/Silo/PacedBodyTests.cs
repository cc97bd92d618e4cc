using System.Text;
using Chirps.Hosting.Http;

namespace Chirps.Tests.Silo;

public sealed class PacedBodyTests
{
    [Fact]
    public async Task A_large_write_is_split_into_parts_that_a_slow_reader_must_accept_in_time()
    {
        var inner = new PartsStream();
        byte[] bytes = [.. Enumerable.Range(0, 40_000).Select(static number => (byte)number)];

        await new PacedBody(inner).WriteAsync(bytes);

        Assert.Equal([16_384, 16_384, 7_232], inner.Parts);
        Assert.Equal(bytes, inner.ToArray());
    }

    [Fact]
    public async Task A_comment_follows_each_silence_and_none_while_there_are_events()
    {
        var inner = new PartsStream();
        var body = new PacedBody(inner);
        await body.WriteAsync("data: 1\n\n"u8.ToArray());

        await body.BreakSilenceAsync();
        await body.BreakSilenceAsync();
        await body.BreakSilenceAsync();

        Assert.Equal("data: 1\n\n:\n\n:\n\n", Encoding.UTF8.GetString(inner.ToArray()));
    }

    [Fact]
    public async Task No_comment_is_sent_between_the_parts_of_an_event()
    {
        var inner = new PartsStream();
        var body = new PacedBody(inner);
        await body.WriteAsync("data: 1"u8.ToArray());

        await body.BreakSilenceAsync();
        await body.BreakSilenceAsync();

        Assert.Equal("data: 1", Encoding.UTF8.GetString(inner.ToArray()));
    }

    private sealed class PartsStream : MemoryStream
    {
        public List<int> Parts { get; } = [];

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Parts.Add(buffer.Length);
            return base.WriteAsync(buffer, cancellationToken);
        }
    }
}
