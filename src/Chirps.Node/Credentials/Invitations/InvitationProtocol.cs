using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Chirps.Node.Credentials;

/// <summary>
/// The protocol between a node without a certificate and one that may sign, on the TCP port of the mesh. Documented in <c>docs/contributors/wire-format.md</c>.
/// </summary>
/// <remarks>
/// The new node sends the preamble, and receives a <see cref="SignerProof"/>. Its invitation contains the fingerprint of the authority, so it can verify the authority although the proof is
/// not encrypted. In the TLS handshake that follows, it verifies the certificate of the server by that authority. That alone would let any member ask for the secret, so the authority must
/// also have signed that this certificate belongs to a node with its key. Only then does the new node send its secret.
/// </remarks>
internal static partial class InvitationProtocol
{
    private const string SignerPurpose = "signer";

    /// <summary>The maximum length of requests and answers.</summary>
    public const int BytesMax = 64 << 10;

    /// <summary>How long a whole exchange may take.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>The first bytes of a connection. The port distinguishes them from other protocols by the first one.</summary>
    public static ReadOnlySpan<byte> Preamble => "JOIN"u8;

    /// <summary>Returns whether the authority has signed the certificate that the server presents, as a <see cref="SignerProof"/> must show.</summary>
    public static bool IsProven(SignerProof proof, string authorityPem, X509Certificate certificate)
        => SigningAuthority.IsSigned([authorityPem], SignerPurpose, certificate.GetCertHashString(HashAlgorithmName.SHA256), proof.Signature);

    /// <summary>Creates the proof that this node has the authority's key.</summary>
    public static SignerProof Prove(SigningAuthority authority, string certificatePem)
    {
        using var certificate = X509Certificate2.CreateFromPem(certificatePem);
        return new SignerProof(authority.TrustedPem, authority.Sign(SignerPurpose, certificate.GetCertHashString(HashAlgorithmName.SHA256)));
    }

    /// <summary>Sends bytes, preceded by their length.</summary>
    public static async Task WriteAsync(Stream stream, byte[] bytes, CancellationToken cancellationToken)
    {
        var frame = new byte[sizeof(int) + bytes.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, bytes.Length);
        bytes.CopyTo(frame, sizeof(int));
        await stream.WriteAsync(frame, cancellationToken).ConfigureAwait(false);
        await stream.FlushAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Receives bytes that are preceded by their length.</summary>
    /// <exception cref="IOException">The connection has ended, or the length is not allowed.</exception>
    public static async Task<byte[]> ReadAsync(Stream stream, CancellationToken cancellationToken)
    {
        var length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length, cancellationToken).ConfigureAwait(false);
        var bytes = BinaryPrimitives.ReadInt32BigEndian(length) is var count and > 0 and <= BytesMax ? new byte[count] : throw new IOException("The message of the peer is empty or too long.");
        await stream.ReadExactlyAsync(bytes, cancellationToken).ConfigureAwait(false);
        return bytes;
    }

    /// <summary>Serializes a message.</summary>
    public static byte[] Encode<T>(T message) => JsonSerializer.SerializeToUtf8Bytes(message, typeof(T), Messages.Default);

    /// <summary>Deserializes a message.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public static T Decode<T>(ReadOnlySpan<byte> bytes)
        where T : class
    {
        try
        {
            return (T?)JsonSerializer.Deserialize(bytes, typeof(T), Messages.Default) ?? throw new IOException("The peer has sent an empty message.");
        }
        catch (JsonException exception)
        {
            throw new IOException("The peer has sent a message that cannot be read.", exception);
        }
    }

    /// <summary>Generated at compile time, so that trimmed programs can read and write the messages too.</summary>
    [JsonSerializable(typeof(SignerProof))]
    [JsonSerializable(typeof(CertificateRequestMessage))]
    [JsonSerializable(typeof(CertificateAnswer))]
    private sealed partial class Messages : JsonSerializerContext;
}
