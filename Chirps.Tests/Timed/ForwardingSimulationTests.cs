using Chirps.Channels.Timed;
using Chirps.Channels.Timed.Core;
using Chirps.Engine.Time;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Tests.Simulation;

namespace Chirps.Tests.Timed;

/// <summary>The core and the records of delayed messages in virtual time, with two nodes that both forward, crash at any step, and have wrong clocks.</summary>
public sealed class ForwardingSimulationTests
{
    [Fact]
    public void Messages_arrive_never_early_and_not_after_a_timely_cancellation() => Simulate.EachSeed(200, static seed =>
    {
        var world = new World(new SeededRandom(seed));

        world.Run(steps: 1500, hasFaults: true);
        world.Run(steps: 6000, hasFaults: false);

        Assert.Empty(world.Owed.Except(world.Published));
        Assert.NotEmpty(world.Published);
        Assert.NotEmpty(world.CanceledInTime);
        Assert.Equal(0, world.Replay().Count);
    });

    [Fact]
    public void A_refused_message_waits_for_its_retry_and_delays_no_other()
    {
        var (waiting, plan) = (new WaitingSet(), new ForwardPlan());
        var (refused, other) = (Add(waiting, 1000, 0), Add(waiting, 2000, 1));

        plan.Postpone(Assert.Single(Assert.Single(plan.Batches(waiting, 1000))).Id, 1000);

        Assert.Equal(2000, plan.NextRound(waiting, 1000));
        Assert.Equal(other, Assert.Single(Assert.Single(plan.Batches(waiting, 2000))).Id);
        waiting.Remove(other);
        Assert.Equal(1000 + ForwardPlan.RetryMilliseconds, plan.NextRound(waiting, 2000));
        Assert.Equal(refused, Assert.Single(Assert.Single(plan.Batches(waiting, 1000 + ForwardPlan.RetryMilliseconds))).Id);
    }

    [Fact]
    public void A_clock_that_was_ahead_and_is_set_back_stops_nothing()
    {
        var (waiting, plan) = (new WaitingSet(), new ForwardPlan());
        plan.Batches(waiting, 1_000_000);

        Add(waiting, 1000, 0);

        Assert.Equal(2000, plan.NextRound(waiting, 2000));
    }

    [Fact]
    public void A_batch_is_limited_by_count_and_by_bytes_but_has_at_least_one_message()
    {
        int[] sizes = [ForwardPlan.BatchBytes + 1, ForwardPlan.BatchBytes - 1, 1, .. Enumerable.Repeat(1, ForwardPlan.BatchMessages + 1)];

        var batches = ForwardPlan.Split(sizes.Select(static bytes => new WaitingMessage(default, 0, bytes)));

        Assert.Equal([1, 2, ForwardPlan.BatchMessages, 1], batches.Select(static batch => batch.Length));
    }

    private static Guid Add(WaitingSet waiting, long due, ulong offset)
    {
        var id = IdOf(due, offset);
        waiting.Add(new WaitingMessage(id, offset, 1));
        return id;
    }

    private static Guid IdOf(long due, ulong number) => Guid.Parse($"{due:x12}70008000{number:x12}");

    private sealed class World(SeededRandom random)
    {
        private readonly List<IggyMessage> _channel = [];

        /// <summary>The records of committed transactions, which reach the channel later.</summary>
        private readonly List<IggyMessage> _pending = [];

        private readonly List<Guid> _handles = [];
        private readonly IEnumerator<bool>?[] _nodes = new IEnumerator<bool>?[2];
        private long _now = 1_000_000;
        private bool _hasFaults;

        public HashSet<Guid> Owed { get; } = [];

        public HashSet<Guid> CanceledInTime { get; } = [];

        public HashSet<Guid> Published { get; } = [];

        public void Run(int steps, bool hasFaults)
        {
            _hasFaults = hasFaults;
            for (var step = 0; step < steps; step++)
            {
                _now += random.Next(40);
                var node = random.Next(_nodes.Length);
                switch (random.Next(100))
                {
                    case < 10 when hasFaults:
                        Delay();
                        break;
                    case < 15 when hasFaults && _handles.Count > 0:
                        Cancel(_handles[^(1 + random.Next(Math.Min(10, _handles.Count)))]);
                        break;
                    case 15 when hasFaults:
                        _nodes[node] = null;
                        break;
                    case 16:
                        MovePending();
                        break;
                    default:
                        (_nodes[node] ??= Forward(clockError: random.Next(20_000) - 10_000)).MoveNext();
                        break;
                }
            }
        }

        public WaitingSet Replay()
        {
            var waiting = new WaitingSet();
            Read(waiting, 0);
            return waiting;
        }

        private void Delay()
        {
            var id = IdOf(_now + random.Next(random.Next(2) == 0 ? 1000 : 30_000), (ulong)_handles.Count);
            var record = DelayedRecords.Message(id, "orders", new IggyMessage(new byte[1]));
            _handles.Add(id);
            Owed.Add(id);
            var destination = random.Next(2) == 0 ? _channel : _pending;
            destination.AddRange(Enumerable.Repeat(record, 1 + random.Next(2)));
        }

        private void Cancel(Guid id)
        {
            (random.Next(2) == 0 ? _channel : _pending).Add(DelayedRecords.Canceled(Guid.AllBitsSet, id));
            Owed.Remove(id);
            if (_now < DelayedId.DueOf(id))
            {
                CanceledInTime.Add(id);
            }
        }

        private void MovePending()
        {
            _channel.AddRange(_pending);
            _pending.Clear();
        }

        private int Read(WaitingSet waiting, int from)
        {
            foreach (var (index, record) in _channel.Skip(from).Index())
            {
                DelayedRecords.Apply(waiting, record.Id, (ulong)(from + index), record.UserHeaders.Span, record.Payload.Span);
            }

            return _channel.Count;
        }

        /// <summary>The steps of a node. Others act between them.</summary>
        private IEnumerator<bool> Forward(long clockError)
        {
            var (waiting, plan, next) = (new WaitingSet(), new ForwardPlan(), 0);
            while (true)
            {
                next = Read(waiting, next);
                yield return true;
                if (!(plan.NextRound(waiting, _now + clockError) <= _now + clockError))
                {
                    continue;
                }

                var now = _now;
                yield return true;
                MovePending();
                yield return true;
                next = Read(waiting, next);
                foreach (var batch in plan.Batches(waiting, now))
                {
                    yield return true;
                    var isRefused = batch.ToLookup(_ => _hasFaults && random.Next(10) == 0, static message => message.Id);
                    isRefused[false].ToList().ForEach(Publish);
                    yield return true;
                    _channel.Add(DelayedRecords.Forwarded(Guid.AllBitsSet, [.. isRefused[false]]));
                    isRefused[true].ToList().ForEach(id => plan.Postpone(id, now));
                }
            }
        }

        private void Publish(Guid id)
        {
            Assert.True(_now >= DelayedId.DueOf(id), $"{id} is early.");
            Assert.DoesNotContain(id, CanceledInTime);
            Published.Add(id);
        }
    }
}
