using System.Globalization;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;

namespace Chirps.Consensus.Voting;

/// <summary>A group and its voters at one point of its log.</summary>
/// <param name="Origin">The group.</param>
/// <param name="Commit">A commit index at which these were the voters. 0 while the group is being founded.</param>
/// <param name="Voters">The voters; at least one.</param>
internal sealed record GroupRecord(Origin Origin, ulong Commit, IReadOnlyList<VoterId> Voters)
{
    /// <summary>The names of the voters, for messages.</summary>
    public string Names => string.Join(", ", Voters.Select(static voter => voter.Node));

    /// <summary>Returns the record with which a node announces that it founds a group.</summary>
    public static GroupRecord Claim(Origin origin, VoterId founder) => new(origin, 0, [founder]);

    /// <summary>Parses the result of <see cref="ToString"/>.</summary>
    /// <returns>The record; <see langword="null"/> if the text is not one.</returns>
    public static GroupRecord? Parse(string text)
    {
        if (text.Split(' ') is not [var origin, var commit, var names, ..] || !ulong.TryParse(commit, NumberStyles.None, CultureInfo.InvariantCulture, out var index))
        {
            return null;
        }

        var voters = new List<VoterId>();
        foreach (var name in names.Split(','))
        {
            if (voters.Count == Configuration.VotersMax || !VoterId.TryParse(name, out var voter))
            {
                return null;
            }

            voters.Add(voter);
        }

        var group = Origin.Parse(origin);
        return group.IsNone ? null : new GroupRecord(group, index, voters);
    }

    /// <summary>Whether this is a <see cref="Claim"/> of a node.</summary>
    public bool IsClaimOf(VoterId founder) => Commit == 0 && Voters.SequenceEqual([founder]);

    public bool Equals(GroupRecord? other) => other is not null && Origin == other.Origin && Commit == other.Commit && Voters.SequenceEqual(other.Voters);

    public override int GetHashCode() => HashCode.Combine(Origin, Commit);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Origin} {Commit} {string.Join(',', Voters)}");
}
