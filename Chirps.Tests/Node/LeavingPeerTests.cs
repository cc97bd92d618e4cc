using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Tests.Node;

/// <summary>A peer that has announced its leave still acknowledges messages for a moment.</summary>
[Collection(TimingGroup.Name)]
public sealed class LeavingPeerTests
{
    [Theory]
    [InlineData(true, Outcome.Delivered, FailureReason.None)]
    [InlineData(false, Outcome.Unknown, FailureReason.NodeDead)]
    public async Task A_send_in_flight_waits_briefly_for_a_peer_that_has_left(bool acknowledges, Outcome outcome, FailureReason reason)
    {
        await using var mesh = new MeshFixture();
        var nodes = await mesh.StartAsync("a", "b");
        var accepted = new TaskCompletionSource<bool?>();
        using var subscription = nodes[1].Subscribe("t");
        subscription.IsWanted = accepted.Task; // delays the acknowledgement
        var sending = nodes[0].SendAsync(MemberId.Parse("b"), default, Profile.Control, "t").AsTask();
        await subscription.Messages.WaitToReadAsync();

        await nodes[1].LeaveAsync();
        await nodes[0].Loop.RunAsync(static (_, _) => true, CancellationToken.None); // by its next turn, the loop has handled the leave
        if (acknowledges)
        {
            accepted.SetResult(true);
        }

        var result = await sending;
        Assert.Equal((outcome, reason), (result.Outcome, result.Reason));
    }
}
