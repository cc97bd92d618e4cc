using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>The content of a source at one moment.</summary>
/// <param name="Fingerprint">Equal exactly when the content is.</param>
/// <param name="Load">Checks and returns the content. Throws <see cref="TlsMaterialException"/> if this node cannot use it now.</param>
internal readonly record struct CredentialSnapshot(string Fingerprint, Func<TlsMaterial> Load)
{
    /// <summary>Creates the snapshot of a failed check.</summary>
    public static CredentialSnapshot Failed(string problem)
        => new(FingerprintOf(problem), () => throw new TlsMaterialException(problem));

    /// <summary>Returns the SHA-256 of the three parts, so that the private key need not be kept for comparisons.</summary>
    public static string FingerprintOf(TlsMaterial material) => FingerprintOf(material.CertificatePem, material.KeyPem, material.AuthorityPem);

    private static string FingerprintOf(params ReadOnlySpan<string> parts)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        Span<byte> length = stackalloc byte[sizeof(int)];
        foreach (var part in parts)
        {
            var bytes = Encoding.UTF8.GetBytes(part);
            // Includes the lengths, so that text that moves from one part to the next is a change too.
            BinaryPrimitives.WriteInt32BigEndian(length, bytes.Length);
            hash.AppendData(length);
            hash.AppendData(bytes);
        }

        return Convert.ToHexString(hash.GetHashAndReset());
    }
}
