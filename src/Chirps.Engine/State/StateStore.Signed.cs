using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Engine.Wire;

namespace Chirps.Engine.State;

/// <content>Signatures, which make relayed key-values trustworthy: the owner signs them, and a node that receives them from another member verifies that.</content>
/// <remarks>
/// A node shares its writes only after signing them, and one signature covers everything written until then. So the survivors always have what the
/// owner signed last, whenever it dies, and a burst of writes costs one signature. Signatures are not verified on what the owner itself sends.
/// </remarks>
internal sealed partial class StateStore
{
    private IStateSigner? _signer;
    private ulong _cluster;

    /// <summary>Whether this node can verify signatures.</summary>
    public bool CanVerify => _signer is not null;

    /// <summary>Signs this node's key-values from now on, and verifies those of others.</summary>
    public void UseSigner(IStateSigner signer, ulong cluster)
    {
        _signer = signer;
        _cluster = cluster;
        Share(default, isForced: true);
    }

    /// <summary>Signs the writes since the last signature, and shares them.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="isForced">Whether the last signature is no longer valid, although nothing was written.</param>
    public void Share(MeshInstant now, bool isForced = false)
    {
        if (_signer is null || (Own.SharedVersion == Own.MaxVersion && !isForced && !HasNewCertificate()))
        {
            return;
        }

        if (Own.IsSigned || Own.Present.Any(static slot => SignedState.IsApplicationKey(slot.Key)))
        {
            Sign(now, _signer);
        }

        // The summary covers what other nodes may see, so it changes here and not with the write.
        ToggleFingerprint(Own);
        Own.Share();
        ToggleFingerprint(Own);
    }

    /// <summary>Merges a node's writes as relayed by another member. Signed ones count like those from the owner itself.</summary>
    /// <remarks>Unsigned ones count only while the owner is not known to sign, and as unverified.</remarks>
    public StateMerge MergeRelayed(MeshInstant now, NodeState node, scoped in WireDelta delta)
    {
        // From a member other than the owner:
        //   a run that ends with a valid signature     replaces the stored state
        //   no signature, and the owner never signed   is accepted as unverified
        //   no signature, although the owner signs     is refused
        var isKnown = _signer is not null && node.IsSigned;
        if (isKnown && delta.MaxVersion <= node.MaxVersion)
        {
            return StateMerge.Stale;
        }

        if (_signer is null || !SignedState.TryFind(delta, out var signature))
        {
            return isKnown ? StateMerge.Unproven : Merge(now, node, delta, isFromOwner: false);
        }

        // As in Merge: a run that does not follow the stored state, or follows deletions that this node may have missed.
        if (delta.From > node.MaxVersion || (delta.From > 0 && (node.NeedsAll || delta.LastGcVersion > Math.Max(node.LastGcVersion, node.MaxVersion))))
        {
            return StateMerge.Gap;
        }

        var slots = Join(now, node, delta, isKnown);
        switch (Verify(node, slots, delta.MaxVersion, signature))
        {
            case StateVerdict.Proven when Fits(node, slots):
                Replace(node, slots);
                return StateMerge.Applied;
            case StateVerdict.Wrong when !isKnown && delta.From > 0:
                // The run follows unverified state that may be false, so everything must be sent again.
                Reset(node, lastGcVersion: 0);
                MissesDeparted = true;
                return StateMerge.Gap;
            case StateVerdict.Wrong when node.AwaitsSignature && delta.From > 0:
                // The stored keys may be the cause. They are the owner's, so they stay until everything has arrived.
                node.NeedsAll = true;
                MissesDeparted = true;
                return StateMerge.Gap;
            case StateVerdict.Wrong:
                return StateMerge.Unproven;
            default:
                return isKnown ? StateMerge.Stale : Merge(now, node, delta, isFromOwner: false);
        }
    }

    /// <summary>Reports the member that relayed key-values without their owner's signature, once for each process of an owner.</summary>
    public void ReportUnproven(NodeState node, MemberId relay)
    {
        if (!node.IsReportedUnproven)
        {
            node.IsReportedUnproven = true;
            _unproven.Add(new UnprovenState(node.Id, relay));
        }
    }

    private bool HasNewCertificate() => Own.Find(SignedState.CertificateKey) is { Status: StateKeyStatus.Set } held && !held.Value.Equals(_signer!.Certificate);

