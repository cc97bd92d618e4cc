using System.Globalization;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Wire;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>Why a node cannot vote. The names are part of the protocol.</summary>
internal enum VoterFault
{
    None,

    /// <summary>Its disk has failed or is full. It has all that it confirmed, and can vote again after a restart.</summary>
    Failed,

    /// <summary>Its files have failed their check, so it may have forgotten what it confirmed.</summary>
    Damaged,
}

/// <summary>What a node publishes about the voters, in its key-value <c>chirps/voter</c>.</summary>
/// <remarks>
/// The first five words are those of 0.3.0: the node, the group on its disk, a commit index, the voters, and <c>wanted</c>. A node of 0.3.0 leaves its own group for a higher one that it finds
/// there. So a node that only remembers a group leaves the voters empty, and names the group after the sixth word.
/// Words such as <c>fault=Failed</c> come last, where released nodes ignore them.
/// </remarks>
/// <param name="Self">The node and its disk.</param>
/// <param name="Stored">The group of which the node stores a replica, also after it has ceased to vote.</param>
/// <param name="Group">The group that the node votes in or remembers.</param>
internal sealed record VoterView(VoterId Self, Origin Stored = default, GroupRecord? Group = null)
{
    /// <summary>The value of the key until the node has read its disk. It shows that the node has the service.</summary>
    public const string Starting = "starting";

    private const string WantedMark = "wanted";
    private const string FaultPrefix = "fault=";
    private const string FounderPrefix = "founder=";

    /// <summary>The id that a damaged disk shows, so that leaders of every version remove its voter. Real ids are odd.</summary>
    private const uint DamagedDisk = 0xFFFF_FFFE;

    public VoterFault Fault { get; init; }

    /// <summary>The other member to which the node leaves the founding; the default value if it waits for none.</summary>
    public MemberId Founder { get; init; }

    /// <summary>Whether the node is a voter of <see cref="Group"/>, as far as it knows.</summary>
    public bool IsVoter { get; init; }

    /// <summary>Whether something on the node waits for a group to be founded.</summary>
    public bool IsWanted { get; init; }

    /// <summary>The version of the lease protocol that the node speaks.</summary>
    public int Protocol { get; init; } = VoterRequest.ProtocolVersion;

    /// <summary>Whether the node runs 0.3.0. It remembers no group, and founds one only as the first seed or the first named voter.</summary>
    public bool IsLegacy => Protocol == 1;

    /// <summary>Returns the view of a node of this version.</summary>
    /// <param name="self">The node and its disk.</param>
    /// <param name="stored">The group of its replica.</param>
    /// <param name="remembered">The record on its disk.</param>
    /// <param name="replica">The voters according to its replica, which can be behind or know none yet.</param>
    public static VoterView Of(VoterId self, Origin stored, GroupRecord? remembered, GroupRecord? replica = null)
    {
        var isReplicaLater = replica is { Voters.Count: > 0 } && (remembered?.Origin != stored || replica.Commit > remembered.Commit);
        var group = isReplicaLater ? replica : remembered;
        return new VoterView(self, stored, group) { IsVoter = group?.Origin == stored && group.Voters.Contains(self) };
    }

    /// <summary>Returns the view of a node with damaged files. It names no stored group, so no other node gives up its own for it.</summary>
    public static VoterView OfDamaged(MemberId node, GroupRecord? remembered) => new(new VoterId(node, DamagedDisk), default, remembered) { Fault = VoterFault.Damaged };

    /// <returns>The content; <see langword="null"/> if the text has another format.</returns>
    public static VoterView? Decode(string text)
    {
        if (text.Split(' ') is not [var self, var origin, var commit, var voters, var wanted, .. var rest] || !VoterId.TryParse(self, out var id))
        {
            return null;
        }

        var group = GroupRecord.Parse(voters.Length > 0 ? $"{origin} {commit} {voters}" : string.Join(' ', rest.Skip(1)));
        var protocol = rest is [var word, ..] && int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var version) ? version : 1;
        return new VoterView(id, Origin.Parse(origin), group)
        {
            IsVoter = voters.Length > 0 && group is not null,
            IsWanted = wanted == WantedMark,
            Protocol = protocol,
            Fault = Enum.TryParse<VoterFault>(ValueOf(FaultPrefix), out var fault) ? fault : VoterFault.None,
            Founder = MemberId.TryParse(ValueOf(FounderPrefix), out var founder) ? founder : default,
        };

        string ValueOf(string prefix) => Array.Find(rest, one => one.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..] ?? "";
    }

    public string Encode()
    {
        var wanted = IsWanted ? WantedMark : "";
        var fault = Fault == VoterFault.None ? "" : $" {FaultPrefix}{Fault}";
        var founder = Founder.IsDefault ? "" : $" {FounderPrefix}{Founder}";
        return IsVoter ? $"{Self} {Group} {wanted} {Protocol}{fault}" : $"{Self} {Stored} 0  {wanted} {Protocol} {Group}{fault}{founder}";
    }
}
