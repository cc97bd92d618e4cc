using System.IO.Hashing;
using System.Text;

namespace Chirps.Channels.Groups.Protocol;

/// <summary>
/// Decides which member should own each partition. All members compute the same result from the same list. When a member joins or leaves, few partitions move. The numbers
/// of partitions of two members differ by at most one, unless a member has declined some.
/// </summary>
internal static class GroupAssignment
{
    /// <summary>Returns the id of the member for each partition.</summary>
    public static string[] Of(IReadOnlyList<MemberRecord> members)
    {
        if (members.Count == 0)
        {
            return [];
        }

        var owners = new string[members.Max(static member => member.Partitions)];
        var counts = members.ToDictionary(static member => member.Id, static _ => 0, StringComparer.Ordinal);
        var (each, more) = Math.DivRem(owners.Length, members.Count); // this many members have one more than the others
        for (var partition = 0; partition < owners.Length; partition++)
        {
            var owner = members.Where(member => counts[member.Id] < each || (counts[member.Id] == each && more > 0)).MaxBy(member => Weight(member, partition))!;
            more -= counts[owner.Id] == each ? 1 : 0;
            counts[owner.Id]++;
            if (Declines(owner, partition))
            {
                owner = members.Where(member => !Declines(member, partition)).MaxBy(member => Weight(member, partition)) ?? owner;
            }

            owners[partition] = owner.Id;
        }

        return owners;
    }

    private static bool Declines(MemberRecord member, int partition) => member.Declined?.Contains(partition) == true;

    private static ulong Weight(MemberRecord member, int partition) => XxHash3.HashToUInt64(Encoding.UTF8.GetBytes($"{partition}/{member.Id}"));
}