    private void Sign(MeshInstant now, IStateSigner signer)
    {
        var kept = SignedState.HashOf(Own.Present, StateKeyStatus.Set);
        var going = SignedState.HashOf(Own.Present, StateKeyStatus.DeleteAfterTtl);

        // One version is reserved for the certificate, which is known only after signing.
        var version = Own.MaxVersion + 2;
        var signature = signer.Sign(SignedState.Statement(_cluster, Own, version, kept, going));
        if (signature.Value.IsEmpty)
        {
            if (Own.IsSigned)
            {
                Put(Own, Slot(SignedState.SignatureKey, default, version, StateKeyStatus.Deleted));
            }

            return;
        }

        if (Own.Find(SignedState.CertificateKey) is not { } held || !held.Value.Equals(signature.Certificate))
        {
            Put(Own, Slot(SignedState.CertificateKey, signature.Certificate, version - 1, StateKeyStatus.Set));
        }

        Put(Own, Slot(SignedState.SignatureKey, SignedState.Write(going, signature.Value.Span), version, StateKeyStatus.Set));

        StateSlot Slot(string key, ReadOnlyMemory<byte> value, ulong at, StateKeyStatus status) => new(key, Encoding.UTF8.GetBytes(key), value, at, status, now);
    }

    /// <summary>Returns a node's key-values after a run, in ascending versions.</summary>
    private static List<StateSlot> Join(MeshInstant now, NodeState node, scoped in WireDelta delta, bool isKnown)
    {
        // The signature covers all visible keys, but the run contains only the last of them. The others are those stored here, up to the start of the run.
        var from = delta.From;
        var slots = node.Present.Where(slot => slot.Version <= from).ToDictionary(slot => slot.Key, StringComparer.Ordinal);
        var keys = delta.Keys;
        while (StateCodec.TryNextKey(ref keys, out var key))
        {
            var text = Encoding.UTF8.GetString(key.Key);
            if (key.Status == StateKeyStatus.Deleted)
            {
                slots.Remove(text);
                continue;
            }

            slots[text] = isKnown && node.Find(text) is { } held && held.Version == key.Version
                ? held
                : new StateSlot(text, key.Key.ToArray(), key.Value.ToArray(), key.Version, key.Status, now) { IsWithheld = key.Key.StartsWith(ControlPrefix) };
        }

        return [.. slots.Values.OrderBy(slot => slot.Version)];
    }

    private StateVerdict Verify(NodeState node, List<StateSlot> slots, ulong version, byte[] value)
    {
        if (!SignedState.TryRead(value, out var going, out var signature) || slots.Find(slot => slot.Key == SignedState.CertificateKey) is not { } certificate)
        {
            return StateVerdict.Unknown;
        }

        var statement = SignedState.Statement(_cluster, node, version, SignedState.HashOf(slots, StateKeyStatus.Set), going);
        var verdict = _signer!.Judge(node.Id, certificate.Value.Span, statement, signature);
        if (verdict == StateVerdict.Proven && !going.SequenceEqual(SignedState.HashOf(slots, StateKeyStatus.DeleteAfterTtl)))
        {
            // The other member has already dropped some of them. Nothing proves the rest, which is due for deletion as well.
            slots.RemoveAll(slot => slot.Status == StateKeyStatus.DeleteAfterTtl);
        }

        return verdict;
    }

    private bool Fits(NodeState node, List<StateSlot> slots)
    {
        var bytes = slots.Sum(slot => (long)slot.Bytes);
        return bytes <= _settings.NodeBytesMax && Bytes - node.Bytes + bytes <= _settings.TotalBytesMax
            && slots.TrueForAll(slot => slot.Value.Length <= (slot.IsProof ? StateSettings.CertificateBytesMax : _settings.ValueBytesMax));
    }

    /// <summary>Replaces the stored key-values with proven ones, and reports the differences to readers.</summary>
    private void Replace(NodeState node, List<StateSlot> slots)
    {
        var before = node.Present.Where(slot => slot.IsVisible).ToList();
        ToggleFingerprint(node);
        Bytes -= node.Bytes;
        node.Replace(slots);
        Bytes += node.Bytes;
        ToggleFingerprint(node);
        foreach (var slot in before.Where(slot => node.Find(slot.Key) is not { IsVisible: true }))
        {
            Emit(StateChangeKind.Deleted, node, slot);
        }

        var known = before.ToDictionary(slot => slot.Key, StringComparer.Ordinal);
        foreach (var slot in slots.Where(slot => slot.IsVisible && !(known.TryGetValue(slot.Key, out var old) && old.Value.Span.SequenceEqual(slot.Value.Span))))
        {
            Emit(StateChangeKind.Set, node, slot);
        }

        CheckReady(node);
    }
}
