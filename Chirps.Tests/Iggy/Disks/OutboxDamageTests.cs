using Chirps.Channels.Backend;
using Chirps.Channels.Queuing;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Iggy.Embedded;
using static Chirps.Tests.Iggy.Backend.OutboxKit;

namespace Chirps.Tests.Iggy.Disks;

/// <summary>A queued message is sent, or is reported as lost.</summary>
public sealed class OutboxDamageTests : IDisposable
{
    private static readonly string[] _all = ["0", "1", "2", "3", "4", "5"];
    private static readonly string[] _waiting = ["1", "2", "4", "5"];

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-outbox-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(StoredFiles.Ways), MemberType = typeof(StoredFiles))]
    public async Task Only_a_damaged_segment_loses_messages_and_the_log_and_the_check_say_so(string how)
    {
        await FillAsync();
        var intact = DiskImage.Of(_directory);
        Assert.All(DurableFiles.CheckOutbox(_directory), static finding => Assert.Equal(FileVerdict.Intact, finding.Verdict));
        foreach (var file in Directory.GetFiles(_directory, "*", SearchOption.AllDirectories))
        {
            intact.WriteTo(_directory);
            StoredFiles.Break(file, how);
            var damaged = DiskImage.Of(_directory).ToString();
            var verdict = DurableFiles.CheckOutbox(_directory).Max(static finding => finding.Verdict);
            Assert.Equal(damaged, DiskImage.Of(_directory).ToString());

            using var log = new WarningLog();
            await using var outbox = Open(_directory, log);
            var lost = _waiting.Except(Texts(outbox)).Count();

            Assert.Equal((file, lost > 0), (file, verdict == FileVerdict.Loss));

            // Half of an end mark is a valid one of version 0.2.
            Assert.True(verdict != FileVerdict.Intact || how == "missing" || (how, Path.GetFileName(file)) == ("cut", "end.mark"), file);
            Assert.True(lost == 0 || file.EndsWith(".log", StringComparison.Ordinal), file);
            Assert.Equal((file, lost > 0), (file, log.Texts.Any(text => text.StartsWith($"Lost {lost} messages", StringComparison.Ordinal))));
        }
    }

    [Theory]
    [InlineData("0*", true)]
    [InlineData("*", false)]
    public async Task The_loss_of_all_segments_is_reported_once(string deleted, bool isCounted)
    {
        await FillAsync();
        Array.ForEach(Directory.GetFiles(Path.Combine(_directory, "log"), deleted), File.Delete);
        using var log = new WarningLog();

        await Open(_directory, log).DisposeAsync();
        await Open(_directory, log).DisposeAsync();

        Assert.Equal(1, log.Count(LogEvent.OutboxSegmentsMissing));
        Assert.Equal(isCounted, log.Texts.Any(static text => text.StartsWith("Lost 4 messages", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task A_segment_that_is_cut_after_a_kill_is_reported_as_a_possible_loss()
    {
        await FillAsync();
        File.Delete(Path.Combine(_directory, "log", "end.mark"));
        var last = Directory.GetFiles(Path.Combine(_directory, "log"), "*.log").Max()!;
        await File.WriteAllBytesAsync(last, (await File.ReadAllBytesAsync(last))[..^10]);
        using var log = new WarningLog();

        await Open(_directory, log).DisposeAsync();

        Assert.Contains("confirmed messages from offset 5 on are lost", Assert.Single(log.Texts), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_positions_of_a_released_version_are_used_and_get_a_checksum()
    {
        await FillAsync();
        var today = DiskImage.Of(_directory).ToString();
        await File.WriteAllTextAsync(Path.Combine(_directory, "position"), "1");
        await File.WriteAllTextAsync(Path.Combine(_directory, "behind"), "3 4");

        await Open(_directory).DisposeAsync();

        Assert.Equal(today, DiskImage.Of(_directory).ToString());
    }

    [Fact]
    public async Task An_outbox_on_a_full_disk_does_not_claim_to_have_space()
    {
        using var disk = new SimulatedFileSystem(_directory);
        await using var outbox = Open(_directory);
        disk.Fault = static operation => operation.StartsWith("sync", StringComparison.Ordinal) ? new IOException("No space left on device", 28) : null;
        Assert.False(await Append(outbox, "0"));
        Assert.EndsWith("its disk was full", outbox.Condition, StringComparison.Ordinal);

        disk.Fault = static _ => null;
        Assert.True(await Append(outbox, "1"));
        Assert.Equal("has space left", outbox.Condition);
    }

    [Fact]
    public async Task The_wait_for_an_empty_outbox_ends_with_its_last_message()
    {
        await FillAsync();
        await using var outbox = Open(_directory);
        var emptied = outbox.WaitUntilEmptyAsync(CancellationToken.None);

        Remove(outbox, "1");
        Assert.False(emptied.IsCompleted);
        Remove(outbox, _all);

        await emptied.WaitAsync(Node.MeshFixture.WaitTimeout);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Group", "histories")]
    public Task Queued_messages_survive_a_fault_at_every_operation(bool cutsPower) => DiskTrial.RepeatAsync(async trial =>
    {
        var queued = new List<string>();
        await trial.RunAsync(async () =>
        {
            await using var outbox = Open(trial.Root);
            foreach (var text in _all[..4])
            {
                queued.AddRange(await Append(outbox, text) ? [text] : []);
            }

            foreach (var text in queued.Take(2).Reverse().ToArray())
            {
                queued.Remove(text);
                Remove(outbox, text);
            }
        });
        await trial.VerifyAsync(async () =>
        {
            using var log = new WarningLog();
            await using var outbox = Open(trial.Root, log);
            Assert.Equal(queued, Texts(outbox).Where(queued.Contains));
            Assert.True(log.Texts.Count == log.Count(LogEvent.LogEndRemoved), string.Join('\n', log.Texts));
        });
    }, cutsPower);

    /// <summary>Opens an outbox with two messages in each segment.</summary>
    private static Outbox Open(string directory, WarningLog? log = null) => new(directory, 100, 1 << 20, TimeProvider.System, log ?? new WarningLog(), OutboxLosses, segmentBytes: 600);

    private async Task FillAsync()
    {
        await using var outbox = Open(_directory);
        await Append(outbox, _all);
        Remove(outbox, [.. _all.Except(_waiting)]);
    }
}
