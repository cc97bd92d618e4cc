using System.Text;

namespace Chirps.FusionCache.Backplane;

/// <summary>Finds the changes of the membership after which notifications may be missing, and whose sender may not be there to report that.</summary>
/// <remarks>A node announces each of its caches as a key-value with the name of its topic. The crash of a node without that key is no loss.</remarks>
internal static class MemberLosses
{
    /// <summary>The key-value with the version of a member.</summary>
    private const string VersionKey = "chirps.answers/";

    private static readonly Version _firstThatAnnounces = new(0, 6);

    public static async Task WatchAsync(IMesh mesh, string topic, Action<string> report, CancellationToken cancellationToken)
    {
        _ = mesh.SetStateAsync(topic, Array.Empty<byte>(), cancellationToken: CancellationToken.None);
        var known = mesh.Members.ToDictionary(static member => member.Id);
        var diedWithoutCache = new HashSet<NodeId>();
        await foreach (var change in mesh.WatchMembershipAsync(withCurrent: true, cancellationToken).ConfigureAwait(false))
        {
            var member = change.Member;
            var before = known.GetValueOrDefault(member.Id);
            var isSameProcess = before?.Generation == member.Generation;
            if (isSameProcess && member.State == MemberState.Dead && HasNoCache(mesh, member, topic))
            {
                diedWithoutCache.Add(member.Id);
            }
            else
            {
                var isHarmlessRestart = diedWithoutCache.Remove(member.Id) && !isSameProcess;
                if (before is not null && !isHarmlessRestart && LossBetween(before, member) is { } loss)
                {
                    report($"{member.Id} {loss}");
                }
            }

            // Members that the mesh has forgotten.
            known.Keys.Except(mesh.Members.Select(static one => one.Id)).ToList().ForEach(id => known.Remove(id));
            diedWithoutCache.IntersectWith(known.Keys);
            known[member.Id] = member;
        }
    }

    private static bool HasNoCache(IMesh mesh, MemberInfo member, string topic)
    {
        var announces = mesh.TryGetState<byte[]>(member.Id, VersionKey, out var text)
            && Version.TryParse(Encoding.UTF8.GetString(text).Split('-')[0], out var version)
            && version >= _firstThatAnnounces;
        var hasCache = mesh.TryGetState<byte[]>(member.Id, topic, out _);

        // Checked last: after a restart, those were the key-values of the new process.
        return announces && !hasCache && mesh.Members.Any(one => one.Id == member.Id && one.Generation == member.Generation);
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
