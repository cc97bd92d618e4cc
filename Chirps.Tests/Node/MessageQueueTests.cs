using System.Threading.Channels;
using Chirps.Node;

namespace Chirps.Tests.Node;

/// <summary>The queue between the transport and a handler.</summary>
public sealed class MessageQueueTests
{
    [Fact]
    public void Each_item_that_is_read_makes_room_for_one_more()
    {
        var queue = new MessageQueue<string>(countMax: 2, bytesMax: 100);
        Write(queue, "a", "b");

        var whileFull = queue.TryWrite("c", 1);
        queue.Reader.TryRead(out _);

        Assert.Equal([false, true, false], [whileFull, queue.TryWrite("c", 1), queue.TryWrite("d", 1)]);
        Assert.Equal(((2, 2L), 3L), (queue.Waiting, queue.Written));
    }

    [Theory]
    [InlineData(60, 40, true)]
    [InlineData(60, 41, false)]
    [InlineData(500, 0, false)]
    public void Only_an_empty_queue_accepts_more_than_its_bytes(int first, int second, bool fits)
    {
        var queue = new MessageQueue<string>(countMax: 8, bytesMax: 100);

        Assert.Equal((true, fits), (queue.TryWrite("a", first), queue.TryWrite("b", second)));
    }

    [Fact]
    public async Task A_completed_queue_ends_with_its_last_item()
    {
        var queue = new MessageQueue<string>(countMax: 8, bytesMax: 100);
        Write(queue, "a", "b");
        queue.TryComplete();

        var first = await queue.Reader.ReadAsync();
        var hadEnded = queue.Reader.Completion.IsCompleted;
        var second = await queue.Reader.ReadAsync();

        Assert.Equal(("a", false, "b", false), (first, hadEnded, second, queue.TryWrite("c", 1)));
        await queue.Reader.Completion.WaitAsync(MeshFixture.WaitTimeout);
        await Assert.ThrowsAsync<ChannelClosedException>(async () => await queue.Reader.ReadAsync());
    }

    [Fact]
    public async Task A_reader_waits_again_after_the_last_item()
    {
        var queue = new MessageQueue<string>(countMax: 8, bytesMax: 100);
        Write(queue, "a");
        queue.Reader.TryRead(out _);

        var reading = queue.Reader.WaitToReadAsync().AsTask();
        var wasEarly = reading.IsCompleted;
        Write(queue, "b");

        Assert.Equal((false, true), (wasEarly, await reading.WaitAsync(MeshFixture.WaitTimeout)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Every_accepted_item_is_read_once_while_writers_race_with_the_completion(int readers)
    {
        for (var round = 0; round < 300; round++)
        {
            var queue = new MessageQueue<object>(countMax: 4, bytesMax: 100);
            var reading = Enumerable.Range(0, readers).Select(_ => Task.Run(async () => await queue.Reader.ReadAllAsync().ToListAsync())).ToArray();
            var writing = Enumerable.Range(0, 2).Select(writer => Task.Run(() => Enumerable.Range(1000 * writer, 200).Where(number => queue.TryWrite(number, 1)).ToArray())).ToArray();

            await Task.WhenAny(writing);
            queue.TryComplete();

            var (written, read) = (await Task.WhenAll(writing), await Task.WhenAll(reading).WaitAsync(MeshFixture.WaitTimeout));
            Assert.Equal(written.SelectMany(static one => one), read.SelectMany(static one => one).Cast<int>().Order());
        }
    }

    private static void Write(MessageQueue<string> queue, params string[] items) => Assert.All(items, item => Assert.True(queue.TryWrite(item, 1)));
}
