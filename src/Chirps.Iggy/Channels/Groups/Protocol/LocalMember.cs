namespace Chirps.Channels.Groups.Protocol;

/// <summary>A member of a group in this process: what it asks of <see cref="GroupParticipant"/>, and what it was granted. Not thread-safe.</summary>
/// <param name="channel">The channel.</param>
/// <param name="group">The group.</param>
/// <param name="id">The id, which no other member has.</param>
internal sealed class LocalMember(string channel, string group, string id)
{
    public string Channel => channel;

    public string Group => group;

    public string Id => id;

    /// <summary>The number of partitions of the channel; 0 while the member wants none.</summary>
    public int Partitions { get; set; }

    /// <summary>The partitions that it cannot work on, each with the time at which it tries again.</summary>
    public SortedDictionary<int, long> Declined { get; } = [];

    /// <summary>Whether it leaves the group for good.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>The partitions that it owns, and lost ones whose work has not ended.</summary>
    public SortedDictionary<int, Grant> Grants { get; } = [];

    /// <summary>The member that should own each partition.</summary>
    public string[] Assignment { get; set; } = [];

    /// <summary>The members of the group that get no partition because there are too few.</summary>
    public string[] Idle { get; set; } = [];

    /// <summary>
    /// Returns whether it may work beside another member. That must hold for the first member of the group, or for an owner of a partition.
    /// It is <see langword="null"/> once this one is admitted, or if it may join any.
    /// </summary>
    public Func<string, bool>? MayJoin { get; set; }

    /// <summary>Whether <see cref="MayJoin"/> has refused, or has not been asked yet.</summary>
    public bool IsKeptOut { get; set; }

    public bool WantsPartitions => Partitions > 0 && !IsLeaving && !IsKeptOut;

    /// <summary>Leaves all partitions to other members until a time.</summary>
    public void DeclineAll(long until)
    {
        for (var partition = 0; partition < Partitions; partition++)
        {
            Declined[partition] = until;
        }
    }
}

/// <summary>The ownership of a partition in one epoch. Not thread-safe.</summary>
/// <param name="claim">The claim at the time when it was granted.</param>
internal sealed class Grant(ClaimRecord claim)
{
    public ClaimRecord Claim => claim;

    /// <summary>Whether the partition must be released. No more work may start.</summary>
    public bool IsRevoked { get; set; }

    /// <summary>Whether the member would claim the partition again after its release, as after a pause that has ended.</summary>
    public bool IsAssigned { get; set; }

    /// <summary>Whether the session has ended. Another member may own the partition.</summary>
    public bool IsLost { get; set; }

    /// <summary>Whether the store may have lost what the handlers have done, so that <see cref="Progress"/> must not be kept.</summary>
    public bool IsDoubted { get; set; }

    /// <summary>Whether the work has ended.</summary>
    public bool IsReleased { get; private set; }

    /// <summary>The newest progress.</summary>
    public string? Progress { get; private set; } = claim.Progress;

    /// <summary>Counts the changes of <see cref="Progress"/>.</summary>
    public long Version { get; private set; }

    /// <summary>The newest version that was read back from the log.</summary>
    public long SavedVersion { get; set; }

    /// <summary>When the first version that was not sent must be written.</summary>
    public long SaveAt { get; set; } = long.MaxValue;

    /// <summary>Requests that progress is written at the given time at the latest.</summary>
    /// <returns>Whether that is earlier than it was due before.</returns>
    public bool Save(string progress, long at)
    {
        var isEarlier = at < SaveAt;
        (Progress, Version, SaveAt) = (progress, Version + 1, Math.Min(SaveAt, at));
        return isEarlier;
    }

    /// <summary>Reports that the work has ended.</summary>
    /// <param name="progress">What the next owner needs besides the stored offset.</param>
    public void Release(string? progress) => (Progress, IsReleased) = (progress, true);
}
