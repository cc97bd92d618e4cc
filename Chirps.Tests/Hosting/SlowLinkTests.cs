using System.Diagnostics;
using Chirps.Quic;
using Chirps.Testing;
using Chirps.Tests.Node;

namespace Chirps.Tests.Hosting;

public sealed class SlowLinkTests
{
    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    [Trait("Group", "waits")]
    public async Task No_round_trip_over_a_slow_link_is_shorter_than_its_two_delays(TransportProvider provider)
    {
        await using var mesh = await TestMesh.StartAsync(2, options: options =>
        {
            MeshFixture.UseLongTimeouts(options);
            options.Backends.Quic.Provider = provider;
        });
        using var greetings = mesh[1].Subscribe<string>("greetings", static (_, _, _) => ValueTask.CompletedTask);
        var each = TimeSpan.FromMilliseconds(8.5); // timers count whole milliseconds
        mesh.Slow(0, 1, each);

        for (var trip = 0; trip < 40; trip++)
        {
            var start = Stopwatch.GetTimestamp();
            var receipt = await mesh[0].SendToAsync(mesh[1].Self.Id, "hello", MessageProfile.Control, "greetings");

            Assert.InRange(Stopwatch.GetElapsedTime(start), 2 * each, TimeSpan.MaxValue);
            Assert.Equal(SendOutcome.Delivered, receipt.Outcome);
        }
    }
}
