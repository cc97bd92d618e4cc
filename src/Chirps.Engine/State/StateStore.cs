using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.State;

/// <summary>The key-values of all nodes as this node holds them. Writes its own, merges those of others, and counts their size.</summary>
/// <remarks>Membership decides which nodes there are: a state is opened with a member and closed with it.</remarks>
internal sealed partial class StateStore
{
    /// <summary>The maximum number of states of nodes that were gone before this one joined.</summary>
    private const int DepartedMax = 256;

    private const int RefusalsMax = 64;

    private readonly StateSettings _settings;
    private readonly List<NodeState> _nodes = [];

    // The XOR of the fingerprints of each bucket. Every change of a node's generation, version or presence must be enclosed
    // in two calls of ToggleFingerprint: the first removes the old value, the second adds the new one.
    // If one is missing, the summary never again equals that of another node, and each comparison costs digests.
    private readonly uint[] _buckets = new uint[StateCodec.Buckets];

    private readonly BoundedLog<StateChange> _changes;
    private readonly List<StateSlot> _gone = [];
    private readonly Dictionary<string, NodeState> _departed = new(Utf8NameComparer.Instance);
    private readonly BoundedLog<StateRefusal> _refusals = new(RefusalsMax);
    private readonly BoundedLog<UnprovenState> _unproven = new(RefusalsMax);
    private ulong _number;

    /// <summary>Creates the store with this node's own empty state.</summary>
    /// <param name="settings">The settings.</param>
    /// <param name="own">This node's own state.</param>
    public StateStore(StateSettings settings, NodeState own)
    {
        _settings = settings;
        _changes = new BoundedLog<StateChange>(settings.ChangesMax);
        Own = own;
        Open(own);
    }

    /// <summary>The prefix of keys that control nodes. They count only from their owner.</summary>
    private static ReadOnlySpan<byte> ControlPrefix => "chirps/"u8;

    /// <summary>This node's own state.</summary>
    public NodeState Own { get; }

    /// <summary>All states, in the order they were opened. Callers must not modify the list.</summary>
    public List<NodeState> Nodes => _nodes;

    /// <summary>Whether states of nodes that are gone are still to be requested.</summary>
    public bool MissesDeparted { get; set; }

    /// <summary>The size of all states, as counted by the quotas.</summary>
    public long Bytes { get; private set; }

    /// <summary>The number of changes that were overwritten before they were taken.</summary>
    public long ChangesLost { get; private set; }

    /// <summary>One hash for each bucket of names, over the present nodes.</summary>
    public ReadOnlySpan<uint> Buckets => _buckets;

    /// <summary>Takes the oldest change.</summary>
    public bool TryTakeChange(out StateChange change) => _changes.TryTake(out change);

    /// <summary>Takes the oldest refusal. There is one for each key of a process.</summary>
    public bool TryTakeRefusal(out StateRefusal refusal) => _refusals.TryTake(out refusal);

    /// <summary>Takes the oldest report of key-values that their owner did not sign. There is one for each process of an owner.</summary>
    public bool TryTakeUnproven(out UnprovenState unproven) => _unproven.TryTake(out unproven);

    /// <summary>Finds the state of a node that is not a member here, because it was gone before this node joined.</summary>
    public NodeState? FindDeparted(ReadOnlySpan<byte> name) => _departed.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(name, out var node) ? node : null;

    /// <summary>Finds the state of such a node by its name.</summary>
    public NodeState? FindDeparted(MemberId id) => _departed.GetValueOrDefault(id.ToString());

    /// <summary>Opens the state of a node that is gone and was never a member here. Other members keep it for a while, and new ones should have it too.</summary>
    public void OpenDeparted(MeshInstant now, ReadOnlySpan<byte> name, Generation generation)
    {
        var known = FindDeparted(name);
        if (known is not null && known.Generation >= generation)
        {
            return;
        }

        if (!MemberId.TryParse(name, out var id) || (known is null && _departed.Count >= DepartedMax))
        {
            return;
        }

        CloseDeparted(name);
        var node = new NodeState(id, id.ToUtf8(), generation) { GoneSince = now };
        _departed.Add(id.ToString(), node);
        MissesDeparted = true;
        Open(node);
    }

    /// <summary>Records since when such a node is gone. Of several reports the latest counts, so that no member can end its time early.</summary>
    public void RecordDeparture(ReadOnlySpan<byte> name, Generation generation, MeshInstant since)
    {
        if (FindDeparted(name) is { GoneSince: { } held } node && node.Generation == generation)
        {
            node.GoneSince = node.IsDepartureKnown ? MeshInstant.Max(held, since) : since;
            node.IsDepartureKnown = true;
        }
    }

