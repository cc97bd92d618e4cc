using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Chirps.Node.Credentials;

/// <summary>
/// The public keys of authorities, which verify the statements of <see cref="SigningAuthority.Sign"/>. Loading a key costs more than using it, so use one instance for many statements.
/// </summary>
/// <param name="authorities">The authorities, each as a separate PEM text.</param>
internal sealed class AuthorityKeys(IEnumerable<string> authorities) : IDisposable
{
    private AsymmetricAlgorithm?[]? _keys;

    /// <summary>Returns the bytes that are signed for a statement.</summary>
    /// <remarks>Certificates are signed with the same key. They are DER, which begins with 0x30, so no statement can pass for one.</remarks>
    public static byte[] Data(string purpose, string statement) => Encoding.UTF8.GetBytes($"chirps {purpose}\n{statement}");

    /// <summary>Returns whether one of the authorities has signed a statement.</summary>
    public bool HasSigned(string purpose, string statement, string signature)
    {
        if (!Base64Url.IsValid(signature))
        {
            return false;
        }

        var (data, bytes) = (Data(purpose, statement), Base64Url.DecodeFromChars(signature));
        _keys ??= [.. authorities.Select(Load)];
        return _keys.Any(key => key switch
        {
            ECDsa curve => curve.VerifyData(data, bytes, HashAlgorithmName.SHA256),
            RSA rsa => rsa.VerifyData(data, bytes, HashAlgorithmName.SHA256, RSASignaturePadding.Pss),
            _ => false,
        });
    }

    public void Dispose() => Array.ForEach(_keys ?? [], static key => key?.Dispose());

    private static AsymmetricAlgorithm? Load(string pem)
    {
        using var authority = X509Certificate2.CreateFromPem(pem);
        return (AsymmetricAlgorithm?)authority.GetECDsaPublicKey() ?? authority.GetRSAPublicKey();
    }
}
