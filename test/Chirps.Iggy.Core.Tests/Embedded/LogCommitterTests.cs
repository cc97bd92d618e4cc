using System.Collections.Concurrent;
using Chirps.Iggy.Embedded.Log;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Iggy.Embedded;

public sealed class LogCommitterTests
{
    [Fact]
    public async Task A_log_that_has_more_work_when_the_committer_stops_is_finished()
    {
        using var kit = new LogTestKit();
        var log = kit.Open(new FaultyDirectory());
        Task<AppendResult>? second = null;

        await log.AppendAsync(LogTestKit.Message(0, 0), 1, stored: () =>
        {
            second = LogTestKit.Append(log, 1);
            PrivateField.Get<BlockingCollection<PartitionLog>>(kit.Committer, "_ready").CompleteAdding(); // the first step of Dispose
        });

        Assert.Equal(1UL, (await second!).FirstOffset);
    }
}
