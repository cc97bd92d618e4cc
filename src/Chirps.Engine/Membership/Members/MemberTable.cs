using System.Collections;
using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <summary>All members known to the engine, including this node, in the order it learned of them.</summary>
/// <remarks>Also a read-only collection of immutable members. Lookups by the bytes of a datagram do not allocate.</remarks>
internal sealed class MemberTable : IReadOnlyCollection<Member>
{
    private readonly List<MemberRecord> _records = [];
    private readonly List<MemberRecord> _suspects = []; // kept separately, because each change of a suspicion checks the deadlines of all
    private readonly Dictionary<string, MemberRecord> _byName = new(Utf8NameComparer.Instance);
    private readonly Dictionary<string, MemberRecord>.AlternateLookup<ReadOnlySpan<byte>> _byUtf8;
    private readonly Dictionary<ulong, MemberRecord> _byHash = [];
    private readonly int[] _counts = new int[4];

    /// <summary>Creates an empty table.</summary>
    /// <param name="membersMax">The maximum number of members.</param>
    public MemberTable(int membersMax)
    {
        MembersMax = membersMax;
        _byUtf8 = _byName.GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    /// <summary>The maximum number of members.</summary>
    public int MembersMax { get; }

    /// <summary>The number of members, of any status.</summary>
    public int Count => _records.Count;

    /// <summary>Whether another member would exceed the limit.</summary>
    public bool IsFull => _records.Count >= MembersMax;

    /// <summary>The number of alive and suspect members, including this node: the n of every formula.</summary>
    public int PresentCount => _counts[0] + _counts[1];

    /// <summary>All records, in the order they were added.</summary>
    public IReadOnlyList<MemberRecord> Records => _records;

    /// <summary>The records of the suspect members.</summary>
    public IReadOnlyList<MemberRecord> Suspects => _suspects;

    /// <summary>Returns the number of members with a status.</summary>
    public int CountOf(MemberStatus status) => _counts[(int)status];

    /// <summary>Finds a member by name.</summary>
    public MemberRecord? Find(MemberId id) => id.IsDefault ? null : _byName.GetValueOrDefault(id.ToString());

    /// <summary>Finds a member by the UTF-8 bytes of its name.</summary>
    public MemberRecord? Find(ReadOnlySpan<byte> utf8) => _byUtf8.TryGetValue(utf8, out var record) ? record : null;

    /// <summary>Finds a member by the hash of its name.</summary>
    public MemberRecord? Find(ulong nameHash) => _byHash.GetValueOrDefault(nameHash);

    /// <summary>Adds a member that is not in the table.</summary>
    public MemberRecord Add(MemberId id, FactKey key, MemberAddress address, MeshInstant now)
    {
        var record = new MemberRecord(id, key, address, now);
        _byName.Add(id.ToString(), record);
        // Not Add: two names may have the same hash, and a name invented to collide must not cause an
        // exception. Only heartbeats, and the carrier's reports of former processes, are looked up by hash.
        _byHash[record.State.NameHash] = record;
        _records.Add(record);
        _counts[(int)key.Rank]++;
        return record;
    }

    /// <summary>Replaces the newest fact of a member and updates the counts and the list of suspects.</summary>
    public void Change(MemberRecord record, FactKey key, MemberAddress address, MeshInstant now)
    {
        _counts[(int)record.Status]--;
        if (record.Status == MemberStatus.Suspect)
        {
            _suspects.Remove(record);
        }

        record.Change(key, address, now);
        _counts[(int)key.Rank]++;
        if (key.Rank == MemberStatus.Suspect)
        {
            _suspects.Add(record);
        }
    }

    /// <summary>Removes a member.</summary>
    public void Remove(MemberRecord record)
    {
        _counts[(int)record.Status]--;
        _suspects.Remove(record);
        _records.Remove(record);
        _byName.Remove(record.Id.ToString());
        _byHash.Remove(record.State.NameHash);
    }

    /// <summary>Returns the dead or left member whose status is oldest, which is the first to evict.</summary>
    public MemberRecord? OldestGone()
    {
        MemberRecord? oldest = null;
        foreach (var record in _records)
        {
            if (!record.IsPresent && (oldest is null || record.Since < oldest.Since))
            {
                oldest = record;
            }
        }

        return oldest;
    }

    /// <inheritdoc/>
    public IEnumerator<Member> GetEnumerator()
    {
        foreach (var record in _records)
        {
            yield return record.ToMember();
        }
    }

    /// <inheritdoc/>
    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
}
