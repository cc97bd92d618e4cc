using Chirps.Iggy.Adapter;

namespace Chirps.Tests.Iggy.Backend;

public sealed class ServerLimitsTests
{
    private readonly WarningLog _log = new();

    [Fact]
    public void Channels_are_reported_once_each_time_they_reach_80_percent_of_the_limit()
    {
        var limits = new ServerLimits(_log);

        var warnings = Array.ConvertAll([3276, 3277, 4000, 3276, 3277], (int count) =>
        {
            limits.Check("s", Names("channel", count), offsetsOfNode: 1);
            return _log.Count(LogEvent.NearChannelLimit);
        });

        Assert.Equal([0, 1, 1, 1, 2], warnings);
    }

    [Theory]
    [InlineData(9, 0)]
    [InlineData(11, 1)]
    public void Offsets_are_estimated_from_the_inboxes(int offsetsOfNode, int warnings)
    {
        new ServerLimits(_log).Check("s", [.. Names("chirps.inbox.node", 300), .. Names("channel", 300)], offsetsOfNode);

        Assert.Equal(warnings, _log.Count(LogEvent.NearOffsetLimit));
    }

    private static string[] Names(string prefix, int count) => [.. Enumerable.Range(0, count).Select(number => $"{prefix}{number}")];
}
