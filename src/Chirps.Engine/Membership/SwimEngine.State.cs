using System.Diagnostics.CodeAnalysis;
using System.Text;
using Chirps.Engine.State;
using Chirps.Engine.Time;

namespace Chirps.Engine.Membership;

/// <content>This node's own key-values, and the view of those of all members.</content>
public sealed partial class SwimEngine
{
    /// <summary>The key-values of all members as this node holds them, this node first. Each view is immutable and created once per change.</summary>
    /// <remarks>Members without keys are omitted. Dead and left members are included until their grace period ends.</remarks>
    public IEnumerable<NodeStateView> ClusterState => _state.Nodes.Where(node => node.MaxVersion > 0).Select(node => node.ToView());

    /// <summary>The size of all key-values, as counted by the quotas.</summary>
    public long StateBytes => _state.Bytes;

    /// <summary>Whether other members know nodes that are not members here, and whose key-values may still arrive: nodes that have not answered yet, are suspected, or are gone.</summary>
    /// <remarks>While this is true, a key that is missing in <see cref="ClusterState"/> may exist in the mesh.</remarks>
    public bool AwaitsStates => _candidates.Count > 0 || _now < _statesAwaitedUntil || _state.Nodes.Exists(static node => node is { IsDepartureKnown: true, MaxVersion: 0 });

    /// <summary>Writes one of this node's own keys. The change is sent to all members.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="key">The key, 1 to 255 bytes of UTF-8.</param>
    /// <param name="value">The value; copied.</param>
    /// <returns>The result; nothing changed unless the key was written.</returns>
    /// <exception cref="ArgumentException">The key or the value breaks a limit; nothing changed.</exception>
    public StateWriteResult Set(MeshInstant now, string key, ReadOnlySpan<byte> value) => Write(now, key, value, expires: null);

