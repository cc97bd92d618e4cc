using Chirps.Engine.Time;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class LogCompactionTests : IDisposable
{
    private const int Messages = 400;

    private readonly LogTestKit _kit = new();

    public void Dispose() => _kit.Dispose();

    public static TheoryData<int> Steps => [.. Enumerable.Range(0, 60)];

    [Fact]
    public async Task Compaction_reclaims_obsolete_messages_and_keeps_the_offsets_of_others()
    {
        using var disk = new LogFolder();
        await using var log = _kit.Open(disk);
        await AppendAsync(log);
        var (bytes, segments) = (log.SizeBytes, log.SegmentCount);

        await log.CompactAsync(IsGone);

        Assert.Equal(Needed, LogTestKit.Read(log, 0).Where(message => IsNeeded(message.Offset)));
        Assert.InRange(log.SizeBytes, 1, bytes / 4);
        Assert.InRange(log.SegmentCount, 1, segments / 4);
        Assert.Equal((ulong)Messages, (await LogTestKit.Append(log, 1)).FirstOffset);
    }

    [Theory]
    [MemberData(nameof(Steps))]
    [Trait("Group", "histories")]
    public async Task A_power_failure_at_any_step_loses_no_needed_message(int step)
    {
        using var disk = new LogFolder();
        var log = _kit.Open(disk);
        await AppendAsync(log);

        var left = step;
        disk.Disk.Fault = operation =>
        {
            left -= operation.StartsWith("write", StringComparison.Ordinal) ? 0 : 1;
            disk.Disk.IsOff = left < 0;
            return null;
        };
        _ = await Record.ExceptionAsync(() => log.CompactAsync(IsGone));
        disk.Disk.Fault = static _ => null;
        disk.LosePower(new SeededRandom((ulong)step));

        await using var again = _kit.Open(disk);
        Assert.Empty(again.Gaps);
        Assert.Equal(Needed, LogTestKit.Read(again, 0).Where(message => IsNeeded(message.Offset)));
        await again.CompactAsync(IsGone);
        Assert.Equal(Needed, LogTestKit.Read(again, 0).Where(message => IsNeeded(message.Offset)));
        Assert.Equal((ulong)Messages, again.NextOffset);
    }

    private static IEnumerable<(ulong Offset, ulong Content)> Needed => Enumerable.Range(0, Messages).Select(number => ((ulong)number, (ulong)number)).Where(message => IsNeeded(message.Item1));

    private static bool IsNeeded(ulong offset) => offset % 20 == 3;

    private static bool IsGone(ulong from, ulong to) => to == from + 1 && !IsNeeded(from);

    private static async Task AppendAsync(Chirps.Iggy.Embedded.Log.PartitionLog log)
    {
        for (var number = 0; number < Messages; number += 20)
        {
            await Task.WhenAll(Enumerable.Range(number, 20).Select(content => LogTestKit.Append(log, (ulong)content)));
        }
    }
}
