using System.Globalization;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Wire;

namespace Chirps.Consensus.Voting;

/// <summary>What a node publishes about the voters, in its key-value <c>chirps/voter</c>.</summary>
/// <param name="Self">The node and its disk.</param>
/// <param name="Origin">The group that it belongs to.</param>
/// <param name="Commit">The commit index of the node, which shows how recent its list of voters is.</param>
/// <param name="Voters">The voters; empty if the node does not know them.</param>
/// <param name="IsWanted">Whether something on the node needs the voters. Until then, no group is founded.</param>
internal sealed record VoterView(VoterId Self, Origin Origin, ulong Commit, IReadOnlyList<VoterId> Voters, bool IsWanted)
{
    private const string WantedMark = "wanted";

    /// <summary>The version of the lease protocol that the node speaks.</summary>
    public int Protocol { get; init; } = VoterRequest.ProtocolVersion;

    public string Encode() => string.Create(CultureInfo.InvariantCulture, $"{Self} {Origin} {Commit} {string.Join(',', Voters)} {(IsWanted ? WantedMark : "")} {Protocol}");

    /// <returns>The content; <see langword="null"/> if the text has the format of another version.</returns>
    public static VoterView? Decode(string text)
    {
        if (text.Split(' ') is not [var self, var origin, var commit, var voters, var wanted, .. var later] || !VoterId.TryParse(self, out var id) || !ulong.TryParse(commit, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        var names = new List<VoterId>();
        foreach (var name in voters.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (!VoterId.TryParse(name, out var voter))
            {
                return null;
            }

            names.Add(voter);
        }

        var protocol = later is [var field, ..] && int.TryParse(field, NumberStyles.None, CultureInfo.InvariantCulture, out var version) ? version : 1;
        return new VoterView(id, Origin.Parse(origin), number, names, wanted == WantedMark) { Protocol = protocol };
    }
}
