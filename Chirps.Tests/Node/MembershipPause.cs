using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Tests.Fakes;

namespace Chirps.Tests.Node;

/// <summary>Blocks the membership loop of a node. Its transport still works.</summary>
internal static class MembershipPause
{
    /// <summary>Blocks the loop until the result is disposed.</summary>
    public static async Task<ThreadHold> BeginAsync(MeshNode node)
    {
        var hold = new ThreadHold();
        Assert.True(node.Loop.TryPost((_, _) => hold.Hold()));
        await hold.Held;
        return hold;
    }

    /// <summary>Blocks the loop, and waits until other nodes have declared the node dead.</summary>
    public static async Task<ThreadHold> UntilDeadAsync(MeshNode node, params MeshNode[] observers)
    {
        var hold = await BeginAsync(node);
        foreach (var observer in observers)
        {
            await MeshFixture.Eventually("it is declared dead", () => observer.Membership.TryGet(node.Membership.Self.Id, out var member) && member.Status == MemberStatus.Dead);

            // The view changes first. By the next turn of its loop, the observer has also closed the connection.
            await observer.Loop.RunAsync(static (_, _) => true, CancellationToken.None).WaitAsync(MeshFixture.WaitTimeout);
        }

        return hold;
    }
}
