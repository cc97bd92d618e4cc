using Chirps.Iggy.Embedded.Log;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Iggy.Embedded;

/// <summary>The log in the real file system.</summary>
public sealed class RealDiskTests : IDisposable
{
    private readonly string _directory = Directory.CreateDirectory(Path.Combine(TestEnvironment.DiskDirectory, $"chirps-log-{Guid.NewGuid():N}")).FullName;
    private readonly LogTestKit _kit = new();

    public void Dispose()
    {
        _kit.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Theory]
    [InlineData(Durability.Fsync)]
    [InlineData(Durability.Interval)]
    [InlineData(Durability.None)]
    public async Task Messages_survive_a_restart(Durability durability)
    {
        using var kit = new LogTestKit { Settings = _kit.Settings with { Durability = durability } };
        await using (var log = kit.Open(new DiskDirectory(_directory)))
        {
            await Task.WhenAll(Enumerable.Range(0, 300).Select(number => LogTestKit.Append(log, (ulong)number)));
            await log.RemoveSegmentsAsync(1);
        }

        await using var again = kit.Open(new DiskDirectory(_directory));
        Assert.True(again.StartOffset > 0);
        Assert.Equal(300UL, again.NextOffset);
        Assert.Equal(300 - (int)again.StartOffset, LogTestKit.Read(again, 0).Count);
    }

    [Fact]
    public async Task Readers_see_whole_messages_while_segments_come_and_go()
    {
        await using var log = _kit.Open(new DiskDirectory(_directory));
        var appending = Task.Run(async () =>
        {
            for (var number = 0; number < 2000; number += 50)
            {
                await Task.WhenAll(Enumerable.Range(number, 50).Select(content => LogTestKit.Append(log, (ulong)content)));
                await log.RemoveSegmentsAsync(2);
            }
        });

        while (!appending.IsCompleted)
        {
            Assert.All(LogTestKit.Read(log, log.StartOffset), message => Assert.Equal(message.Offset, message.Content));
        }

        await appending;
    }

    [Fact]
    public async Task Compaction_replaces_segments_that_are_open()
    {
        await using (var log = _kit.Open(new DiskDirectory(_directory)))
        {
            for (var number = 0UL; number < 200; number++)
            {
                await LogTestKit.Append(log, number);
            }

            var bytes = log.SizeBytes;

            await log.CompactAsync(static (from, to) => to == from + 1 && from % 20 != 3);

            Assert.InRange(log.SizeBytes, 1, bytes / 2);
        }

        await using var again = _kit.Open(new DiskDirectory(_directory));
        Assert.Equal(10, LogTestKit.Read(again, 0).Count(static message => message.Content % 20 == 3));
        Assert.Empty(Directory.GetFiles(_directory, "*.replaced"));
    }

    /// <summary>The step with which a segment is rescued after a failed sync.</summary>
    [Fact]
    public void An_open_file_is_replaced_again_and_again_and_its_reader_keeps_the_old_content()
    {
        var directory = new DiskDirectory(_directory);
        using var first = Create(directory, "segment", 1);
        using var second = Create(directory, "new", 2);
        directory.Rename("new", "segment");
        using var third = Create(directory, "new", 3);

        directory.Rename("new", "segment");

        using var current = directory.Open("segment");
        Assert.Equal([1, 2, 3], new[] { first, second, current }.Select(ContentOf));
        Assert.Equal(["segment"], directory.Files());
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public void A_crash_while_an_open_file_is_replaced_leaves_the_old_or_the_new_one(bool isNewInPlace, int expected)
    {
        File.WriteAllBytes(Path.Combine(_directory, "segment~638000000000000000.replaced"), [1]);
        File.WriteAllBytes(Path.Combine(_directory, isNewInPlace ? "segment" : "new"), [2]);

        using var file = new DiskDirectory(_directory).Open("segment");

        Assert.Equal(expected, ContentOf(file));
        Assert.Empty(Directory.GetFiles(_directory, "*.replaced"));
    }

    [Fact]
    public async Task A_full_file_system_rejects_appends_and_the_log_recovers_when_space_is_available()
    {
        using var disk = SmallDisk.Mount(_directory, megabytes: 1);
        if (disk is null)
        {
            return;
        }

        using var kit = new LogTestKit { Settings = new LogSettings() };
        await using var log = kit.Open(new DiskDirectory(Path.Combine(_directory, "log")));
        var stored = 0UL;
        await Assert.ThrowsAsync<DiskFullException>(async () =>
        {
            for (; stored < 2000; stored++)
            {
                await LogTestKit.Append(log, stored, payloadBytes: 1000);
                if (stored == 100)
                {
                    disk.Fill();
                }
            }
        });
        await Assert.ThrowsAsync<DiskFullException>(() => LogTestKit.Append(log, 99_999, payloadBytes: 100_000));

        disk.Free();
        Assert.Equal(stored, (await LogTestKit.Append(log, stored)).FirstOffset);
        Assert.Equal(stored + 1, (ulong)LogTestKit.Read(log, 0).Count);
    }

    private static DiskFile Create(DiskDirectory directory, string name, byte content)
    {
        var file = directory.Create(name);
        file.Write([content], 0);
        return file;
    }

    private static int ContentOf(IDataFile file)
    {
        var content = new byte[1];
        Assert.Equal(1, file.Read(content, 0));
        return content[0];
    }
}
