namespace Chirps.Engine.Membership;

/// <summary>Tracks the acknowledgments of this node's leave.</summary>
internal sealed class LeaveProgress
{
    /// <summary>After this many announcements, a sufficient number of acknowledgments ends the leave: the missing ones belong to members that are gone.</summary>
    public const int RoundsMax = 3;

    private readonly HashSet<MemberRecord> _acknowledged = [];
    private int _wanted;
    private int _enough;
    private int _rounds;

    /// <summary>Whether the leave has begun.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Whether every member has acknowledged, or enough have and the others do not answer, or the time is up.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The sequence number that acknowledgments repeat.</summary>
    public uint Sequence { get; private set; }

    /// <summary>Begins the leave.</summary>
    /// <param name="sequence">The sequence number that acknowledgments repeat.</param>
    /// <param name="wanted">The number of members to notify; zero ends the leave at once.</param>
    /// <param name="enough">The number of acknowledgments that is sufficient when the other members do not answer.</param>
    public void Begin(uint sequence, int wanted, int enough)
    {
        HasBegun = true;
        Sequence = sequence;
        _wanted = wanted;
        _enough = enough;
        HasEnded = wanted == 0;
    }

    /// <summary>Counts an announcement to all members that have not acknowledged.</summary>
    public void Announced()
    {
        _rounds++;
        Check();
    }

    /// <summary>Counts an acknowledgment, once for each member.</summary>
    /// <returns>Whether it belongs to the leave.</returns>
    public bool TryAcknowledge(uint sequence, MemberRecord member)
    {
        if (!HasBegun || sequence != Sequence)
        {
            return false;
        }

        _acknowledged.Add(member);
        Check();
        return true;
    }

    /// <summary>Whether a member has acknowledged.</summary>
    public bool Knows(MemberRecord member) => _acknowledged.Contains(member);

    /// <summary>Ends the leave without waiting further.</summary>
    public void End() => HasEnded = true;

    private void Check() => HasEnded |= _acknowledged.Count >= _wanted || (_acknowledged.Count >= _enough && _rounds > RoundsMax);
}
