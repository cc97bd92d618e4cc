using Chirps.Engine.Detection;
using Chirps.Engine.State;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.Membership;

/// <summary>The engine's state of one member, including this node. Mutable; owned by <see cref="MemberTable"/>.</summary>
internal sealed class MemberRecord
{
    // Fields, so that the structs are changed in place. A scan of all members then reads one object for each.
    public ProbeHistory Probing;
    public TrustHistory Trust;
    public GossipProgress Gossip;
    public SyncProgress Sync;

    private Member? _snapshot;

    /// <summary>Creates the record of a new member.</summary>
    public MemberRecord(MemberId id, FactKey key, MemberAddress address, MeshInstant now)
    {
        Id = id;
        NameUtf8 = id.ToUtf8();
        Key = key;
        Address = address;
        Since = now;
        KnownSince = now;
        State = new NodeState(id, NameUtf8, key.Generation);
    }

    /// <summary>The name.</summary>
    public MemberId Id { get; }

    /// <summary>The name as sent.</summary>
    public byte[] NameUtf8 { get; }

    /// <summary>The newest fact.</summary>
    public FactKey Key { get; private set; }

    /// <summary>The status of the newest fact.</summary>
    public MemberStatus Status => Key.Rank;

    /// <summary>Whether it counts as a member: alive or suspect.</summary>
    public bool IsPresent => Key.Rank <= MemberStatus.Suspect;

    /// <summary>The address it announced.</summary>
    public MemberAddress Address { get; private set; }

    /// <summary>Whether the address belongs to an earlier incarnation than the key, so that a different one is an update and not a conflict.</summary>
    public bool IsAddressOld { get; set; }

    /// <summary>When the status began.</summary>
    public MeshInstant Since { get; private set; }

    /// <summary>When this node learned of its current process.</summary>
    public MeshInstant KnownSince { get; private set; }

    /// <summary>The suspicion, set exactly while the status is Suspect.</summary>
    public Suspicion? Suspicion { get; set; }

    /// <summary>The arrival times of its heartbeats.</summary>
    public HeartbeatHistory Heartbeats { get; } = new();

    /// <summary>The last accusations; <see langword="null"/> before the first.</summary>
    public AccusationLog? Accusations { get; set; }

    /// <summary>The accuser that the fact names; sent with it.</summary>
    public MemberRecord? Accuser { get; set; }

    /// <summary>This node's copy of its key-values.</summary>
    public NodeState State { get; }

    /// <summary>The bytes the fact takes in a datagram.</summary>
    public int FactBytes => WireFact.FixedBytes + NameUtf8.Length + AccuserUtf8.Length;

    private ReadOnlySpan<byte> AccuserUtf8 =>
        Accuser is not null && Status is (MemberStatus.Suspect or MemberStatus.Dead) ? Accuser.NameUtf8 : default;

    /// <summary>Returns the newest fact as sent.</summary>
    public WireFact ToFact() => new() { Name = NameUtf8, Key = Key, Address = Address, Accuser = AccuserUtf8 };

    /// <summary>Replaces the newest fact.</summary>
    public void Change(FactKey key, MemberAddress address, MeshInstant now)
    {
        // A higher incarnation alone does not change the status, so Since stays.
        if (key.Rank != Key.Rank || key.Generation != Key.Generation)
        {
            Since = now;
        }

        if (key.Generation != Key.Generation)
        {
            KnownSince = now;
        }

        Key = key;
        Address = address;
        _snapshot = null;
    }

    /// <summary>Returns the record as an immutable value, created once per change.</summary>
    public Member ToMember() => _snapshot ??= new Member(Id, Key.Generation, Key.Incarnation, Key.Rank, Address, Since);
}
