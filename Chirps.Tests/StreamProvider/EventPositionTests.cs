using Chirps.Grains.EventStream;

namespace Chirps.Tests.StreamProvider;

public sealed class EventPositionTests
{
    private const ulong Wrap = 1ul << 31;

    private static readonly DateTimeOffset _noon = new(2027, 1, 1, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Stored_tokens_and_keys_keep_their_values()
    {
        Assert.Equal(3862903893943910407, EventPosition.SequenceOf(7, _noon));
        Assert.Equal($"a/{new string('x', 62)}~92abefb3b2dc9690dd962547885c9cd1", StoredEvents.KeyOf(StreamId.Create("a", new string('x', 254))));
    }

    [Theory]
    [InlineData(100, 100, 0, 2)]
    [InlineData(100, 99, 0, EventPosition.End)]
    [InlineData(100, 5, -3600, EventPosition.End)]
    [InlineData(100, 101, 0, 0)]
    [InlineData(100, 5, 1, 0)] // the offsets have started again
    [InlineData(100, 101, -3600, 0)] // the server's clock was set back
    [InlineData(Wrap, Wrap - 1, 0, EventPosition.End)]
    [InlineData(Wrap - 1, Wrap, 0, 0)]
    public void A_token_skips_only_events_that_are_earlier_by_offset_and_by_time(ulong token, ulong offset, int seconds, int expected)
    {
        var message = new StreamMessage(new StoredEvents(default, 3, [], null), offset, _noon.AddSeconds(seconds));

        Assert.Equal(expected, new EventPosition(EventPosition.SequenceOf(token, _noon), 2).FirstIndexIn(message));
    }

    [Theory]
    [InlineData(0, 0, 0ul)]
    [InlineData(5, 100, 5ul)]
    [InlineData((3 * Wrap) - 1, (3 * Wrap) + 9, (3 * Wrap) - 1)]
    [InlineData(101, 100, null)] // of a channel that was lost
    public void A_token_names_its_offset(ulong token, ulong current, ulong? expected)
        => Assert.Equal(expected, new EventPosition(EventPosition.SequenceOf(token, _noon), 0).OffsetBefore(current));
}
