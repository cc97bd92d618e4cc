using System.Globalization;
using Chirps.Engine.Time;
using Chirps.Iggy.Embedded.Log;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>Compares the log with an in-memory model during random operations, faults and power failures.</summary>
[Trait("Group", "histories")]
public sealed class LogModelTests
{
    private const int Operations = 150;

    public static TheoryData<ulong> Seeds()
    {
        var chosen = Environment.GetEnvironmentVariable("CHIRPS_SEED");
        return chosen is null ? [.. Enumerable.Range(1, 60).Select(seed => (ulong)seed)] : [ulong.Parse(chosen, CultureInfo.InvariantCulture)];
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task The_log_matches_its_model_after_random_faults(ulong seed)
    {
        using var run = new Run(seed);
        try
        {
            await run.Play();
        }
        catch (Exception exception) when (exception is not OperationCanceledException)
        {
            throw new InvalidOperationException($"Seed {seed} failed. Replay: CHIRPS_SEED={seed} dotnet test --filter {nameof(LogModelTests)}", exception);
        }
    }

    private sealed class Run(ulong seed) : IDisposable
    {
        private readonly LogTestKit _kit = new() { Settings = new LogSettings { SegmentBytes = 2048, IndexStrideBytes = 300, DeduplicationWindow = 8 } };
        private readonly LogFolder _directory = new();
        private readonly SeededRandom _random = new(seed);

        /// <summary>Confirmed messages by offset.</summary>
        private readonly SortedDictionary<ulong, ulong> _model = [];

        private ulong _content;
        private PartitionLog _log = null!;

        public async Task Play()
        {
            _log = Open();
            for (var step = 0; step < Operations; step++)
            {
                await Step();
            }

            await _log.DisposeAsync();
            _log = Open();
            Compare();
        }

        public void Dispose()
        {
            _kit.Dispose();
            _directory.Dispose();
        }

        /// <summary>Half of the runs have so few descriptors that files are closed and opened all the time.</summary>
        private PartitionLog Open() => _kit.Open(new DiskDirectory(_directory.Disk.Root, seed % 2 == 0 ? new OpenFiles(2) : null));

        private async Task Step()
        {
            switch (_random.Next(20))
            {
                case < 11:
                    await Append(1 + _random.Next(6));
                    break;
                case 11:
                    Compare();
                    break;
                case 12:
                    await _log.DisposeAsync();
                    _log = Open();
                    break;
                case 13 or 14:
                    await LosePower();
                    break;
                case 15:
                    _directory.WritesLeft = _random.Next(3);
                    await Append(1 + _random.Next(6));
                    _directory.WritesLeft = int.MaxValue;
                    break;
                case 16:
                    _directory.FailingSyncs = 1 + _random.Next(3);
                    await Append(1 + _random.Next(6));
                    _directory.FailingSyncs = 0;
                    break;
                case 17:
                    await _log.RemoveSegmentsAsync((uint)_random.Next(3));
                    break;
                case 18 when _random.Next(2) == 0:
                    await Compact();
                    break;
                case 18 when _random.Next(4) == 0:
                    await _log.ReplaceAsync(() => ([], 0));
                    _model.Clear();
                    break;
                default:
                    await _log.SyncAsync();
                    break;
            }
        }

        private async Task Append(int publishers)
        {
            var sent = Enumerable.Range(0, publishers).Select(_ => (Content: _content++, Bytes: 8 + _random.Next(500))).ToArray();
            var appends = sent.Select(one => LogTestKit.Append(_log, one.Content, one.Bytes)).ToArray();
            for (var index = 0; index < appends.Length; index++)
            {
                try
                {
                    _model.Add((await appends[index]).FirstOffset, sent[index].Content);
                }
                catch (Exception refusal) when (refusal is DiskFullException or LogFailedException)
                {
                }
            }
        }

        /// <summary>Obsolete messages may remain, but must not return after they were removed.</summary>
        private async Task Compact()
        {
            var needed = _model.Keys.Where(_ => _random.Next(3) == 0).ToHashSet();
            _directory.WritesLeft = _random.Next(3) == 0 ? _random.Next(20) : int.MaxValue;
            try
            {
                await _log.CompactAsync((from, to) => !needed.Any(offset => offset >= from && offset < to));
            }
            catch (DiskFullException)
            {
            }

            _directory.WritesLeft = int.MaxValue;
            var kept = LogTestKit.Read(_log, 0).Select(message => message.Offset).ToHashSet();
            foreach (var offset in _model.Keys.Where(offset => !needed.Contains(offset) && !kept.Contains(offset)).ToArray())
            {
                _model.Remove(offset);
            }

            Compare();
        }

        private async Task LosePower()
        {
            // The power fails after an append.
            var lost = LogTestKit.Append(_log, ulong.MaxValue, 700);
            await Task.WhenAny(lost, Task.CompletedTask);
            await lost;
            _model.Add(_log.NextOffset - 1, ulong.MaxValue);
            _directory.LosePower(_random);
            _log = Open();
            Assert.Empty(_log.Gaps);
            Compare();
        }

        private void Compare()
        {
            var kept = LogTestKit.Read(_log, 0);
            var start = _log.StartOffset;
            Assert.Equal(_model.Where(pair => pair.Key >= start).Select(pair => (pair.Key, pair.Value)), kept);
            foreach (var (offset, content) in kept.Where(_ => _random.Next(8) == 0))
            {
                Assert.Equal((offset, content), LogTestKit.Read(_log, offset, count: 1).Single());
            }
        }
    }
}
