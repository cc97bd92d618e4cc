using Chirps.Channels.Groups.Protocol;
using Chirps.Engine.Membership;

namespace Chirps.Channels.Groups;

/// <summary>Finds the members of a group that keep working from outside this node's mesh. Does no I/O. Times are monotonic milliseconds. Not thread-safe.</summary>
internal sealed class OutsideWatch
{
    /// <summary>How long a member must renew its session from outside. A node needs moments to join the mesh, and a crashed one renews nothing.</summary>
    private const long GraceMilliseconds = 10_000;

    private Dictionary<string, Sighting> _seen = [];

    /// <summary>Returns the names of their nodes; an empty text if there are none.</summary>
    public string Find(long now, GroupState? state, LocalMember local, Func<string, Member?> nodeInMesh)
    {
        _seen = (state?.MembersOf(local.Channel, local.Group) ?? [])
            .Where(member => member.Id != local.Id && nodeInMesh(member.Id) is not { IsPresent: true })
            .ToDictionary(static member => member.Id, member => See(member.Id, state!.Sessions.GetValueOrDefault(member.Session)?.Sequence));
        var working = _seen.Where(static one => one.Value.RenewedAt - one.Value.Since >= GraceMilliseconds);
        return string.Join(", ", working.Select(static one => GroupMemberId.NodeOf(one.Key)).Distinct().Order(StringComparer.Ordinal));

        Sighting See(string id, long? sequence)
        {
            var known = _seen.GetValueOrDefault(id) ?? new Sighting(now, now, sequence);
            return known.Sequence == sequence ? known : known with { RenewedAt = now, Sequence = sequence };
        }
    }

    private sealed record Sighting(long Since, long RenewedAt, long? Sequence);
}
