using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Quic;

namespace Chirps.Tests.Node;

[Trait("Group", "waits")]
public sealed class SlowMemberTests
{
    /// <summary>On a busy machine, a starting process sends messages while its membership loop still waits for the compiler.</summary>
    [Theory]
    [InlineData(TransportProvider.Auto)]
    [InlineData(TransportProvider.Tcp)]
    [Expects("message_drops:not_connected")] // it still sends when its death closes the connection
    public async Task A_member_whose_messages_arrive_gets_more_time_to_refute(TransportProvider transport)
    {
        await using var mesh = new MeshFixture();
        var options = mesh.Options("slow");
        options.Backends.Quic.Provider = transport;
        var nodes = await mesh.StartAsync(mesh.Options("observer"), options);
        var (observer, slow) = (nodes[0], nodes[1]);
        var id = slow.Membership.Self.Id;
        await MeshFixture.Eventually("it has answered a probe, so it counts as started", async () => (await observer.EvidenceAsync(id))?.RoundTrip is not null);

        using var subscription = observer.Subscribe("work");
        using var pause = await MembershipPause.BeginAsync(slow);
        await MeshFixture.Eventually("it is declared dead in the end", async () =>
        {
            while (subscription.Messages.TryRead(out var message))
            {
                message.Dispose();
            }

            _ = await slow.SendAsync(observer.Membership.Self.Id, new byte[1], Profile.Ephemeral, "work");
            return observer.Membership.TryGet(id, out var member) && member.Status == MemberStatus.Dead;
        });

        var accusation = (await observer.EvidenceAsync(id))!.Accusations[^1];
        Assert.InRange(accusation.EndedAt!.Value - accusation.At, TimeSpan.FromSeconds(6), MeshFixture.WaitTimeout);
    }
}
