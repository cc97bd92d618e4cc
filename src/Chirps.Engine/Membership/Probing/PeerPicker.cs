using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>Picks distinct random members.</summary>
/// <param name="members">The table.</param>
/// <param name="random">The random number generator.</param>
/// <param name="gossipToDead">How long dead members still receive gossip.</param>
internal sealed class PeerPicker(MemberTable members, SeededRandom random, TimeSpan gossipToDead)
{
    private readonly List<MemberRecord> _picked = [];

    /// <summary>Picks up to <paramref name="count"/> members. The returned list is read-only and reused by the next call.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="count">The maximum number of members.</param>
    /// <param name="filter">The members that may be picked.</param>
    /// <param name="self">This node, which is never picked.</param>
    /// <param name="except">Another member not to pick.</param>
    public List<MemberRecord> Pick(MeshInstant now, int count, PeerFilter filter, MemberRecord self, MemberRecord? except = null)
    {
        _picked.Clear();
        var records = members.Records;

        // Reservoir sampling (Vitter's algorithm R): one pass, uniform, no memory besides the result.
        var eligible = 0;
        for (var index = 0; index < records.Count; index++)
        {
            var record = records[index];
            if (record == self || record == except || !Matches(record, filter, now))
            {
                continue;
            }

            eligible++;
            if (_picked.Count < count)
            {
                _picked.Add(record);
                continue;
            }

            var slot = random.Next(eligible);
            if (slot < count)
            {
                _picked[slot] = record;
            }
        }

        return _picked;
    }

    private bool Matches(MemberRecord record, PeerFilter filter, MeshInstant now) => filter switch
    {
        PeerFilter.Alive => record.Status == MemberStatus.Alive,
        PeerFilter.Dead => record.Status == MemberStatus.Dead,
        _ => record.IsPresent || (record.Status == MemberStatus.Dead && now - record.Since < gossipToDead),
    };
}
