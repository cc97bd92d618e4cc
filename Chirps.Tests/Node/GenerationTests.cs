using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Tests.Node;

/// <summary>Nodes that restart with another clock or data directory.</summary>
[Trait("Group", "waits")]
public sealed class GenerationTests : IAsyncLifetime
{
    private const ulong YearsAhead = 4_100_000_000_000;

    private readonly MeshFixture _mesh = new();

    private string Kept => Path.Combine(_mesh.Directory, "generation-c");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _mesh.DisposeAsync().AsTask();

    [Theory]
    [InlineData(MembershipCarrier.Quic, false)]
    [InlineData(MembershipCarrier.Quic, true)]
    [InlineData(MembershipCarrier.Udp, false)]
    [InlineData(MembershipCarrier.Udp, true)]
    [Expects(LogEvent.TwoProcessesClaimName, LogEvent.GenerationRaised, LogEvent.RejectedByMembers, LogEvent.ClockDiffers, "udp_packets_dropped:former_process")]
    public async Task A_node_with_lost_data_and_a_slow_clock_can_rejoin(MembershipCarrier carrier, bool leaves)
    {
        await File.WriteAllTextAsync(Kept, $"{YearsAhead} 0");
        var nodes = await _mesh.StartAsync(Options("a", carrier), Options("b", carrier), Options("c", carrier));
        await TalkAsync(nodes[0], nodes[2]);
        if (leaves)
        {
            await nodes[2].LeaveAsync(CancellationToken.None);
        }

        await nodes[2].DisposeAsync();
        await MeshFixture.Eventually("the others know that c is gone", () => nodes[..2].All(node => !IsMember(node, "c")));
        File.Delete(Kept);

        var options = Options("c", carrier);
        options.Mesh.Seeds.Nodes = [nodes[0].Membership.Self.Address.ToString()];
        var again = await _mesh.StartAsync(options);

        await MeshFixture.Eventually("c is a member again", () => nodes[..2].All(node => IsMember(node, "c")) && again.Health().IsReady);
        await TalkAsync(nodes[0], again);
        Assert.Equal(YearsAhead + 2, again.Membership.Self.Generation.Value);
        Assert.StartsWith($"{YearsAhead + 2} ", CheckedFile.Read(Kept, static _ => false).Text);
    }

    private static bool IsMember(MeshNode node, string name) => node.Membership.TryGet(MemberId.Parse(name), out var member) && member.IsPresent;

    private static async Task TalkAsync(MeshNode one, MeshNode other)
    {
        foreach (var (from, to) in new[] { (one, other), (other, one) })
        {
            using var subscription = to.Subscribe("t");

            // When a process takes a new generation, its connections are replaced, and unacknowledged messages end as Unknown.
            await MeshFixture.Eventually($"{to.Membership.Self.Id} gets a message", async () =>
                (await from.SendAsync(to.Membership.Self.Id, "hello"u8.ToArray(), Profile.Control, "t")).Outcome == Outcome.Delivered);
        }
    }

    private MeshOptions Options(string name, MembershipCarrier carrier)
    {
        var options = _mesh.Options(name);
        options.Swim.Carrier = carrier;
        return options;
    }
}
