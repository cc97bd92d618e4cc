using Chirps.Grains.EventStream;

namespace Chirps.Tests.StreamProvider;

/// <summary>The search for the events of resuming grains, on partitions that are functions from an offset to the hash of its key.</summary>
public sealed class SharedPassTests
{
    private long _read;

    [Fact]
    public async Task Ten_thousand_grains_share_one_pass_over_ten_million_events_and_later_ones_need_none()
    {
        const int grains = 10_000, events = 10_000_000;
        var begin = new TaskCompletionSource();

        // Twice as many grains have one event each at the start. The first one has missed another.
        var pass = PassOver(new KeyIndex(events, 1 << 20, 1 << 17), static offset => offset switch { < 2 * grains => offset + 1, events / 2 => 1, _ => -1 }, begin.Task);
        var first = Task.WhenAll(Enumerable.Range(0, grains).Select(grain => FindAsync(pass, grain + 1, grain, events)));
        begin.SetResult();
        var found = await first;
        var later = await Task.WhenAll(Enumerable.Range(grains, 100).Select(grain => FindAsync(pass, grain + 1, grain, events)));

        Assert.Equal(events, _read);
        Assert.Equal([0, events / 2], found[0]);
        Assert.Equal(Enumerable.Range(1, grains + 99), found[1..].Concat(later).Select(static offsets => offsets.Single()));
    }

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 30)]
    [InlineData(3, 3000)]
    [InlineData(4, 30_000)]
    [InlineData(5, 30_000, 1 << 20)]
    public async Task No_event_and_no_expired_offset_is_missed_however_little_the_index_keeps(int seed, int keys, int offsetsMax = 8192)
    {
        var random = new Random(seed);
        int[] partition = [.. Enumerable.Range(0, 100_000).Select(offset => offset < 5000 ? KeyIndex.Unknown : random.Next(keys) + 1)];
        var index = new KeyIndex(70_001, offsetsMax, keysMax: 5000);
        var pass = PassOver(index, offset => partition[offset], Task.CompletedTask);
        for (var end = 72_000; end <= partition.Length; end += 4000)
        {
            while (index.End < (ulong)end)
            {
                index.Add(index.End, partition[index.End]);
            }

            var searches = Enumerable.Range(0, 8).Select(search => (Hash: random.Next(keys) + 1, From: search == 0 ? 0 : random.Next(5000, end))).ToArray();
            var found = await Task.WhenAll(searches.Select(search => FindAsync(pass, search.Hash, search.From, end)));

            Assert.Equal(0, found[0][0]);
            Assert.All(searches, (search, at) => Assert.Empty(Enumerable.Range(search.From, end - search.From).Where(offset => partition[offset] == search.Hash).Except(found[at])));
        }
    }

    [Theory]
    [InlineData(10, 20)]
    [InlineData(4096, 12_288)]
    [InlineData(16_384, 20_480)]
    [InlineData(12_288, 65_536)]
    public async Task A_search_for_any_key_finds_the_offsets_that_the_store_has_lost(int first, int end)
    {
        var index = new KeyIndex(0, 1 << 20, 5000);
        var lost = Enumerable.Range(first, end - first).ToList();
        foreach (var offset in Enumerable.Range(0, 100_000).Except(lost))
        {
            index.Add((ulong)offset, 1);
        }

        Assert.Equal(lost, await FindAsync(PassOver(index, static _ => 1, Task.CompletedTask), 3, 0, 100_000));
    }

    /// <summary>Returns the offsets that a pump would read.</summary>
    private static async Task<List<int>> FindAsync(SharedPass pass, int hash, int from, int to)
    {
        var offsets = new List<int>();
        for (var next = (ulong)from; next < (ulong)to;)
        {
            (var ranges, next) = await pass.FindAsync(hash, next, (ulong)to);
            offsets.AddRange(ranges.SelectMany(static range => Enumerable.Range((int)range.First, (int)(range.End - range.First))));
        }

        return offsets;
    }

    private SharedPass PassOver(KeyIndex index, Func<int, int> partition, Task begin) => new(index, async (from, hashes) =>
    {
        await begin;
        _read += hashes.Length;
        for (var at = 0; at < hashes.Length; at++)
        {
            hashes.Span[at] = partition((int)from + at);
        }

        return hashes.Span[0] == KeyIndex.Unknown;
    });
}
