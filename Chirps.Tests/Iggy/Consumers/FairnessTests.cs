using Chirps.Channels.Groups;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;

namespace Chirps.Tests.Iggy.Consumers;

/// <summary>A partition with 16 places in virtual time. A read takes one step.</summary>
public sealed class FairnessTests
{
    [Theory]
    [InlineData(1, 20, 0)]
    [InlineData(1, 1500, 0)]
    [InlineData(12, 20, 0)]
    [InlineData(1, 20, 100_000)]
    public void Another_key_waits_less_than_a_second_behind_hot_keys(int hotKeys, int milliseconds, int bytes)
    {
        var world = new World(seed: 1, [.. Enumerable.Range(0, 3000).Select(number => $"hot-{number % hotKeys}"), "other"], _ => milliseconds, bytes);

        world.RunUntil(() => world.Started.Contains(3000));

        Assert.InRange(world.Now, 0, 1000);
    }

    [Fact]
    public void A_slow_hot_key_does_not_slow_down_a_quick_one()
    {
        string[] keys = [.. Enumerable.Range(0, 6000).Select(static number => number % 2 == 0 ? "slow" : "quick")];
        var world = new World(seed: 1, keys, static key => key == "slow" ? 1000 : 2);

        world.RunUntil(() => world.Started.Contains(5999));

        Assert.InRange(world.Now, 0, (3000 * 2) + 1000);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(12)]
    public void The_backlog_of_hot_keys_is_read_at_most_three_times(int hotKeys)
    {
        var world = new World(seed: 1, [.. Enumerable.Range(0, 10_000).Select(number => $"{number % hotKeys}")], static _ => 4);

        world.RunUntil(() => world.Finished.Count == 10_000);

        Assert.InRange(world.Reads, 10_000, 30_000);
    }

    [Fact]
    [Trait("Group", "histories")]
    public void Every_message_is_finished_once_in_the_order_of_its_key_under_failures_probes_and_handovers() => Assert.All(Enumerable.Range(1, 100), static seed =>
    {
        var random = new Random(seed);
        var hotKeys = random.Next(1, 12);
        string[] keys = [.. Enumerable.Range(0, 5000).Select(_ => random.Next(10) == 0 ? $"{random.Next(300)}" : $"hot-{random.Next(hotKeys)}")];
        var world = new World(seed, keys, _ => random.Next(20), bytes: seed % 3 * 20_000) { HasFaults = true };

        world.RunUntil(() => world.Work.Done == 5000);

        Assert.Equal(Enumerable.Range(0, 5000), world.Finished.Order());
        Assert.All(world.Finished.GroupBy(offset => keys[offset]), static key => Assert.Equal(key.Order(), key));
    });

    private sealed class World(int seed, string[] keys, Func<string, int> timeOf, int bytes = 0)
    {
        private const int Places = 16;
        private const int Step = 2;

        private readonly Random _random = new(seed);
        private readonly byte[] _payload = new byte[bytes];
        private readonly MemberId _sender = MemberId.Parse("a");
        private readonly int _batch = Math.Min(256, 2_000_000 / (bytes + 1));
        private readonly List<(WorkItem Item, long EndsAt)> _running = [];

        public bool HasFaults { get; init; }

        public PartitionWork Work { get; private set; } = new();

        public long Now { get; private set; }

        public int Reads { get; private set; }

        public HashSet<int> Started { get; } = [];

        public List<int> Finished { get; } = [];

        /// <summary>Runs, and checks after each step that memory is bounded and that no key has two handlers.</summary>
        public void RunUntil(Func<bool> isDone)
        {
            for (; !isDone(); Now += Step)
            {
                Assert.True(Now < 300_000, "the partition stands still");
                Read();
                End();
                HandOver();
                while (_running.Count < Places && (Happens(oneIn: 50) ? Work.TryStartUntried() : Work.TryStart(Now)) is { } item)
                {
                    Assert.False(_running.Exists(other => other.Item.Key.Hash == item.Key.Hash));
                    Started.Add((int)item.Message.Offset);
                    _running.Add((item, Now + timeOf(keys[item.Message.Offset])));
                }

                Assert.True(Work.InMemory <= Math.Min(PartitionWork.OpenMax, PartitionWork.BytesMax / (bytes + 1)) + _batch + Places);
            }
        }

        private bool Happens(int oneIn) => HasFaults && _random.Next(oneIn) == 0;

        private void Read()
        {
            if (Work.TakeReadOffset(Now) is { } from && Math.Min(_batch, keys.Length - (int)from) is > 0 and var count)
            {
                Reads += count;
                Work.Add(Now, from, Enumerable.Range((int)from, count).Select(Message), from + (ulong)count);
            }

            ConsumedMessage Message(int offset) => new(0, (ulong)offset, DateTimeOffset.UnixEpoch, 1, new DurableHeader(default, _sender, "jobs", default, OrderingKey: keys[offset]), _payload);
        }

        private void End()
        {
            foreach (var (item, _) in _running.Where(one => one.EndsAt <= Now))
            {
                if (Happens(oneIn: 300))
                {
                    Work.Retry(item, Now + _random.Next(200));
                    continue;
                }

                Finished.Add((int)item.Message.Offset);
                Work.Finish(item);
            }

            _running.RemoveAll(one => one.EndsAt <= Now);
        }

        private void HandOver()
        {
            if (Happens(oneIn: 1000))
            {
                Work.ServeUntilEnded(_running.Select(static one => one.Item));
            }

            if (Work.IsDraining && _running.Count == 0)
            {
                var (done, progress) = (Work.Done, WorkProgress.Parse(Work.Progress(Now)?.ToString()));
                Work = new PartitionWork();
                Work.Begin(Now, done, progress);
            }
        }
    }
}