    /// <summary>Writes a key that this node deletes after a time, unless it is written again.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value; copied.</param>
    /// <param name="lifetime">How long the key exists. If this process ends earlier, the key lasts as long as the rest of its state.</param>
    /// <returns>The result.</returns>
    /// <exception cref="ArgumentException">The key or the value breaks a limit, or the lifetime is not positive; nothing changed.</exception>
    public StateWriteResult SetWithTtl(MeshInstant now, string key, ReadOnlySpan<byte> value, TimeSpan lifetime)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(lifetime, TimeSpan.Zero);
        return Write(now, key, value, MeshInstant.Max(_now, now) + lifetime);
    }

    /// <summary>Deletes one of this node's own keys.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="key">The key.</param>
    /// <returns><see cref="StateWriteResult.Unchanged"/> when there is no such key.</returns>
    public StateWriteResult Delete(MeshInstant now, string key) => Change(now, key, default, StateKeyStatus.Deleted, expires: null);

    /// <summary>Deletes one of this node's own keys after the grace period. Until then all members see it unchanged.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="key">The key.</param>
    /// <returns><see cref="StateWriteResult.Unchanged"/> when there is no such key, or it is marked already.</returns>
    public StateWriteResult DeleteAfterTtl(MeshInstant now, string key) =>
        Change(now, key, _state.Own.Find(key)?.Value ?? default, StateKeyStatus.DeleteAfterTtl, expires: null);

    /// <summary>Gets the key-values of one member.</summary>
    /// <param name="id">The member, or this node itself.</param>
    /// <param name="view">The key-values; empty when the member has written none.</param>
    /// <returns>Whether the member is known, or was one recently.</returns>
    public bool TryGetState(MemberId id, [NotNullWhen(true)] out NodeStateView? view)
    {
        view = (_members.Find(id)?.State ?? _state.FindDeparted(id))?.ToView();
        return view is not null;
    }

    /// <summary>Whether a member is present and its key-values meet the readiness rule of the settings.</summary>
    /// <param name="id">The member, or this node itself.</param>
    /// <returns>Whether it is ready; false for an unknown member.</returns>
    public bool IsReady(MemberId id) =>
        _members.Find(id) is { IsPresent: true } record && (_settings.State.IsReady is null || record.State.WasReady);

    /// <summary>Takes the oldest change of the shared state.</summary>
    /// <param name="change">The change.</param>
    /// <returns>Whether there was one.</returns>
    public bool TryDequeueStateChange([NotNullWhen(true)] out StateChange? change) => _state.TryTakeChange(out change!);

    /// <summary>Takes the oldest report of another node's key that is not stored here, because it exceeds a limit of this node. Each key of a process is reported once.</summary>
    /// <param name="refusal">The key.</param>
    /// <returns>Whether there was one.</returns>
    public bool TryDequeueStateRefusal([NotNullWhen(true)] out StateRefusal? refusal) => _state.TryTakeRefusal(out refusal!);

    /// <summary>Takes the oldest report of a member that relayed key-values without their owner's signature. There is one for each process of an owner.</summary>
    /// <param name="unproven">The owner and the member that relayed them.</param>
    /// <returns>Whether there was one.</returns>
    public bool TryDequeueUnprovenState([NotNullWhen(true)] out UnprovenState? unproven) => _state.TryTakeUnproven(out unproven!);

    /// <summary>Signs this node's key-values from now on, so that other members can prove them to new ones after this node is gone, and verifies the signatures of others.</summary>
    /// <remarks>Without a signer nothing is signed, and relayed key-values of a node that is gone are accepted unverified.</remarks>
    /// <param name="signer">Creates and verifies signatures.</param>
    public void UseSigner(IStateSigner signer)
    {
        ArgumentNullException.ThrowIfNull(signer);
        _state.UseSigner(signer, _cluster);
    }

    /// <summary>Stores a member's key-values that were fetched by other means after a <see cref="StateChangeKind.Reset"/>.</summary>
    /// <remarks>This is not a sign of life of that member.</remarks>
    /// <param name="now">The current instant.</param>
    /// <param name="view">The key-values.</param>
    /// <returns>Whether they were newer than the stored ones; otherwise nothing changed.</returns>
    public bool TryRestoreState(MeshInstant now, NodeStateView view)
    {
        ArgumentNullException.ThrowIfNull(view);
        now = BeginInput(now);
        return _members.Find(view.Owner) is { } record && record != _self && _state.TryRestore(now, record.State, view);
    }

    private StateWriteResult Write(MeshInstant now, string key, ReadOnlySpan<byte> value, MeshInstant? expires)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        if (Encoding.UTF8.GetByteCount(key) > StateSettings.KeyBytesMax)
        {
            throw new ArgumentException($"A key can have at most {StateSettings.KeyBytesMax} bytes of UTF-8.", nameof(key));
        }

        if (value.Length > _settings.State.ValueBytesMax)
        {
            throw new ArgumentException($"A value can have at most {_settings.State.ValueBytesMax} bytes.", nameof(value));
        }

        return Change(now, key, value.ToArray(), StateKeyStatus.Set, expires);
    }

    private StateWriteResult Change(MeshInstant now, string key, ReadOnlyMemory<byte> value, StateKeyStatus status, MeshInstant? expires)
    {
        ArgumentException.ThrowIfNullOrEmpty(key);
        if (SignedState.IsProof(key))
        {
            throw new ArgumentException($"The key '{key}' is reserved for the node itself.", nameof(key));
        }

        now = BeginInput(now);
        var result = _state.Write(now, key, value, status, expires);
        if (result == StateWriteResult.Written)
        {
            ScheduleStateRounds();
            ScheduleCollection(expires);
        }

        return result;
    }

    private void CollectState(MeshInstant now)
    {
        _state.Collect(now);
        var next = now + (_settings.State.KeyGrace / CollectionsPerGrace);
        _deadlines.Set(SwimDeadline.StateCollection, next);
        ScheduleCollection(_state.ExpireOwn(now));
    }

    private void ScheduleCollection(MeshInstant? at)
    {
        if (at is { } instant && (_deadlines[SwimDeadline.StateCollection] is not { } due || due > instant))
        {
            _deadlines.Set(SwimDeadline.StateCollection, instant);
        }
    }
}
