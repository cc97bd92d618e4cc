using System.Collections.Concurrent;
using Chirps.Iggy.Embedded.Log;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class LogCommitterTests
{
    [Fact]
    public async Task A_log_that_has_more_work_when_the_committer_stops_is_finished()
    {
        using var folder = new LogFolder();
        using var kit = new LogTestKit();
        var log = kit.Open(folder);
        Task<AppendResult>? second = null;

        await log.AppendAsync(LogTestKit.Message(0, 0), 1, stored: () =>
        {
            second = LogTestKit.Append(log, 1);
            PrivateField.Get<BlockingCollection<PartitionLog>>(kit.Committer, "_ready").CompleteAdding(); // the first step of Dispose
        });

        Assert.Equal(1UL, (await second!).FirstOffset);
    }

    [Fact]
    public async Task An_unexpected_exception_fails_its_append_and_the_log_continues()
    {
        using var folder = new LogFolder();
        using var kit = new LogTestKit();
        await using var log = kit.Open(folder);

        await Assert.ThrowsAsync<LogFailedException>(() => log.AppendAsync(LogTestKit.Message(0, 0), 1, stored: static () => throw new InvalidOperationException()));

        Assert.Equal(1UL, (await LogTestKit.Append(log, 1)).FirstOffset);
    }
}
