using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.State;

/// <summary>The key-values of one process of one node, written by that process alone (van Renesse et al., "Scuttlebutt"; chitchat's variant).</summary>
/// <remarks>
/// With <see cref="MaxVersion"/> m and <see cref="LastGcVersion"/> g it holds every live key written up to m and every deletion in
/// (g, m], none at or below g. During a reset g may exceed m. The pair (g, m) never decreases within one process.
/// </remarks>
internal sealed class NodeState
{
    private const int SupersededMax = 16;
    private const int RefusalsMax = 64;

    private static readonly Dictionary<string, StateSlot> _noKeys = [];
    private static readonly List<StateSlot> _noVersions = [];

    // Most members of a large mesh never write, so they share the empty collections.
    // _byKey holds the newest write of each key; _byVersion holds the same ones and some that were overwritten,
    // in ascending versions. A peer gets the writes after its version from _byVersion, found by a binary search.
    private Dictionary<string, StateSlot> _byKey = _noKeys;
    private List<StateSlot> _byVersion = _noVersions;

    private int _superseded; // the overwritten writes in _byVersion
    private int _kept; // those kept when overwritten writes were last dropped, because other nodes must still see them

    // Only set where this node signs its own state: then MaxVersion is ahead of
    // it until the next signature. Without a signer, writes are shared at once.
    private ulong? _shared;

    private NodeStateView? _view;
    private HashSet<string>? _refused;

    /// <summary>Creates the empty state of a process.</summary>
    /// <param name="id">The node's name.</param>
    /// <param name="nameUtf8">The name as sent.</param>
    /// <param name="generation">The generation of the process.</param>
    public NodeState(MemberId id, byte[] nameUtf8, Generation generation)
    {
        Id = id;
        NameUtf8 = nameUtf8;
        Generation = generation;
        NameHash = NameHasher.Of(nameUtf8);
    }

    /// <summary>The node's name.</summary>
    public MemberId Id { get; }

    /// <summary>The name as sent.</summary>
    public byte[] NameUtf8 { get; }

    /// <summary>The hash of the name, which determines the bucket.</summary>
    public ulong NameHash { get; }

    /// <summary>The generation of the process.</summary>
    public Generation Generation { get; private set; }

    /// <summary>Everything written up to this version is stored.</summary>
    public ulong MaxVersion { get; private set; }

    /// <summary>The version up to which other nodes are informed: this node's own writes wait until they are signed.</summary>
    public ulong SharedVersion => _shared ?? MaxVersion;

    /// <summary>Deletions up to this version are no longer recorded.</summary>
    public ulong LastGcVersion { get; private set; }

    /// <summary>The size of the keys, as counted by the quotas.</summary>
    public int Bytes { get; private set; }

    /// <summary>When the node was first considered dead or left; <see langword="null"/> while it is present.</summary>
    public MeshInstant? GoneSince { get; set; }

    /// <summary>Whether other members reported since when it is gone. For nodes that were gone before this one joined.</summary>
    public bool IsDepartureKnown { get; set; }

    /// <summary>Whether some of it was relayed by other members, because the owner could not be asked. The owner's own messages replace all of it.</summary>
    public bool IsRelayed { get; private set; }

    /// <summary>Whether it was relayed, and the owner's signature proves it.</summary>
    public bool IsProven { get; private set; }

    /// <summary>Whether nothing proves the stored state, so that it makes sense to ask other members for more.</summary>
    public bool IsUnverified => MaxVersion == 0 || (IsRelayed && !IsProven);

    /// <summary>Whether the owner signs its key-values. Relayed ones without its signature are refused then.</summary>
    public bool IsSigned => _byKey.TryGetValue(SignedState.SignatureKey, out var slot) && slot.Status == StateKeyStatus.Set;

    /// <summary>Whether it can be relayed: it must be complete, and exactly what the owner signed last, if the owner signs.</summary>
    public bool CanBePassedOn => !IsPartial && !AwaitsSignature;

    /// <summary>Whether only the first pieces of the owner's last run have arrived. They omit the keys that later pieces overwrite, so they may match no state that it has signed.</summary>
    public bool AwaitsSignature => Find(SignedState.SignatureKey) switch
    {
        null => Find(SignedState.CertificateKey) is { IsWithheld: false },
        var signature => signature.Status == StateKeyStatus.Set && signature.Version != MaxVersion,
    };

    /// <summary>Whether a relayed run did not fit what is stored, so that other members must send everything.</summary>
    public bool NeedsAll
    {
        get => field && AwaitsSignature;
        set;
    }

    /// <summary>Whether a member was reported for relaying key-values that the owner did not sign.</summary>
    public bool IsReportedUnproven { get; set; }

    /// <summary>Whether keys of the owner are missing, because they exceed a limit here. Such a state is not relayed.</summary>
    public bool IsPartial { get; private set; }

    /// <summary>The size of the smallest key that exceeded a quota; zero for none. Once there is that much room, the state is fetched again.</summary>
    public int RefusedBytes { get; private set; }

    /// <summary>Whether it was evicted in favor of other nodes and must not be fetched again.</summary>
    public bool WasEvicted { get; set; }

