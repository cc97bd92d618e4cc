using Chirps.Engine.Membership;
using Chirps.Node.Requests;
using Microsoft.Extensions.Time.Testing;

namespace Chirps.Tests.Node;

public sealed class LateAnnouncementTests
{
    [Fact]
    public async Task A_new_member_whose_key_values_are_late_gets_the_requests_that_have_time()
    {
        await using var mesh = new MeshFixture();
        var late = await mesh.StartAsync(mesh.Options("late"));
        await using var answering = new NodeRequests(late);
        answering.Respond("t", static request =>
        {
            request.Answer(RequestKind.Answer, default);
            return true;
        });
        await late.DeleteStateAsync(NodeRequests.KeyPrefix);
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow); // stands still, so the member stays new
        var node = await mesh.StartAsync(mesh.Options("a", late.Membership.Self.Address.ToString()), clock: clock);
        await using var asking = new NodeRequests(node);
        await MeshFixture.Eventually("it knows the member", () => node.Membership.Count(MemberStatus.Alive) == 2);

        // Others see the key until its deletion is signed.
        await MeshFixture.Eventually("it knows the deletion", () => asking.Announces(late.Membership.Self.Id, "t") && !asking.Announces(late.Membership.Self.Id, ""));

        var pending = asking.AskAsync(late.Membership.Self.Id, "t", default, MeshFixture.WaitTimeout, CancellationToken.None);
        using var hasty = await asking.AskAsync(late.Membership.Self.Id, "t", default, TimeSpan.FromSeconds(1), CancellationToken.None).WaitAsync(MeshFixture.WaitTimeout);
        await late.SetStateAsync(NodeRequests.KeyPrefix, default);

        using var answer = await pending.WaitAsync(MeshFixture.WaitTimeout);
        Assert.Equal((RequestOutcome.NoHandler, RequestOutcome.Answered), (hasty.Outcome, answer.Outcome));
    }
}
