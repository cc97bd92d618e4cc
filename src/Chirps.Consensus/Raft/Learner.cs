using Chirps.Engine.Time;

namespace Chirps.Consensus.Raft;

/// <summary>A replica that receives the log and has no vote yet.</summary>
/// <remarks>It copies the log in rounds (Ongaro's dissertation, section 4.2.1). A round ends when it has stored everything that the leader had when the round began.</remarks>
/// <param name="Id">The replica.</param>
/// <param name="RoundEnd">The index that ends the current round.</param>
/// <param name="RoundBeganAt">When the current round began.</param>
/// <param name="HeardAt">When it last replied, or became a learner.</param>
/// <param name="Rounds">The number of complete rounds.</param>
/// <param name="LastRound">How long the last of them took.</param>
internal readonly record struct Learner(VoterId Id, ulong RoundEnd, MeshInstant RoundBeganAt, MeshInstant HeardAt, int Rounds = 0, TimeSpan? LastRound = null)
{
    /// <summary>Returns the state after a reply.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="stored">The last index that it has stored.</param>
    /// <param name="last">The last index of the leader.</param>
    public Learner AfterReply(MeshInstant now, ulong stored, ulong last)
        => stored < RoundEnd ? this with { HeardAt = now } : new Learner(Id, last, RoundBeganAt: now, HeardAt: now, Rounds + 1, now - RoundBeganAt);
}
