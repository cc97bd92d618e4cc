using Chirps.Engine.Membership;

namespace Chirps.Channels.Seeds;

/// <summary>A record, and how much older it is than the one that this node has just written. Both times are from the store's clock.</summary>
internal readonly record struct AgedRecord(SeedRecord Record, TimeSpan Age);

/// <summary>Decides which recorded addresses a node dials.</summary>
internal static class SeedChoice
{
    /// <summary>How long a record counts. A new node waits that long for nodes that have all ended.</summary>
    public static readonly TimeSpan RecentTime = TimeSpan.FromSeconds(15);

    /// <summary>Returns the addresses, the newest record first: its node most likely still runs.</summary>
    /// <param name="records">The records in the store.</param>
    /// <param name="own">The record of this node.</param>
    /// <param name="trusted">The ids of the authorities that it trusts.</param>
    /// <param name="members">The members that it knows; none until it has joined, because it needs an answer from one of them.</param>
    public static IReadOnlyList<MemberAddress> Choose(IEnumerable<AgedRecord> records, SeedRecord own, IReadOnlyList<string> trusted, IEnumerable<Member> members)
    {
        // A dead member that still writes records is in another part of a split mesh.
        var settled = members.Where(static member => member.Status != MemberStatus.Dead).Select(static member => (member.Id, member.Address)).ToHashSet();
        return
        [
            .. records.Where(static one => one.Age <= RecentTime)
                .OrderBy(static one => one.Age)
                .Select(static one => one.Record)
                .Where(record => record.Cluster == own.Cluster && MayBeTrusted(record, trusted))
                .DistinctBy(static record => record.Address)
                .Where(record => record.Address != own.Address && !settled.Contains((record.Node, record.Address)))
                .Select(static record => record.Address),
        ];
    }

    /// <summary>A node with certificate files may lack the certificate of its own authority, and then names none.</summary>
    private static bool MayBeTrusted(SeedRecord record, IReadOnlyList<string> trusted) => record.Authorities.Count == 0 || record.Authorities.Any(trusted.Contains);
}