    /// <summary>Drops such a state, because its node is back or its time is over.</summary>
    public void CloseDeparted(ReadOnlySpan<byte> name)
    {
        if (FindDeparted(name) is { } node)
        {
            if (node.MaxVersion > 0)
            {
                Reset(node, node.LastGcVersion);
            }

            _departed.Remove(node.Id.ToString());
            Close(node);
        }
    }

    /// <summary>Opens the state of a node.</summary>
    public void Open(NodeState node)
    {
        _nodes.Add(node);
        ToggleFingerprint(node);
        CheckReady(node);
    }

    /// <summary>Drops the state of a node.</summary>
    public void Close(NodeState node)
    {
        ToggleFingerprint(node);
        Bytes -= node.Bytes;
        _nodes.Remove(node);
    }

    /// <summary>Records whether the node is a present member.</summary>
    public void SetPresent(MeshInstant now, NodeState node, bool isPresent)
    {
        if (isPresent != node.GoneSince is null)
        {
            ToggleFingerprint(node);
            node.GoneSince = isPresent ? null : now;
            node.WasEvicted &= !isPresent;
            node.HasCrashed = false;
            ToggleFingerprint(node);
            CheckReady(node);
        }
    }

    /// <summary>Records that a node was declared dead. Other members are then asked for its last writes.</summary>
    public void RecordCrash(NodeState node) => (node.HasCrashed, node.Requests, MissesDeparted) = (true, 0, true);

    /// <summary>Drops the writes of an earlier process of the node.</summary>
    public void Renew(NodeState node, Generation generation)
    {
        var hadKeys = node.MaxVersion > 0;
        ToggleFingerprint(node);
        Bytes -= node.Bytes;
        node.Renew(generation);
        ToggleFingerprint(node);
        if (hadKeys)
        {
            Emit(StateChangeKind.Reset, node);
        }

        CheckReady(node);
    }

    /// <summary>Moves this node's own keys to the generation that it took.</summary>
    public void RenameOwn(MeshInstant now, Generation generation)
    {
        ToggleFingerprint(Own);
        Own.Rename(generation);
        ToggleFingerprint(Own);
        Share(now, isForced: true);
    }

    /// <summary>Writes a key of this node.</summary>
    public StateWriteResult Write(MeshInstant now, string key, ReadOnlyMemory<byte> value, StateKeyStatus status, MeshInstant? expires = null)
    {
        var before = Own.Find(key);
        var isMissing = before is null or { Status: StateKeyStatus.Deleted };
        if (status != StateKeyStatus.Set && isMissing)
        {
            return StateWriteResult.Unchanged;
        }

        var isSame = before is not null && before.Status == status && before.Value.Span.SequenceEqual(value.Span);
        if (isSame && expires == before!.Expires)
        {
            return StateWriteResult.Unchanged;
        }

        var slot = new StateSlot(key, before?.KeyUtf8 ?? Encoding.UTF8.GetBytes(key), value, Own.MaxVersion + 1, status, now) { Expires = expires };
        if (status == StateKeyStatus.Set && !HasRoom(Own, slot, before))
        {
            return StateWriteResult.OverQuota;
        }

        Put(Own, slot);
        CheckReady(Own);
        return StateWriteResult.Written;
    }

