namespace Chirps.FusionCache.Backplane;

/// <summary>Finds the changes of the membership after which notifications may be missing, and whose sender may not be there to report that.</summary>
internal static class MemberLosses
{
    public static async Task WatchAsync(IMesh mesh, Action<string> report, CancellationToken cancellationToken)
    {
        var known = mesh.Members.ToDictionary(static member => member.Id);
        await foreach (var change in mesh.WatchMembershipAsync(withCurrent: true, cancellationToken).ConfigureAwait(false))
        {
            var member = change.Member;
            if (known.TryGetValue(member.Id, out var before) && LossBetween(before, member) is { } loss)
            {
                report($"{member.Id} {loss}");
            }

            // Members that the mesh has forgotten.
            known.Keys.Except(mesh.Members.Select(static one => one.Id)).ToList().ForEach(id => known.Remove(id));
            known[member.Id] = member;
        }
    }

    private static string? LossBetween(MemberInfo before, MemberInfo after) => (before.State, after.State) switch
    {
        (MemberState.Left, _) => null,
        _ when before.Generation != after.Generation => "has restarted",
        (not MemberState.Dead, MemberState.Dead) => "is dead",

        // A partition has ended. Another member behind it may have changed entries and then died, which this node cannot see.
        (MemberState.Dead, not MemberState.Dead) => "was unreachable",
        _ => null,
    };
}
