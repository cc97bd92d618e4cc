using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <summary>Updates waiting to be gossiped: at most one per subject, the least transmitted first.</summary>
/// <remarks>
/// SWIM paper, section 4.1 (piggybacked dissemination, fewest transmissions first, lambda log n each). Ties follow memberlist: the
/// largest update that fits, then the newest. An update that does not fit into a datagram is skipped and stays queued.
/// The queue holds subjects, so it always sends the newest fact about them.
/// </remarks>
internal sealed class GossipQueue
{
    // Sorted by Compare: the next one to send is first, the next one to drop is last.
    private readonly List<MemberRecord> _queue = [];

    private readonly List<MemberRecord> _sent = [];
    private readonly int _depthMin;
    private ulong _order;

    /// <summary>Creates an empty queue.</summary>
    /// <param name="depthMin">The smallest queue limit, for small clusters.</param>
    public GossipQueue(int depthMin) => _depthMin = depthMin;

    /// <summary>The number of queued updates.</summary>
    public int Count => _queue.Count;

    /// <summary>Returns the queue limit: twice the number of members, but at least the configured minimum.</summary>
    public int LimitFor(int members) => Math.Max(_depthMin, 2 * members);

    /// <summary>Queues the newest fact about a subject as unsent. It replaces an older one.</summary>
    /// <param name="subject">The subject.</param>
    /// <param name="members">The current number of members.</param>
    /// <returns>The number of updates dropped, the most transmitted first.</returns>
    public int Enqueue(MemberRecord subject, int members)
    {
        Remove(subject);
        subject.Gossip.IsQueued = true;
        subject.Gossip.Transmissions = 0;
        subject.Gossip.QueueOrder = ++_order;
        Insert(subject);
        var dropped = 0;
        for (var limit = LimitFor(members); _queue.Count > limit; dropped++)
        {
            _queue[^1].Gossip.IsQueued = false;
            _queue.RemoveAt(_queue.Count - 1);
        }

        return dropped;
    }

    /// <summary>Removes the update about a subject, if there is one.</summary>
    public void Remove(MemberRecord subject)
    {
        if (subject.Gossip.IsQueued)
        {
            subject.Gossip.IsQueued = false;
            _queue.Remove(subject);
        }
    }

    /// <summary>Drops every update. Called when no other member is left: a joining one receives the whole table.</summary>
    public void Clear()
    {
        foreach (var subject in _queue)
        {
            subject.Gossip.IsQueued = false;
        }

        _queue.Clear();
    }

    /// <summary>Fills the rest of a datagram with updates and counts a transmission for each.</summary>
    /// <param name="writer">The datagram.</param>
    /// <param name="skip">A subject whose fact is already in the datagram.</param>
    /// <param name="transmissionsMax">The number of transmissions after which an update is done.</param>
    /// <returns>The number of updates written.</returns>
    public int Fill(ref ByteWriter writer, MemberRecord? skip, int transmissionsMax)
    {
        _sent.Clear();
        var kept = 0;
        for (var index = 0; index < _queue.Count; index++)
        {
            var subject = _queue[index];
            if (writer.Room > WireFact.FixedBytes && subject != skip && subject.FactBytes <= writer.Room)
            {
                subject.ToFact().Write(ref writer);
                _sent.Add(subject);
            }
            else if (kept == index && writer.Room <= WireFact.FixedBytes)
            {
                // Nothing has been taken out and nothing more fits: the list is unchanged.
                return 0;
            }
            else
            {
                _queue[kept++] = subject;
            }
        }

        _queue.RemoveRange(kept, _queue.Count - kept);

        // Inserted only after the loop, which would otherwise meet the same update again.
        foreach (var subject in _sent)
        {
            subject.Gossip.Transmissions++;
            subject.Gossip.IsQueued = subject.Gossip.Transmissions < transmissionsMax;
            if (subject.Gossip.IsQueued)
            {
                Insert(subject);
            }
        }

        return _sent.Count;
    }

    /// <summary>Inserts a subject at its place in the order.</summary>
    /// <remarks>
    /// The binary search needs a sorted list, and the order depends on the size of the fact. So after any change
    /// of a subject's fact or accuser, <see cref="Enqueue"/> must be called.
    /// </remarks>
    private void Insert(MemberRecord subject)
    {
        var low = 0;
        var high = _queue.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (Compare(_queue[middle], subject) < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        _queue.Insert(low, subject);
    }

    private static int Compare(MemberRecord left, MemberRecord right)
    {
        var order = left.Gossip.Transmissions.CompareTo(right.Gossip.Transmissions);
        if (order == 0)
        {
            order = right.FactBytes.CompareTo(left.FactBytes);
        }

        return order != 0 ? order : right.Gossip.QueueOrder.CompareTo(left.Gossip.QueueOrder);
    }
}
