using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Storage;
using Chirps.Consensus.Voting;

namespace Chirps.Tests.Consensus;

/// <summary>What a <see cref="SimulatedMember"/> keeps after a crash: the content of a <see cref="VoterDisk"/>, and Raft's log.</summary>
internal sealed class SimulatedGroupDisk(VoterId id)
{
    public VoterId Id => id;

    public GroupImage Log { get; } = new();

    public Origin Origin { get; set; }

    public bool HasFounded { get; set; }

    public bool IsRecovering { get; set; }

    public bool IsDamaged { get; set; }

    public GroupRecord? Remembered { get; set; }

    /// <summary>Returns the disk of a cloned machine.</summary>
    public SimulatedGroupDisk Copy()
    {
        var copy = new SimulatedGroupDisk(id) { Origin = Origin, HasFounded = HasFounded, Remembered = Remembered, Log = { Hard = Log.Hard } };
        Log.Entries.ToList().ForEach(entry => copy.Log.Take(entry));
        return copy;
    }

    /// <summary>Returns an empty disk for the same node.</summary>
    public SimulatedGroupDisk Replace() => new(id with { Life = id.Life + 1 });
}