    /// <summary>Whether the owner ended without a leave, so that its last writes may have reached only other members.</summary>
    public bool HasCrashed { get; set; }

    /// <summary>How often other members were asked for it since its owner is gone.</summary>
    public int Requests { get; set; }

    /// <summary>The last result of the readiness rule.</summary>
    public bool WasReady { get; set; }

    /// <summary>The value that summaries combine: the same for the same node, process and version, and zero before the first write.</summary>
    public uint Fingerprint => SharedVersion == 0 ? 0 : (uint)(NameHasher.Mix(NameHash ^ NameHasher.Mix(Generation.Value ^ NameHasher.Mix(SharedVersion))) >> 32) | 1;

    /// <summary>The stored keys, oldest first, without overwritten and deleted ones.</summary>
    public IEnumerable<StateSlot> Present => _byVersion.Where(static slot => !slot.IsSuperseded && slot.Status != StateKeyStatus.Deleted);

    /// <summary>Finds the newest write of a key, which may be a deletion.</summary>
    public StateSlot? Find(string key) => _byKey.GetValueOrDefault(key);

    /// <summary>Returns the number of writes after a version, including deletions.</summary>
    public int CountAfter(ulong version) => _byVersion.Count - FirstAfter(version);

    /// <summary>Stores a write with a version higher than all before. The caller has checked the quotas.</summary>
    /// <returns>The previous write of the key.</returns>
    public StateSlot? Put(StateSlot slot)
    {
        if (ReferenceEquals(_byKey, _noKeys))
        {
            _byKey = new Dictionary<string, StateSlot>(StringComparer.Ordinal);
            _byVersion = [];
        }

        var before = _byKey.GetValueOrDefault(slot.Key);
        if (before is not null)
        {
            before.SupersededBy = slot.Version;
            Bytes -= before.Bytes;
            _superseded++;
        }

        _byKey[slot.Key] = slot;
        _byVersion.Add(slot);
        Bytes += slot.Bytes;
        MaxVersion = slot.Version;
        _view = null;

        // Overwritten writes stay in the list until they outnumber the others, so that a write need not search the list.
        if (_superseded - _kept > SupersededMax && _superseded - _kept > _byKey.Count)
        {
            DropSuperseded();
        }

        return before;
    }

    /// <summary>Records that nothing is missing up to a version.</summary>
    public void Complete(ulong version)
    {
        if (version > MaxVersion)
        {
            MaxVersion = version;
            _view = null;
        }
    }

    /// <summary>Shares everything written so far. Later writes wait for the next call.</summary>
    public void Share() => _shared = MaxVersion;

    /// <summary>Replaces everything with a relayed state that the owner has signed.</summary>
    /// <param name="slots">All keys, in ascending versions, the signature last.</param>
    public void Replace(IReadOnlyList<StateSlot> slots)
    {
        Clear();
        foreach (var slot in slots)
        {
            // A slot may be one of those just dropped (see StateStore.Join).
            slot.SupersededBy = 0;
            Put(slot);
        }

        // Deletions are not signed, so a peer that has less than this must start over.
        LastGcVersion = MaxVersion;
        IsRelayed = true;
        IsProven = true;
    }

    /// <summary>Records that another member, not the owner, sent the state.</summary>
    public void MarkRelayed()
    {
        IsRelayed = true;
        _view = null;
    }

    /// <summary>Records a key that exceeds a limit here.</summary>
    /// <param name="key">The key.</param>
    /// <param name="bytes">The room that would admit it; zero when none would.</param>
    /// <returns>Whether to report it: once for each key, up to a maximum number of keys.</returns>
    public bool Refuse(string key, int bytes)
    {
        IsPartial = true;
        RefusedBytes = RefusedBytes == 0 || bytes == 0 ? Math.Max(RefusedBytes, bytes) : Math.Min(RefusedBytes, bytes);
        _refused ??= new HashSet<string>(StringComparer.Ordinal);
        return _refused.Count < RefusalsMax && _refused.Add(key);
    }

    /// <summary>Drops all keys. They are sent again by a node whose last collection is at the given version.</summary>
    public void Reset(ulong lastGcVersion)
    {
        Clear();
        LastGcVersion = lastGcVersion;
    }

    /// <summary>Restarts for a later process of the node.</summary>
    public void Renew(Generation generation)
    {
        Clear();
        LastGcVersion = 0;
        Generation = generation;
        WasEvicted = false;
        IsReportedUnproven = false;
        _refused = null;
    }

    /// <summary>Keeps the keys under the next generation, because this same process took a new identity.</summary>
    public void Rename(Generation generation)
    {
        Generation = generation;
        _view = null;
    }

