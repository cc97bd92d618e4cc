using System.Diagnostics.Metrics;
using Chirps.Channels.Reading;
using Chirps.Channels.Subscribing;
using Chirps.Engine.Time;
using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>
/// Random runs in which subscribers start, end, block, and finish messages in any order, progress is stored at random times, and the node stops and crashes. Only finished messages
/// may be stored as finished, and in the end all must be. CHIRPS_SEED repeats one run.
/// </summary>
public sealed class PartitionPositionsModelTests
{
    [Fact]
    [Trait("Group", "histories")]
    public void Only_finished_messages_are_stored_as_finished_and_in_the_end_all_are()
    {
        using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var seeds = ulong.TryParse(Environment.GetEnvironmentVariable("CHIRPS_SEED"), out var one) ? [one] : Enumerable.Range(1, 50).Select(seed => (ulong)seed);
        foreach (var seed in seeds)
        {
            using var metrics = new MeshMetrics(services.GetRequiredService<IMeterFactory>());
            try
            {
                new Run(seed, metrics).Check();
            }
            catch (Exception exception)
            {
                throw new InvalidOperationException($"Seed {seed} failed. Repeat it with CHIRPS_SEED={seed}.", exception);
            }
        }
    }

    private sealed class Run(ulong seed, MeshMetrics metrics)
    {
        private static readonly string[] _topics = ["a", "b", "c", "d"];
        private static readonly string[] _wanted = [.. _topics, MeshSubscription.AllTopics];

        private readonly SeededRandom _random = new(seed);
        private readonly FakePartition _partition = new();
        private readonly HashSet<int> _finished = [];
        private readonly Dictionary<string, ulong> _storedTopics = [];
        private readonly List<MeshSubscription> _subscriptions = [];
        private readonly List<(int Offset, InboundMessage Message)> _held = [];
        private SubscriberTable _table = new(4, 1 << 20, metrics);
        private PartitionPositions _positions = null!;
        private ulong? _storedMark;

        public void Check()
        {
            Start();
            for (var step = 0; step < 400; step++)
            {
                Step();
            }

            foreach (var topic in _wanted)
            {
                Subscribe(topic);
            }

            for (var calm = 0; calm < 20; calm++)
            {
                if (_partition.Read(_positions, 16) | FinishAll())
                {
                    calm = 0;
                }
            }

            Assert.Equal(Enumerable.Range(0, _partition.Topics.Count), _finished.Order());
            StoreProgress(isLast: false);
            StoreProgress(isLast: false);
            Assert.Equal((ulong)_partition.Topics.Count, _storedMark ?? 0);
            Assert.Empty(_storedTopics);
        }

        private void Step()
        {
            switch (_random.Next(40))
            {
                case < 8:
                    _partition.Topics.AddRange(Enumerable.Range(0, _random.Next(8)).Select(_ => _topics[_random.Next(_topics.Length)]));
                    break;
                case < 20:
                    _partition.Read(_positions, 1 + _random.Next(30));
                    break;
                case < 24:
                    Take();
                    break;
                case < 30:
                    Finish();
                    break;
                case < 33:
                    StoreProgress(isLast: false);
                    break;
                case < 36:
                    Subscribe(_wanted[_random.Next(_wanted.Length)]);
                    break;
                case < 38:
                    End();
                    break;
                case 38:
                    StoreProgress(isLast: true);
                    Start();
                    break;
                default:
                    Start();
                    break;
            }
        }

        /// <summary>Starts a new process with the stored progress.</summary>
        private void Start()
        {
            _subscriptions.Clear();
            _held.Clear();
            _table = new SubscriberTable(1 + _random.Next(8), 1 << 20, metrics);
            _positions = new PartitionPositions("c", 0, _table, new OpenBytes(), new ProgressSignal(), new ChangeSignal());
            _positions.Begin(_storedMark);
        }

        private void Subscribe(string topic)
        {
            _subscriptions.Add(_table.Add(topic, 0));
            Join();
        }

        private void End()
        {
            if (_subscriptions.Count > 0)
            {
                var ended = _subscriptions[_random.Next(_subscriptions.Count)];
                ended.Dispose();
                _subscriptions.Remove(ended);
                Join();
            }
        }

        private void Join()
        {
            var unknown = _positions.Unknown(_table.Readers);
            _positions.Join([.. _table.Readers], unknown.ToDictionary(topic => topic, topic => _storedTopics.GetValueOrDefault(topic)));
        }

        private void Take()
        {
            foreach (var subscription in _subscriptions)
            {
                if (subscription.Messages.TryRead(out var message))
                {
                    _held.Add((BitConverter.ToInt32(message.Payload.Span), message));
                }
            }
        }

        private void Finish()
        {
            if (_held.Count > 0)
            {
                var (offset, message) = _held[_random.Next(_held.Count)];
                Assert.Equal(_partition.Topics[offset], message.Topic);
                _held.Remove((offset, message));
                _finished.Add(offset);
                message.Dispose();
            }
        }

        private bool FinishAll()
        {
            Take();
            var any = _held.Count > 0;
            while (_held.Count > 0)
            {
                Finish();
            }

            return any;
        }

        private void StoreProgress(bool isLast)
        {
            var (mark, ahead) = _positions.Progress(isLast);
            if (mark != 0)
            {
                _storedMark = mark;
            }

            foreach (var (topic, done) in ahead)
            {
                _storedTopics[topic] = done;
                _ = done == 0 && _storedTopics.Remove(topic);
            }

            _positions.Stored(ahead);
            for (var offset = 0; offset < _partition.Topics.Count; offset++)
            {
                var isStored = (ulong)offset < Math.Max(mark, _storedTopics.GetValueOrDefault(_partition.Topics[offset]!));
                Assert.True(!isStored || _finished.Contains(offset), $"message {offset} of topic {_partition.Topics[offset]} is stored as finished");
            }
        }
    }
}
