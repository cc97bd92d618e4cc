using Chirps.Iggy.Embedded.Log;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class LogFaultTests : IDisposable
{
    private readonly LogTestKit _kit = new();
    private readonly LogFolder _directory = new();

    public void Dispose()
    {
        _kit.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_torn_frame_is_truncated_and_everything_before_it_is_kept()
    {
        var first = LogSegment.NameOf(0);
        var log = _kit.Open(_directory);
        await LogTestKit.Append(log, 1);
        await LogTestKit.Append(log, 2);
        var end = (int)_directory[first].Length;
        await LogTestKit.Append(log, 3);
        var full = _directory.Disk.Cached().Entries.Single().Bytes!;

        for (var length = end; length < full.Length; length++)
        {
            using var torn = new LogFolder();
            torn.Open().Create(first).Write(full.AsSpan(0, length), 0);
            await using var opened = _kit.Open(torn);
            Assert.Equal([1UL, 2UL], LogTestKit.Read(opened, 0).Select(message => message.Content));
            Assert.Equal(length - end, opened.TornBytes);
            Assert.Equal(2UL, (await LogTestKit.Append(opened, 4)).FirstOffset);
        }
    }

    [Fact]
    public async Task Any_bit_flip_in_a_confirmed_message_is_detected_and_later_messages_are_readable()
    {
        var first = LogSegment.NameOf(0);
        var log = _kit.Open(_directory);
        await LogTestKit.Append(log, 0);
        var start = _directory[first].Length;
        await LogTestKit.Append(log, 1);
        var end = _directory[first].Length;
        await LogTestKit.Append(log, 2);
        await LogTestKit.Append(log, 3);

        for (var position = start; position < end; position++)
        {
            _directory.FlipBit(first, position, (int)position % 8);
            using var copy = Copy(_directory);
            await using var opened = _kit.Open(copy);
            Assert.Equal([(0UL, 0UL)], LogTestKit.Read(opened, 0));
            var refusal = Assert.Throws<LogCorruptException>(() => LogTestKit.Read(opened, 1));
            Assert.Equal((1UL, 2UL), (refusal.Offset, refusal.NextOffset));
            Assert.Equal([(2UL, 2UL), (3UL, 3UL)], LogTestKit.Read(opened, 2));
            Assert.Equal([(1UL, 2UL)], opened.Gaps);
            Assert.Equal(4UL, opened.NextOffset);
            _directory.FlipBit(first, position, (int)position % 8);
        }
    }

    [Fact]
    public async Task A_bit_flip_while_the_log_is_open_is_detected_too()
    {
        await using var log = _kit.Open(_directory);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(number => LogTestKit.Append(log, (ulong)number)));
        _directory.FlipBit(LogSegment.NameOf(0), FrameHeader.Bytes + 70, 3);

        Assert.Throws<LogCorruptException>(() => LogTestKit.Read(log, 0));
        Assert.NotEmpty(LogTestKit.Read(log, 1));
    }

    [Fact]
    public async Task Damage_at_the_end_after_a_clean_stop_is_a_gap_and_its_offsets_are_not_used_again()
    {
        await using (var log = _kit.Open(_directory))
        {
            await LogTestKit.Append(log, 0);
            await LogTestKit.Append(log, 1);
        }

        _directory.FlipBit(LogSegment.NameOf(0), _directory[LogSegment.NameOf(0)].Length - 1, 0);
        for (var restart = 0; restart < 2; restart++)
        {
            await using var again = _kit.Open(_directory);
            Assert.Equal([(0UL, 0UL)], LogTestKit.Read(again, 0));
            var refusal = Assert.Throws<LogCorruptException>(() => LogTestKit.Read(again, 1));
            Assert.Equal(2UL, refusal.NextOffset);
            Assert.Equal(2UL + (ulong)restart, (await LogTestKit.Append(again, 2)).FirstOffset);
        }
    }

    [Fact]
    public async Task A_missing_or_damaged_index_is_rebuilt()
    {
        await using (var log = _kit.Open(_directory))
        {
            await Task.WhenAll(Enumerable.Range(0, 200).Select(number => LogTestKit.Append(log, (ulong)number)));
        }

        var indexes = _directory.Open().Files().Where(name => name.EndsWith(".index", StringComparison.Ordinal)).Order(StringComparer.Ordinal).ToArray();
        _directory.Open().Delete(indexes[0]);
        _directory.FlipBit(indexes[1], 60, 1);

        await using var again = _kit.Open(_directory);
        Assert.Equal(200, LogTestKit.Read(again, 0).Count);
        Assert.Equal(((ulong)60, (ulong)60), LogTestKit.Read(again, 60)[0]);
    }

    [Fact]
    public async Task A_full_disk_rejects_appends_and_the_log_recovers_when_space_is_available()
    {
        await using var log = _kit.Open(_directory);
        await LogTestKit.Append(log, 0);
        for (var bytes = 8; bytes < 200; bytes += 8)
        {
            _directory.WritesLeft = 0;
            await Assert.ThrowsAsync<DiskFullException>(() => LogTestKit.Append(log, 99, bytes));
        }

        _directory.WritesLeft = int.MaxValue;
        Assert.Equal(1UL, (await LogTestKit.Append(log, 1)).FirstOffset);
        Assert.Equal([0UL, 1UL], LogTestKit.Read(log, 0).Select(message => message.Content));
    }

    [Fact]
    public async Task An_append_is_rejected_if_a_new_segment_does_not_fit_and_the_log_recovers()
    {
        await using var log = _kit.Open(_directory);
        await LogTestKit.Append(log, 0, payloadBytes: 3900);
        _directory.WritesLeft = 0;
        await Assert.ThrowsAsync<DiskFullException>(() => LogTestKit.Append(log, 99, payloadBytes: 3900));

        _directory.WritesLeft = int.MaxValue;
        Assert.Equal(1UL, (await LogTestKit.Append(log, 1, payloadBytes: 3900)).FirstOffset);
        Assert.Equal([0UL, 1UL], LogTestKit.Read(log, 0).Select(message => message.Content));
    }

    [Fact]
    public async Task A_failed_sync_never_succeeds_later_and_no_confirmed_message_is_lost()
    {
        var log = _kit.Open(_directory);
        await LogTestKit.Append(log, 0);
        _directory.FailingSyncs = 2;
        await Assert.ThrowsAsync<LogFailedException>(() => LogTestKit.Append(log, 98));
        await Assert.ThrowsAsync<LogFailedException>(() => LogTestKit.Append(log, 99));
        var after = await LogTestKit.Append(log, 1);

        _directory.LosePower(new Chirps.Engine.Time.SeededRandom(5));
        await using var again = _kit.Open(_directory);

        Assert.Equal(1UL, after.FirstOffset);
        Assert.Equal([0UL, 1UL], LogTestKit.Read(again, 0).Select(message => message.Content));
    }

    [Fact]
    public async Task Messages_confirmed_before_a_failed_sync_are_copied_to_another_file()
    {
        using var kit = new LogTestKit { Settings = _kit.Settings with { Durability = Durability.Interval } };
        var log = kit.Open(_directory);
        await LogTestKit.Append(log, 0);
        await log.SyncAsync();
        await LogTestKit.Append(log, 1);
        _directory.FailingSyncs = 1;
        await Assert.ThrowsAsync<LogFailedException>(() => log.SyncAsync());
        Assert.Equal([0UL, 1UL], LogTestKit.Read(log, 0).Select(message => message.Content));

        await log.SyncAsync();
        _directory.LosePower(new Chirps.Engine.Time.SeededRandom(5));
        await using var again = kit.Open(_directory);
        Assert.Equal([0UL, 1UL], LogTestKit.Read(again, 0).Select(message => message.Content));
    }

    [Fact]
    public async Task A_failed_write_that_cannot_be_truncated_abandons_the_file()
    {
        await using var log = _kit.Open(_directory);
        await LogTestKit.Append(log, 0);
        (_directory.WritesLeft, _directory.FailsToTruncate) = (0, true);
        await Assert.ThrowsAsync<LogFailedException>(() => LogTestKit.Append(log, 99));

        (_directory.WritesLeft, _directory.FailsToTruncate) = (int.MaxValue, false);
        await LogTestKit.Append(log, 1);
        Assert.Equal([0UL, 1UL], LogTestKit.Read(log, 0).Select(message => message.Content));
    }

    [Fact]
    public async Task A_segment_whose_creation_failed_hides_no_later_message_after_a_power_failure()
    {
        var log = _kit.Open(_directory);
        await LogTestKit.Append(log, 0);
        _directory.Disk.Fault = static operation => operation == "sync ." ? new IOException("The disk does not answer.") : null;
        await Assert.ThrowsAsync<LogFailedException>(() => LogTestKit.Append(log, 99, payloadBytes: 3900));
        _directory.Disk.Fault = static _ => null;
        await LogTestKit.Append(log, 1);

        foreach (var state in _directory.Disk.AfterPowerFailure(seed: 1, randomStates: 0))
        {
            _directory.Disk.Boot(state);
            await using var again = _kit.Open(_directory);
            Assert.Equal([0UL, 1UL], LogTestKit.Read(again, 0).Select(message => message.Content));
        }
    }

    [Fact]
    public void A_sync_that_fails_when_a_file_gives_up_its_descriptor_fails_its_next_sync()
    {
        var directory = new DiskDirectory(_directory.Disk.Root, new OpenFiles(1));
        using var first = directory.Create("first");
        first.Write([1], 0);
        _directory.FailingSyncs = 1;

        using var second = directory.Create("second");

        Assert.Equal(1, _directory.Syncs);
        Assert.Throws<IOException>(first.Sync);
    }

    private static LogFolder Copy(LogFolder directory)
    {
        var copy = new LogFolder();
        copy.Disk.Boot(directory.Disk.Cached());
        return copy;
    }
}
