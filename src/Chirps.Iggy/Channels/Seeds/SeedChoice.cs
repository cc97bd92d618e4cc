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

    /// <summary>Explains why a node of this cluster that runs beside this one is never dialed. Each would otherwise be a ready mesh of its own, without a sign.</summary>
    /// <param name="records">The records in the store.</param>
    /// <param name="own">The record of this node.</param>
    /// <param name="trusted">The ids of the authorities that it trusts.</param>
    /// <param name="firstAge">The age of its first record. Older ones may be from a former process at its address, or from the original of a cloned database.</param>
    /// <returns><see langword="null"/> if there is no such node.</returns>
    public static string? FindConflict(IEnumerable<AgedRecord> records, SeedRecord own, IReadOnlyList<string> trusted, TimeSpan firstAge)
    {
        SeedRecord[] running = [.. records.Where(one => one.Age <= RecentTime && one.Age < firstAge && one.Record.Cluster == own.Cluster).Select(static one => one.Record)];
        if (Array.Find(running, record => !MayBeTrusted(record, trusted)) is { } stranger)
        {
            return $"{stranger.Node} uses this store with an authority that this node does not trust. Give all nodes the same Chirps:Tls:CaSecret";
        }

        var twin = Array.Find(running, record => record.Address == own.Address && record.Node != own.Node);
        return twin is null ? null : $"{twin.Node} announces the address of this node, {own.Address}. Set Chirps:Mesh:AdvertiseAddress to one at which the others reach it";
    }

    /// <summary>A node with certificate files may lack the certificate of its own authority, and then names none.</summary>
    private static bool MayBeTrusted(SeedRecord record, IReadOnlyList<string> trusted) => record.Authorities.Count == 0 || record.Authorities.Any(trusted.Contains);
}
