using Chirps.Iggy.Embedded.Log;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class RecentMessagesTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(16)]
    [InlineData(100)]
    public void An_id_is_found_with_its_latest_offset_exactly_while_it_is_among_the_newest_messages(int window)
    {
        var (recent, added, random) = (new RecentMessages(window), new List<int>(), new Random(window));

        for (var step = 0; step < 5000; step++)
        {
            var id = random.Next((2 * window) + 3);
            var latest = added.LastIndexOf(id);
            ulong? expected = latest >= Math.Max(0, added.Count - window) ? (ulong)latest : null;

            Assert.Equal(expected, recent.TryFind((UInt128)id, out var offset) ? offset : null);

            recent.Add((UInt128)id, (ulong)added.Count);
            added.Add(id);
        }
    }
}
