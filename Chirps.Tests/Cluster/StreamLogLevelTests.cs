using Chirps.Tests.Fakes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Cluster;

public sealed class StreamLogLevelTests
{
    [Theory]
    [InlineData("", LogLevel.Information, false)]
    [InlineData("Orleans", LogLevel.Information, false)]
    [InlineData("Orleans.Streams", LogLevel.Information, true)]
    [InlineData("", LogLevel.Debug, true)]
    [Trait("Group", "waits")]
    public async Task The_start_of_each_queue_is_logged_only_on_request(string category, LogLevel level, bool isLogged)
    {
        var log = new RecordingLogger();

        await using var cluster = await SiloCluster.StartAsync(
            silos: 1,
            after: silo => silo.Services.AddLogging(logging => logging.AddProvider(new SingleLoggerProvider(log)).AddFilter(category, level)));

        Assert.Equal(isLogged, log.At(LogLevel.Information).Any(static line => line.StartsWith("Created PersistentStreamPullingAgent", StringComparison.Ordinal)));
    }

    [Fact]
    public void A_higher_level_still_hides_warnings()
    {
        var options = new LoggerFilterOptions().AddFilter("Orleans", LogLevel.Critical);

        new Grains.StreamLogLevel().PostConfigure(null, options);

        Assert.Single(options.Rules);
    }
}
