using Chirps.Consensus.Replication;
using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Consensus;

/// <summary>Options of leases and the other consensus services, from the section <c>Chirps:Consensus</c>.</summary>
public sealed class ConsensusOptions
{
    /// <summary>The name of the section below <c>Chirps</c>.</summary>
    internal const string Name = "Consensus";

    internal const string VotersKey = "Consensus:Voters";

    /// <summary>The names of the nodes that vote. Must be the same on every node.</summary>
    /// <remarks>
    /// Name three or five nodes if their names and disks are permanent.
    /// The group is founded when all of them have confirmed that none exists. They keep their seats when they stop, so a majority of them must run.
    /// </remarks>
    /// <value>
    /// Empty: the group is founded by a node without seeds, or when a majority of the seeds has confirmed that none exists.
    /// Three members vote as soon as there are three, and hand over their seats when they stop.
    /// </value>
    public IList<string> Voters { get; set; } = [];

    /// <summary>How long a process keeps its leases without an answer from the leader. Other processes can acquire them slightly later.</summary>
    /// <remarks>A process that is paused for this long loses its leases. If that happens, use 10 seconds; a takeover then takes as long. Nodes can have different times.</remarks>
    /// <value>2 seconds.</value>
    [Between("200ms", "10m")]
    public TimeSpan LeaseTime { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>How long the thread pool can be blocked before this process cancels its leases and stops renewing them.</summary>
    /// <remarks>Leases are renewed without the pool, so a busy application keeps them. This time lets another node replace one that hangs.</remarks>
    /// <value>2 minutes.</value>
    [Between("1s", "1d")]
    public TimeSpan HangTimeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>How long a voter can be unavailable before another member replaces it. One that stops gracefully is replaced at once. Has no effect if <see cref="Voters"/> is set.</summary>
    /// <value>30 seconds.</value>
    [Between("1s", "1d")]
    public TimeSpan ReplaceAfter { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>The size in bytes of all agreed values and their keys together. Writes that would exceed it are refused.</summary>
    /// <remarks>The leader applies its own value, so set the same one on all voters. Give a voter eight times as much memory.</remarks>
    /// <value>32 MiB by default; 1 MiB to 1 GiB.</value>
    [Between(1 << 20, 1 << 30)]
    public int StoredValueBytes { get; set; } = 32 * 1024 * 1024;

    /// <summary>The directory of the consensus log and its snapshots.</summary>
    /// <remarks>If empty, it is <c>consensus/&lt;node&gt;</c> in the node's data directory.</remarks>
    /// <value>Empty by default.</value>
    public string DataDirectory { get; set; } = "";

    /// <summary>Returns the value of the key <see cref="SharedSettings.Consensus"/>.</summary>
    internal byte[] EncodeShared() => SharedSettings.Encode(
        this,
        (VotersKey, static one => string.Join(',', one.Voters.Order(StringComparer.Ordinal))),
        ("Consensus:StoredValueBytes", static one => one.StoredValueBytes));

    /// <summary>Returns the invalid options.</summary>
    internal static IEnumerable<(string Key, string Problem)> Problems(ConsensusOptions options)
    {
        if (options.Voters.FirstOrDefault(static name => !MemberId.TryParse(name, out _)) is { } bad)
        {
            yield return ("Chirps:Consensus:Voters", $"'{bad}' is not a valid node name");
        }
        else if (options.Voters.Count > RaftNodeOptions.VotersMax || options.Voters.Distinct(StringComparer.Ordinal).Count() < options.Voters.Count)
        {
            yield return ("Chirps:Consensus:Voters", $"has {options.Voters.Count} names; use at most {RaftNodeOptions.VotersMax} different ones");
        }
    }
}