    /// <summary>Drops deletions, and keys marked for deletion, that are older than the grace period (chitchat).</summary>
    /// <param name="before">The start of the grace period: writes learned at this instant or earlier are dropped.</param>
    /// <param name="gone">Receives the visible keys that were dropped.</param>
    public void Collect(MeshInstant before, List<StateSlot> gone)
    {
        if (_byVersion.Count == 0)
        {
            return;
        }

        var kept = 0;
        var superseded = 0;
        for (var index = 0; index < _byVersion.Count; index++)
        {
            var slot = _byVersion[index];
            // An overwritten write stays only while other nodes must still see it, because the one that replaced
            // it is not signed yet. A current one stays while it has a value, or during its grace period.
            if (slot.IsSuperseded ? IsShared(slot) : slot.Status == StateKeyStatus.Set || slot.At > before)
            {
                _byVersion[kept++] = slot;
                superseded += slot.IsSuperseded ? 1 : 0;
                continue;
            }

            if (slot.IsSuperseded)
            {
                continue;
            }

            _byKey.Remove(slot.Key);
            Bytes -= slot.Bytes;

            // A peer that has less than this version may have missed the deletion, which is no longer recorded here. So it must start over.
            LastGcVersion = Math.Max(LastGcVersion, slot.Version);
            _view = null;
            if (slot.Status == StateKeyStatus.DeleteAfterTtl)
            {
                gone.Add(slot);
            }
        }

        _byVersion.RemoveRange(kept, _byVersion.Count - kept);
        _superseded = _kept = superseded;
    }

    /// <summary>Finds the key that the owner must delete next, if any.</summary>
    public StateSlot? NextToExpire()
    {
        StateSlot? next = null;
        foreach (var slot in _byVersion)
        {
            if (!slot.IsSuperseded && slot.Expires is { } at && (next is null || at < next.Expires))
            {
                next = slot;
            }
        }

        return next;
    }

    /// <summary>Returns the length of the writes after a version, with their header.</summary>
    public long DeltaBytesAfter(ulong version)
    {
        long bytes = StateCodec.DeltaHeadBytes(NameUtf8.Length);
        for (var index = FirstAfter(version); NextShared(ref index) is { } slot; index++)
        {
            bytes += StateCodec.KeyBytes(slot);
        }

        return bytes;
    }

    /// <summary>Encodes the writes after a version, oldest first, until the next one does not fit: a correct prefix.</summary>
    /// <param name="writer">The destination.</param>
    /// <param name="from">The version that the receiver has; on return, the version that it will have.</param>
    /// <returns>Whether everything was written.</returns>
    public bool WriteDelta(scoped ref ByteWriter writer, ref ulong from)
    {
        var index = FirstAfter(from);
        var room = writer.Room - StateCodec.DeltaHeadBytes(NameUtf8.Length);
        if (room < 0 || (NextShared(ref index) is { } first && StateCodec.KeyBytes(first) > room))
        {
            return false;
        }

        var head = writer.Take(StateCodec.DeltaHeadBytes(NameUtf8.Length));
        var start = from;
        var count = 0;
        var slot = NextShared(ref index);
        for (; slot is not null && StateCodec.KeyBytes(slot) <= writer.Room && count < StateCodec.KeysPerDeltaMax; slot = NextShared(ref index))
        {
            StateCodec.WriteKey(ref writer, slot);
            from = slot.Version;
            index++;
            count++;
        }

        // With these keys the receiver is up to date, even if the last writes are deletions that are no longer recorded.
        if (slot is null)
        {
            from = SharedVersion;
        }

        StateCodec.WriteDeltaHead(head, this, start, from, count);
        return slot is null;
    }

    /// <summary>Returns the state as readers see it, created once per change.</summary>
    public NodeStateView ToView()
    {
        if (_view is null)
        {
            var entries = new List<StateEntry>(_byKey.Count);
            foreach (var slot in _byVersion)
            {
                if (!slot.IsSuperseded && slot.IsVisible)
                {
                    entries.Add(new StateEntry(slot.Key, slot.Value, slot.Version, slot.Status));
                }
            }

            _view = new NodeStateView(Id, Generation, MaxVersion, LastGcVersion, entries) { IsOwnWord = !IsRelayed || IsProven };
        }

        return _view;
    }

    private StateSlot? NextShared(ref int index)
    {
        while (index < _byVersion.Count && !IsShared(_byVersion[index]))
        {
            index++;
        }

        return index < _byVersion.Count ? _byVersion[index] : null;
    }

    /// <summary>Whether a write is the one that other nodes see for its key.</summary>
    private bool IsShared(StateSlot slot) =>
        // The last condition: a relayed key that controls nodes is passed on only if its owner has signed it.
        slot.Version <= SharedVersion && (!slot.IsSuperseded || slot.SupersededBy > SharedVersion) && (!slot.IsWithheld || IsProven);

    private int FirstAfter(ulong version)
    {
        var low = 0;
        var high = _byVersion.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_byVersion[middle].Version <= version)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    private void DropSuperseded()
    {
        _byVersion.RemoveAll(slot => slot.IsSuperseded && !IsShared(slot));
        _superseded = _kept = _byVersion.Count(static slot => slot.IsSuperseded);
    }

    private void Clear()
    {
        _byKey = _noKeys;
        _byVersion = _noVersions;
        _superseded = _kept = 0;
        Bytes = 0;
        MaxVersion = 0;
        IsRelayed = false;
        IsProven = false;
        IsPartial = false;
        NeedsAll = false;
        RefusedBytes = 0;
        _view = null;
    }
}