    /// <summary>Merges a run of another node's writes, like chitchat.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="node">The owner's state as stored here.</param>
    /// <param name="delta">The run.</param>
    /// <param name="isFromOwner">Whether the run comes from the owner. Then it replaces relayed key-values. Keys that control nodes have no effect when relayed.</param>
    public StateMerge Merge(MeshInstant now, NodeState node, scoped in WireDelta delta, bool isFromOwner = true)
    {
        // The owner's writes cannot complete relayed key-values, which
        // may be false. So the owner sends everything from the start.
        if (isFromOwner && node.IsRelayed)
        {
            if (delta.From > 0)
            {
                return StateMerge.Gap;
            }

            Reset(node, delta.LastGcVersion);
        }

        // Applying the run now would leave a gap, and MaxVersion guarantees that there is none. The next digest requests the missing writes.
        if (delta.From > node.MaxVersion)
        {
            return StateMerge.Gap;
        }

        if (delta.LastGcVersion > node.LastGcVersion && delta.LastGcVersion > node.MaxVersion)
        {
            // The sender may no longer record deletions that this node has missed. Only a run from the start repairs that.
            if (delta.From > 0)
            {
                return StateMerge.Gap;
            }

            Reset(node, delta.LastGcVersion);
        }

        if (node.MaxVersion >= delta.MaxVersion)
        {
            return StateMerge.Stale;
        }

        var held = node.MaxVersion;
        var result = StateMerge.Applied;
        var keys = delta.Keys;
        while (StateCodec.TryNextKey(ref keys, out var key))
        {
            var isForgotten = key.Status != StateKeyStatus.Set && key.Version <= node.LastGcVersion;
            var isWithheld = !isFromOwner && key.Key.StartsWith(ControlPrefix);

            // A deletion that was already dropped here would return otherwise, and circulate between nodes that collect at different times.
            if (key.Version <= held || isForgotten || (isWithheld && (_signer is null || SignedState.IsSignature(key.Key))))
            {
                continue;
            }

            if (!TryTake(now, node, key, isWithheld))
            {
                // The keys after it must not wait for one that this node will never accept.
                result = StateMerge.OverQuota;
                Refuse(now, node, key);
            }
        }

        ToggleFingerprint(node);
        node.Complete(delta.MaxVersion);
        ToggleFingerprint(node);
        if (!isFromOwner)
        {
            node.MarkRelayed();
        }

        CheckReady(node);
        return result;
    }

    /// <summary>Replaces a node's state with one that was fetched by other means.</summary>
    /// <returns>Whether it was newer and was stored.</returns>
    public bool TryRestore(MeshInstant now, NodeState node, NodeStateView view)
    {
        if (view.MaxVersion <= node.MaxVersion || view.MaxVersion < node.LastGcVersion || view.Generation != node.Generation
            || view.Entries.Sum(entry => (long)StateSettings.KeyOverheadBytes + Encoding.UTF8.GetByteCount(entry.Key) + entry.Value.Length) > _settings.NodeBytesMax)
        {
            return false;
        }

        // The pair of last collection and version never decreases (see NodeState).
        Reset(node, Math.Max(node.LastGcVersion, view.LastGcVersion));
        foreach (var entry in view.Entries.OrderBy(entry => entry.Version))
        {
            Put(node, new StateSlot(entry.Key, Encoding.UTF8.GetBytes(entry.Key), entry.Value.ToArray(), entry.Version, entry.Status, now));
        }

        ToggleFingerprint(node);
        node.Complete(view.MaxVersion);
        ToggleFingerprint(node);
        CheckReady(node);
        return true;
    }

    /// <summary>Drops keys past their grace period, and the states of nodes that have been gone for longer than theirs.</summary>
    public void Collect(MeshInstant now)
    {
        // Backwards: CloseDeparted removes the node from the list.
        for (var index = _nodes.Count - 1; index >= 0; index--)
        {
            var node = _nodes[index];
            Bytes -= node.Bytes;
            node.Collect(now - _settings.KeyGrace, _gone);
            Bytes += node.Bytes;
            foreach (var slot in _gone)
            {
                Emit(StateChangeKind.Deleted, node, slot);
            }

            if (_gone.Count > 0)
            {
                _gone.Clear();
                CheckReady(node);
            }

            if (node.RefusedBytes > 0 && node.Bytes + node.RefusedBytes <= _settings.NodeBytesMax && Bytes + node.RefusedBytes <= _settings.TotalBytesMax)
            {
                // There is room now for the refused keys. The whole state is fetched again, since only the owner knows which keys are missing.
                Reset(node, node.LastGcVersion);
            }

            if (node.GoneSince is { } since && now - since >= _settings.DeadGrace)
            {
                if (_departed.ContainsKey(node.Id.ToString()))
                {
                    CloseDeparted(node.NameUtf8);
                }
                else if (node.MaxVersion > 0)
                {
                    Reset(node, node.LastGcVersion);
                }
            }
        }
    }

    /// <summary>Deletes this node's own expired keys.</summary>
    /// <returns>When the next key expires, if any.</returns>
    public MeshInstant? ExpireOwn(MeshInstant now)
    {
        while (Own.NextToExpire() is { } slot)
        {
            if (slot.Expires > now)
            {
                return slot.Expires;
            }

            Write(now, slot.Key, default, StateKeyStatus.Deleted);
        }

        return null;
    }

    /// <summary>Whether a node's state is exchanged. That of a node that is gone is, until its grace period ends.</summary>
    public bool IsShared(MeshInstant now, NodeState node) => !node.WasEvicted && (node.GoneSince is not { } since || now - since < _settings.DeadGrace);

