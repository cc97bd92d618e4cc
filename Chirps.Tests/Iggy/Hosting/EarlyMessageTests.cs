using Chirps.Channels.Monitoring;
using Chirps.Node;
using Chirps.Tests.Iggy.Backend;
using Chirps.Tests.Node;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>Messages that are sent while no server runs.</summary>
public sealed class EarlyMessageTests
{
    [Fact]
    public async Task The_first_message_is_stored_or_queued_although_the_server_needs_longer_to_start_than_a_send_may_take()
    {
        await using var mesh = new DurableMesh();
        var options = mesh.Options("a");
        options.Backends.Iggy.SendTimeout = TimeSpan.FromMilliseconds(1);
        var node = await mesh.StartAsync(options);

        var receipt = await mesh.Channels(node).PublishAsync("orders", "0"u8.ToArray());

        Assert.Contains(receipt.Outcome, new[] { Outcome.Persisted, Outcome.Queued });
    }

    [Fact]
    [Expects(LogEvent.OutboxOrphaned, LogEvent.DataOfOtherNode)]
    public async Task Queued_messages_of_a_node_that_does_not_start_again_cause_a_warning()
    {
        await using var mesh = new DurableMesh();
        foreach (var (name, count) in new[] { ("second", 20), ("third", 0) })
        {
            var options = mesh.Options(name);
            options.Backends.Iggy.Host = false;
            await using var gone = await mesh.StartAsync(options);
            Assert.All(await Task.WhenAll(Enumerable.Range(0, count).Select(number => mesh.PublishAsync(gone, number))), static receipt => Assert.Equal(Outcome.Queued, receipt.Outcome));
        }

        var (time, log) = (new FakeTimeProvider(), new WarningLog());
        await using var watch = new OrphanedOutboxes(await mesh.StartAsync(mesh.Options("first")), time, log);

        await MeshFixture.Eventually("it warns", () =>
        {
            time.Advance(OrphanedOutboxes.FirstPause);
            return log.Texts.Count > 0;
        });
        Assert.Matches(@"outbox.second has 20 queued messages .* to second$", Assert.Single(log.Texts));
    }
}
