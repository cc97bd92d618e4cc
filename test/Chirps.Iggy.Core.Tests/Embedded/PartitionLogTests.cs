using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class PartitionLogTests : IDisposable
{
    private readonly LogTestKit _kit = new();
    private readonly LogFolder _directory = new();

    public void Dispose()
    {
        _kit.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task Messages_get_ascending_offsets_and_are_read_back_from_any_of_them()
    {
        await using var log = _kit.Open(_directory);
        var results = await Task.WhenAll(Enumerable.Range(0, 200).Select(number => LogTestKit.Append(log, (ulong)number)));

        Assert.Equal(Enumerable.Range(0, 200).Select(number => (ulong)number), results.Select(result => result.FirstOffset));
        Assert.Equal(Enumerable.Range(150, 50).Select(number => ((ulong)number, (ulong)number)), LogTestKit.Read(log, 150));
        Assert.Equal(new (ulong, ulong)[] { (3, 3), (4, 4) }, LogTestKit.Read(log, 3, count: 2));
        Assert.Empty(LogTestKit.Read(log, 200));
        Assert.True(log.SegmentCount > 3);
    }

    [Fact]
    public async Task A_read_stops_at_its_byte_limit_but_returns_one_message_of_any_size()
    {
        await using var log = _kit.Open(_directory);
        await LogTestKit.Append(log, 1, payloadBytes: 1000);
        await LogTestKit.Append(log, 2);

        Assert.Single(LogTestKit.Read(log, 0, bytesMax: 1));
        Assert.Single(LogTestKit.Read(log, 0, bytesMax: 1064 + 103));
        Assert.Equal(2, LogTestKit.Read(log, 0, bytesMax: 1064 + 104).Count);
        Assert.Empty(LogTestKit.Read(log, 0, count: 0));
    }

    [Fact]
    public async Task Appends_that_come_together_share_one_sync()
    {
        await using var log = _kit.Open(_directory);
        using var writer = new ThreadHold();
        _ = log.AppendAsync(LogTestKit.Message(0, 0), 1, stored: writer.Hold);
        await writer.Held;
        var before = _directory.Syncs;

        var appends = Enumerable.Range(0, 20).Select(number => LogTestKit.Append(log, (ulong)number)).ToArray();
        writer.Release();
        await Task.WhenAll(appends);

        Assert.Equal(before + 1, _directory.Syncs);
    }

    [Fact]
    public async Task Confirmed_messages_survive_a_restart()
    {
        await using (var log = _kit.Open(_directory))
        {
            await Task.WhenAll(Enumerable.Range(0, 100).Select(number => LogTestKit.Append(log, (ulong)number)));
        }

        await using var again = _kit.Open(_directory);
        Assert.Equal(100UL, again.NextOffset);
        Assert.Equal(0L, again.TornBytes);
        Assert.Equal(100, LogTestKit.Read(again, 0).Count);
    }

    [Fact]
    public async Task A_message_keeps_its_id_and_one_without_gets_one()
    {
        await using var log = _kit.Open(_directory);
        await log.AppendAsync(LogTestKit.Message(7, 70), 1);
        await log.AppendAsync(LogTestKit.Message(0, 80), 1);
        using var stored = new WireBuffer();

        log.Read(0, 2, int.MaxValue, stored);

        Assert.True(StoredMessage.TrySize(stored.Span, out var first));
        Assert.Equal((UInt128)7, StoredMessage.Id(stored.Span));
        Assert.NotEqual(UInt128.Zero, StoredMessage.Id(stored.Span[first..]));
    }

    [Fact]
    public async Task A_message_id_is_stored_once_within_the_window_and_across_a_restart()
    {
        await using (var log = _kit.Open(_directory))
        {
            await log.AppendAsync(LogTestKit.Message(7, 70), 1);
            await log.AppendAsync(LogTestKit.Message(8, 80), 1);
        }

        await using var again = _kit.Open(_directory);
        var repeated = await again.AppendAsync(LogTestKit.Message(7, 70), 1);
        byte[] mixed = [.. LogTestKit.Message(8, 80), .. LogTestKit.Message(9, 90), .. LogTestKit.Message(9, 90)];
        var partly = await again.AppendAsync(mixed, 3);

        Assert.Equal(new AppendResult(0, 0, 0) { FormerEnd = 2 }, repeated);
        Assert.Equal((1ul, 2ul, 1), (partly.FirstOffset, partly.LastOffset, partly.Stored));
        Assert.Equal([1ul, 2, 2], partly.Offsets!);
        Assert.Equal([70UL, 80UL, 90UL], LogTestKit.Read(again, 0).Select(message => message.Content));
    }

    [Fact]
    public async Task A_message_id_is_stored_again_once_it_has_left_the_window()
    {
        await using var log = _kit.Open(_directory);
        for (var id = 1; id <= 17; id++)
        {
            await log.AppendAsync(LogTestKit.Message((UInt128)id, (ulong)id), 1);
        }

        var inside = await log.AppendAsync(LogTestKit.Message(2, 2), 1);
        var outside = await log.AppendAsync(LogTestKit.Message(1, 1), 1);

        Assert.Equal(0, inside.Stored);
        Assert.Equal(1, outside.Stored);
    }

    [Fact]
    public async Task An_instant_leads_to_the_first_message_stored_at_it_or_later()
    {
        var time = new StepTime();
        using var kit = new LogTestKit { Time = time };
        await using var log = kit.Open(_directory);
        for (var number = 0UL; number < 100; number++)
        {
            time.Microseconds = 1000 + (long)(number * 10);
            await LogTestKit.Append(log, number);
        }

        Assert.Equal(0UL, log.OffsetAt(0));
        Assert.Equal(50UL, log.OffsetAt(1500));
        Assert.Equal(51UL, log.OffsetAt(1501));
        Assert.Equal(100UL, log.OffsetAt(2000));
    }

    [Fact]
    public async Task Retention_by_size_removes_the_oldest_segments_and_keeps_the_newest()
    {
        await using var log = _kit.Open(_directory);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(number => LogTestKit.Append(log, (ulong)number)));
        log.Settings = log.Settings with { SizeBytesMax = 10_000 };

        await Trim(log, TimeProvider.System);

        Assert.InRange(log.SizeBytes, 1, 10_000);
        Assert.True(log.StartOffset > 100);
        Assert.Equal(log.StartOffset, LogTestKit.Read(log, 0)[0].Offset);
        Assert.Equal(200UL, log.NextOffset);
    }

    [Fact]
    public async Task Retention_by_age_removes_what_has_expired_and_never_gives_an_offset_twice()
    {
        var time = new StepTime { Microseconds = 1_000_000 };
        using var kit = new LogTestKit { Time = time };
        await using var log = kit.Open(_directory);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => LogTestKit.Append(log, (ulong)number)));
        log.Settings = log.Settings with { ExpiryMicroseconds = 500 };

        await Trim(log, time);
        Assert.Equal(0UL, log.StartOffset);
        time.Microseconds += 501;
        await Trim(log, time);

        Assert.Equal(100UL, log.StartOffset);
        Assert.Equal(100UL, (await LogTestKit.Append(log, 1)).FirstOffset);
    }

    [Theory]
    [InlineData(100L * 365 * 24 * 3600 * 1_000_000)]
    [InlineData(long.MaxValue)]
    public async Task A_retention_longer_than_the_age_of_the_clock_keeps_everything(long expiry)
    {
        using var kit = new LogTestKit { Time = new RunningTime() };
        await using var log = kit.Open(_directory);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => LogTestKit.Append(log, (ulong)number)));
        log.Settings = log.Settings with { ExpiryMicroseconds = (ulong)expiry };

        await Trim(log, kit.Time);

        Assert.Equal(100, LogTestKit.Read(log, 0).Count);
    }

    [Fact]
    public async Task Messages_of_a_clock_that_was_ahead_expire_like_others()
    {
        const long tenYears = 10L * 365 * 24 * 3600 * 1_000_000;
        const ulong hour = 3_600_000_000;
        var time = new StepTime { Microseconds = tenYears };
        using var kit = new LogTestKit { Time = time };
        await using (var log = kit.Open(_directory))
        {
            await LogTestKit.Append(log, 1);
            time.Microseconds = 1_000_000;
            await LogTestKit.Append(log, 2);

            // While the clock may be wrong, it must not change timestamps.
            await log.TrimAsync(new RetentionTime(1_000_000, IsCertain: false));
            Assert.Equal(0UL, log.OffsetAt(tenYears));

            await log.TrimAsync(new RetentionTime(2_000_000, IsCertain: true));
            await LogTestKit.Append(log, 3);
        }

        time.Microseconds += (long)hour;
        await using var again = kit.Open(_directory);
        await LogTestKit.Append(again, 4);
        again.Settings = again.Settings with { ExpiryMicroseconds = hour };
        Assert.Equal(4, LogTestKit.Read(again, 0).Count);
        await again.TrimAsync(new RetentionTime(2_000_000 + hour + 1, IsCertain: false));

        Assert.Equal([3UL, 4UL], LogTestKit.Read(again, 0).Select(message => message.Content));
    }

    [Fact]
    public async Task Bytes_that_are_not_messages_are_refused_and_change_nothing()
    {
        await using var log = _kit.Open(_directory);
        var message = LogTestKit.Message(1, 1);

        await Assert.ThrowsAsync<ArgumentException>(() => log.AppendAsync(message, 2));
        await Assert.ThrowsAsync<ArgumentException>(() => log.AppendAsync(message, 0));
        await Assert.ThrowsAsync<ArgumentException>(() => log.AppendAsync(message.AsMemory(0, 63), 1));
        await Assert.ThrowsAsync<ArgumentException>(() => log.AppendAsync(message.AsMemory(0, 100), 1));

        Assert.Equal(0UL, log.NextOffset);
    }

    [Fact]
    public async Task A_closed_log_rejects_appends_and_has_finished_the_accepted_ones()
    {
        var log = _kit.Open(_directory);
        var accepted = Enumerable.Range(0, 50).Select(number => LogTestKit.Append(log, (ulong)number)).ToArray();
        await log.DisposeAsync();

        await Task.WhenAll(accepted);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => LogTestKit.Append(log, 1));
    }

    private static Task<int> Trim(PartitionLog log, TimeProvider time) => log.TrimAsync(new RetentionTime(IggyTime.ToMicroseconds(time.GetUtcNow()), IsCertain: false));

    /// <summary>A clock that returns a different time for each reading.</summary>
    private sealed class RunningTime : TimeProvider
    {
        private long _microseconds = 1_700_000_000_000_000;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(Interlocked.Increment(ref _microseconds) * 10);
    }

    private sealed class StepTime : TimeProvider
    {
        public long Microseconds { get; set; }

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch.AddTicks(Microseconds * 10);
    }
}
