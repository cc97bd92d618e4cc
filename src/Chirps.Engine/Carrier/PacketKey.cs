using System.Security.Cryptography;

namespace Chirps.Engine.Carrier;

/// <summary>A key shared by the members of a cluster. Immutable. Any holder of the key can send membership messages as any member.</summary>
public sealed class PacketKey
{
    /// <summary>The length of a key in bytes.</summary>
    public const int Bytes = 32;

    private const int FingerprintBytes = 8;

    private readonly byte[] _secret;

    /// <summary>Creates a key.</summary>
    /// <param name="id">The id, 1 to 255. It is sent in each packet sealed with the key.</param>
    /// <param name="secret">The key; copied.</param>
    /// <exception cref="ArgumentException">The id is 0, or the key is not <see cref="Bytes"/> bytes long.</exception>
    public PacketKey(byte id, ReadOnlySpan<byte> secret)
    {
        ArgumentOutOfRangeException.ThrowIfZero(id);
        if (secret.Length != Bytes)
        {
            throw new ArgumentException($"A key has {Bytes} bytes, not {secret.Length}.", nameof(secret));
        }

        Id = id;
        _secret = secret.ToArray();
    }

    /// <summary>The id.</summary>
    public byte Id { get; }

    /// <summary>Identifies the key without revealing it: the first bytes of its SHA-256 hash, in hexadecimal.</summary>
    public string Fingerprint => Convert.ToHexStringLower(SHA256.HashData(_secret).AsSpan(0, FingerprintBytes));

    /// <summary>Whether another key has the same secret, whatever its id.</summary>
    public bool HasSecretOf(PacketKey other)
    {
        ArgumentNullException.ThrowIfNull(other);
        return CryptographicOperations.FixedTimeEquals(_secret, other._secret);
    }

    /// <summary>Returns the secret in hexadecimal, as stored in the key file.</summary>
    public string Reveal() => Convert.ToHexStringLower(_secret);

    /// <summary>Derives the cipher of one process of a sender (HKDF with SHA-256, RFC 5869).</summary>
    internal ChaCha20Poly1305 CipherOf(ulong cluster, ulong sender, ulong generation)
    {
        Span<byte> info = stackalloc byte[SessionInfo.Bytes];
        SessionInfo.Write(info, cluster, sender, generation);
        Span<byte> derived = stackalloc byte[Bytes];
        HKDF.DeriveKey(HashAlgorithmName.SHA256, _secret, derived, [], info);
        var cipher = new ChaCha20Poly1305(derived);
        CryptographicOperations.ZeroMemory(derived);
        return cipher;
    }
}
