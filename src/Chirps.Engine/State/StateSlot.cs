using Chirps.Engine.Time;

namespace Chirps.Engine.State;

/// <summary>One write of a key, as a node stores it.</summary>
/// <param name="key">The key.</param>
/// <param name="keyUtf8">The key as sent.</param>
/// <param name="value">The value; empty for a deleted key. Not copied.</param>
/// <param name="version">The version of the write.</param>
/// <param name="status">The status of the key.</param>
/// <param name="at">When this node learned of it. The grace period starts here; the instant is never sent.</param>
internal sealed class StateSlot(string key, byte[] keyUtf8, ReadOnlyMemory<byte> value, ulong version, StateKeyStatus status, MeshInstant at)
{
    // Each write is hashed once. So a signature costs the writes since the last one, and one hash over the hashes.
    private byte[]? _hash;

    /// <summary>The key.</summary>
    public string Key { get; } = key;

    /// <summary>The key as sent.</summary>
    public byte[] KeyUtf8 { get; } = keyUtf8;

    /// <summary>The value.</summary>
    public ReadOnlyMemory<byte> Value { get; } = value;

    /// <summary>The version of the write.</summary>
    public ulong Version { get; } = version;

    /// <summary>The status of the key.</summary>
    public StateKeyStatus Status { get; } = status;

    /// <summary>When this node learned of it.</summary>
    public MeshInstant At { get; } = at;

    /// <summary>When the key expires, if ever. Only known to the owner.</summary>
    public MeshInstant? Expires { get; init; }

    /// <summary>The version of the later write that replaced it; zero while there is none.</summary>
    public ulong SupersededBy { get; set; }

    /// <summary>Whether a later write of the same key has replaced it.</summary>
    public bool IsSuperseded => SupersededBy != 0;

    /// <summary>Whether it is the certificate or the signature, which readers do not see.</summary>
    public bool IsProof { get; } = SignedState.IsProof(key);

    /// <summary>Whether it is a relayed key that controls nodes. It is stored only because the owner's signature covers it.</summary>
    public bool IsWithheld { get; init; }

    /// <summary>Whether readers see it.</summary>
    public bool IsVisible => Status != StateKeyStatus.Deleted && !IsProof && !IsWithheld;

    /// <summary>The hash of the write. Computed once, and only where signatures are created or verified.</summary>
    public byte[] Hash => _hash ??= SignedState.HashOf(this);

    /// <summary>The size counted by the quotas.</summary>
    public int Bytes => IsProof ? 0 : StateSettings.KeyOverheadBytes + KeyUtf8.Length + Value.Length;
}