    private bool TryTake(MeshInstant now, NodeState node, scoped in WireKey key, bool isWithheld)
    {
        var text = Encoding.UTF8.GetString(key.Key);
        var before = node.Find(text);
        if (isWithheld && before is { IsWithheld: false })
        {
            return true; // the owner's own write takes precedence
        }

        var slot = new StateSlot(text, before?.KeyUtf8 ?? key.Key.ToArray(), key.Value.ToArray(), key.Version, key.Status, now) { IsWithheld = isWithheld };
        if (!HasRoom(node, slot, before))
        {
            return false;
        }

        Put(node, slot);
        return true;
    }

    private bool HasRoom(NodeState node, StateSlot slot, StateSlot? before)
    {
        if (slot.IsProof)
        {
            return slot.Value.Length <= StateSettings.CertificateBytesMax;
        }

        var more = slot.Bytes - (before?.Bytes ?? 0);
        if (slot.Value.Length > _settings.ValueBytesMax || (more > 0 && node.Bytes + more > _settings.NodeBytesMax))
        {
            return false;
        }

        while (more > 0 && Bytes + more > _settings.TotalBytesMax && LongestGone(node) is { } gone)
        {
            // Nodes that are gone make room for present ones.
            Reset(gone, gone.LastGcVersion);
            gone.WasEvicted = true;
        }

        return more <= 0 || Bytes + more <= _settings.TotalBytesMax;
    }

    private NodeState? LongestGone(NodeState except)
    {
        NodeState? longest = null;
        foreach (var node in _nodes)
        {
            if (node != except && node is { GoneSince: not null, Bytes: > 0 } && (longest is null || node.GoneSince < longest.GoneSince))
            {
                longest = node;
            }
        }

        return longest;
    }

    private void Refuse(MeshInstant now, NodeState node, scoped in WireKey key)
    {
        var text = Encoding.UTF8.GetString(key.Key);
        if (node.Find(text) is { } before and not { Status: StateKeyStatus.Deleted })
        {
            // The previous value must not pass for the current one.
            Put(node, new StateSlot(text, before.KeyUtf8, default, key.Version, StateKeyStatus.Deleted, now));
        }

        var isTooLong = key.Value.Length > _settings.ValueBytesMax;
        if (node.Refuse(text, isTooLong ? 0 : StateSettings.KeyOverheadBytes + key.Key.Length + key.Value.Length))
        {
            _refusals.Add(new StateRefusal(node.Id, text, key.Value.Length));
        }
    }

    private void Put(NodeState node, StateSlot slot)
    {
        ToggleFingerprint(node);
        Bytes -= node.Bytes;
        var before = node.Put(slot);
        Bytes += node.Bytes;
        ToggleFingerprint(node);
        if (slot.IsVisible)
        {
            Emit(StateChangeKind.Set, node, slot);
        }
        else if (before is { IsVisible: true })
        {
            Emit(StateChangeKind.Deleted, node, slot);
        }
    }

    private void Reset(NodeState node, ulong lastGcVersion)
    {
        var hadKeys = node.MaxVersion > 0;
        ToggleFingerprint(node);
        Bytes -= node.Bytes;
        node.Reset(lastGcVersion);
        ToggleFingerprint(node);
        if (hadKeys)
        {
            Emit(StateChangeKind.Reset, node);
        }
    }

    private void CheckReady(NodeState node)
    {
        if (_settings.IsReady is not { } rule)
        {
            return;
        }

        var isReady = node.GoneSince is null && rule(node.ToView());
        if (isReady != node.WasReady)
        {
            node.WasReady = isReady;
            Emit(isReady ? StateChangeKind.Ready : StateChangeKind.NotReady, node);
        }
    }

    /// <summary>Adds a present node to its bucket, or removes it. Called before and after each change of its version.</summary>
    private void ToggleFingerprint(NodeState node)
    {
        if (node.GoneSince is null)
        {
            _buckets[StateCodec.BucketOf(node.NameHash)] ^= node.Fingerprint;
        }
    }

    private void Emit(StateChangeKind kind, NodeState node, StateSlot? slot = null)
    {
        var value = kind == StateChangeKind.Set ? slot!.Value : default;
        var change = new StateChange(++_number, kind, node.Id, node.Generation, slot?.Key ?? string.Empty, value, slot?.Version ?? node.MaxVersion);
        ChangesLost += _changes.Add(change) ? 0 : 1;
    }
}
