using System.Security.Cryptography;
using Chirps.Engine.Wire;

namespace Chirps.Engine.State;

/// <summary>What a node signs of its key-values: all visible ones at one version. <c>docs/contributors/wire-format.md</c> describes every byte.</summary>
/// <remarks>
/// Certificate and signature are key-values themselves, hidden from readers. So they spread like all others, and nodes that do not know them relay
/// them. The signature is the last write it covers: a node that has everything up to it has exactly what was signed.
/// </remarks>
internal static class SignedState
{
    /// <summary>The key of the owner's certificate.</summary>
    public const string CertificateKey = "chirps/certificate";

    /// <summary>The key of the signature.</summary>
    public const string SignatureKey = "chirps/signature";

    private const byte Format = 1;

    /// <summary>The prefixes of keys that belong to the nodes themselves (see <see cref="IsApplicationKey"/>).</summary>
    private static readonly string[] _ownPrefixes = ["chirps/", "chirps.answers/"];

    /// <summary>Separates these signatures from those of TLS 1.3 with the same key, whose content starts with 64 spaces (RFC 8446, section 4.4.3).</summary>
    private static ReadOnlySpan<byte> Context => "chirps key-values 1\0"u8;

    private static ReadOnlySpan<byte> SignatureKeyUtf8 => "chirps/signature"u8;

    /// <summary>Whether a key is that of the certificate or the signature.</summary>
    public static bool IsProof(string key) => key is CertificateKey or SignatureKey;

    /// <summary>Whether a key, as received, is that of the signature.</summary>
    public static bool IsSignature(ReadOnlySpan<byte> key) => key.SequenceEqual(SignatureKeyUtf8);

    /// <summary>Whether a key was written by the application. The node's own keys are useless once it is gone, so they need no signature.</summary>
    public static bool IsApplicationKey(string key) => !_ownPrefixes.Any(prefix => key.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>Hashes a write.</summary>
    public static byte[] HashOf(StateSlot slot)
    {
        var bytes = new byte[StateCodec.KeyBytes(slot)];
        var writer = new ByteWriter(bytes);
        StateCodec.WriteKey(ref writer, slot);
        return SHA256.HashData(bytes);
    }

    /// <summary>Hashes the keys with a status, in the order of their versions; empty when there are none.</summary>
    public static byte[] HashOf(IEnumerable<StateSlot> slots, StateKeyStatus status)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var isEmpty = true;
        foreach (var slot in slots)
        {
            if (slot.Status == status && !slot.IsProof)
            {
                hash.AppendData(slot.Hash);
                isEmpty = false;
            }
        }

        return isEmpty ? [] : hash.GetHashAndReset();
    }

    /// <summary>Returns the bytes to sign.</summary>
    /// <param name="cluster">The hash of the cluster's name.</param>
    /// <param name="owner">The node and process that own the key-values.</param>
    /// <param name="version">The version of the signature, so that an older state cannot pass for a newer one.</param>
    /// <param name="kept">The hash of the keys that are not marked for deletion.</param>
    /// <param name="going">The hash of the keys marked for deletion, which each node drops by its own clock.</param>
    public static byte[] Statement(ulong cluster, NodeState owner, ulong version, ReadOnlySpan<byte> kept, ReadOnlySpan<byte> going)
    {
        var bytes = new byte[Context.Length + (3 * sizeof(ulong)) + 3 + owner.NameUtf8.Length + kept.Length + going.Length];
        var writer = new ByteWriter(bytes);
        writer.WriteBytes(Context);
        writer.WriteUInt64(cluster);
        writer.WriteUInt64(owner.Generation.Value);
        writer.WriteUInt64(version);
        writer.WriteShortBytes(owner.NameUtf8);
        writer.WriteShortBytes(kept);
        writer.WriteShortBytes(going);
        return bytes;
    }

    /// <summary>Returns the value of <see cref="SignatureKey"/>.</summary>
    /// <param name="going">The hash of the keys marked for deletion; a receiver may lack some of them.</param>
    /// <param name="signature">The signature.</param>
    public static byte[] Write(ReadOnlySpan<byte> going, ReadOnlySpan<byte> signature)
    {
        var bytes = new byte[2 + going.Length + signature.Length];
        var writer = new ByteWriter(bytes);
        writer.WriteByte(Format);
        writer.WriteShortBytes(going);
        writer.WriteBytes(signature);
        return bytes;
    }

    /// <summary>Reads the value of <see cref="SignatureKey"/>.</summary>
    /// <returns><see langword="false"/> for a later format, which this node cannot read.</returns>
    public static bool TryRead(ReadOnlySpan<byte> value, out ReadOnlySpan<byte> going, out ReadOnlySpan<byte> signature)
    {
        var reader = new ByteReader(value);
        signature = default;
        if (!reader.TryReadByte(out var format) || format != Format || !reader.TryReadShortBytes(out going))
        {
            going = default;
            return false;
        }

        signature = reader.Rest;
        return true;
    }

    /// <summary>Finds the signature at the end of a run. Only such a run brings its receiver to the state that was signed.</summary>
    public static bool TryFind(scoped in WireDelta delta, out byte[] signature)
    {
        signature = [];
        var keys = delta.Keys;
        while (StateCodec.TryNextKey(ref keys, out var key))
        {
            if (key.Version == delta.MaxVersion && key.Status == StateKeyStatus.Set && IsSignature(key.Key))
            {
                signature = key.Value.ToArray();
            }
        }

        return signature.Length > 0;
    }
}
