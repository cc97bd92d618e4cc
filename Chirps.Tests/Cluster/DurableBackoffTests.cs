using System.Diagnostics.Metrics;
using Chirps.Grains.DurableStream;
using Chirps.Iggy.Channels;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Tests.Cluster;

public sealed class DurableBackoffTests
{
    [Theory]
    [InlineData(0, 2)]
    [InlineData(7, 2)]
    [InlineData(7, int.MaxValue)]
    public void Attempts_while_a_silo_is_dead_neither_lengthen_the_pause_nor_use_up_the_limit(int unsettled, int limit)
    {
        using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        var attempt = 0;
        var options = new DurableStreamOptions { Server = null!, Node = static () => default, TriesMax = limit, IsUnsettled = () => attempt < unsettled };
        var backoff = new DurableBackoff(options, new DurableStreamMetrics(services.GetRequiredService<IMeterFactory>()));
        var message = new DurableMessage(null!, DurableToken.Delivered(0, 0, [1], null), new ChannelItem(0, 0, default, default!, [], [1]));
        DurableBackoff.CurrentCall = new DurableCall(ChirpsStreams.Durable("orders"), [message], 0, 1, static () => false);

        for (; attempt < unsettled; attempt++)
        {
            Assert.Equal(DurableBackoff.QuickPause(attempt), backoff.Next(attempt));
        }

        Assert.InRange(backoff.Next(attempt), options.RetryPauseMin * 0.75, options.RetryPauseMin * 1.25);
    }
}
