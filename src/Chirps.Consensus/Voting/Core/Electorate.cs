using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>A named voter or a seed.</summary>
/// <param name="Name">Its name or address, for messages.</param>
/// <param name="Node">The member; the default value if no member has that address.</param>
internal readonly record struct Elector(string Name, MemberId Node);

/// <summary>The nodes that must confirm that no group exists before one is founded.</summary>
/// <param name="Electors">The nodes, in the order in which they are chosen as the founder.</param>
/// <param name="IsNamed">Whether they are the named voters. Otherwise, they are the seeds.</param>
internal sealed record Electorate(IReadOnlyList<Elector> Electors, bool IsNamed)
{
    /// <summary>That of a node with seeds from the store. After an outage of the store, the records can lack running voters, so no node can confirm anything.</summary>
    public static Electorate None { get; } = new([], IsNamed: false);

    /// <summary>The node that has signed the certificate of this process, and must confirm too; <see langword="null"/> if there is none.</summary>
    public Elector? Signer { get; init; }

    /// <summary>How many must confirm. A single named voter can be the last one with the data, so all of them are needed.</summary>
    public int Needed => IsNamed ? Electors.Count : (Electors.Count / 2) + 1;

    public static Electorate OfNamed(IEnumerable<MemberId> voters) => new([.. voters.Select(static voter => new Elector(voter.ToString(), voter))], IsNamed: true);
}
