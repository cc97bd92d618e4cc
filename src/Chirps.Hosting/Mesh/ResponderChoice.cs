using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Requests;

namespace Chirps.Hosting;

/// <summary>Chooses the member for each attempt of a request that any member may answer.</summary>
internal readonly struct ResponderChoice(MeshNode node, NodeRequests requests, MemberLists members)
{
    /// <summary>Round-trip times are compared in steps of this length, so that about equally near members are used in turn.</summary>
    private static readonly TimeSpan _equallyNear = TimeSpan.FromMilliseconds(1);

    /// <summary>Yields each responder at most once. Each step chooses from those that answer the topic by then.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="responders">The candidates for the first attempt.</param>
    public IEnumerable<NodeId> InTurn(string topic, List<MemberId> responders)
    {
        List<MemberId>? tried = null;
        while (responders.Count > 0)
        {
            var chosen = responders.Count == 1 ? responders[0] : Best(topic, responders);
            yield return chosen.ToNodeId();

            tried ??= [];
            tried.Add(chosen);
            responders = requests.Responders(topic);
            responders.RemoveAll(tried.Contains);
        }
    }

    private MemberId Best(string topic, List<MemberId> responders)
    {
        var (best, bestRank) = (responders[0], RankOf(responders[0], topic));
        for (var index = 1; index < responders.Count; index++)
        {
            var rank = RankOf(responders[index], topic);
            if (rank.CompareTo(bestRank) < 0)
            {
                (best, bestRank) = (responders[index], rank);
            }
        }

        return best;
    }

    /// <summary>The lowest rank is the best. Open requests count before the distance: this node is always the nearest, and would otherwise keep all its requests.</summary>
    private (bool IsSuspect, bool IsNotReady, bool IsFailing, bool IsInOtherZone, int Open, long Distance, int Random) RankOf(MemberId id, string topic)
    {
        var isAlive = node.Membership.TryGet(id, out var member) && member.Status == MemberStatus.Alive;
        var ready = members.FindReady(id);
        var ownZone = node.Options.Mesh.Zone;
        var roundTrip = node.RoundTripTo(id) ?? TimeSpan.MaxValue;
        var isInOtherZone = ownZone.Length > 0 && ready?.Zone != ownZone;
        return (!isAlive, ready is null, requests.IsFailing(id, topic), isInOtherZone, requests.OpenAt(id), roundTrip.Ticks / _equallyNear.Ticks, Random.Shared.Next());
    }
}
