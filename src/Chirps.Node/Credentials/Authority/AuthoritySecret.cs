using System.Buffers.Text;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>An authority as one line, for <see cref="TlsOptions.CaSecret"/>.</summary>
/// <remarks>The line has a prefix, the key as PKCS #8, the certificate, and the certificates above it. Dots separate them, and each is DER in base64url.</remarks>
internal static partial class AuthoritySecret
{
    public const string Key = "Chirps:Tls:CaSecret";

    private const string Prefix = "chirps-ca1";

    /// <summary>Returns the line of the authority that signs. Others that are only trusted beside it are left out.</summary>
    public static string Format(SigningAuthority authority)
    {
        var (certificate, keyPem) = authority.Issuing;
        using var own = X509Certificate2.CreateFromPem(certificate, keyPem);
        using var key = (AsymmetricAlgorithm?)own.GetECDsaPrivateKey() ?? own.GetRSAPrivateKey()!;
        string[] parts = [key.ExportPkcs8PrivateKeyPem(), certificate, .. CertificateText.IssuersOf(certificate, authority.Trusted)];
        return $"{Prefix}.{string.Join('.', parts.Select(Encode))}";
    }

    /// <returns><see langword="null"/> if the line is damaged, or something else. No exception may quote it.</returns>
    public static SigningAuthority? Parse(string? line)
    {
        if (line?.Trim().Split('.') is not [Prefix, var key, _, ..] parts)
        {
            return null;
        }

        try
        {
            var keyPem = Decode("PRIVATE KEY", key);
            var chain = string.Concat(parts[2..].Select(static part => Decode("CERTIFICATE", part)));
            var trusted = CertificateText.Split(chain);
            var isIntact = CertificateText.IsIntact(chain) && CertificateText.IsKeyOf(keyPem, trusted[0]);
            return isIntact ? new SigningAuthority(new DevelopmentAuthority(trusted[0], keyPem), trusted) : null;
        }
        catch (Exception exception) when (CertificateText.IsCausedByContent(exception))
        {
            return null;
        }
    }

    /// <summary>Returns the authority of the first line, which trusts those of all lines.</summary>
    /// <exception cref="AuthorityException">A line is damaged.</exception>
    public static SigningAuthority Combine(IEnumerable<string> lines)
    {
        SigningAuthority[] all = [.. lines.Select(static line => Parse(line) ?? throw new AuthorityException("is not a complete line of 'chirps certs export'"))];
        return all[0] with { Trusted = [.. all.SelectMany(static one => one.Trusted).Distinct()] };
    }

    /// <summary>Whether a text contains a line, even a damaged one.</summary>
    public static bool IsIn(string? text) => text is not null && Line().IsMatch(text);

    /// <summary>Replaces each line in a text by stars.</summary>
    public static string Hide(string text) => Line().Replace(text, "***");

    [GeneratedRegex(Prefix + @"\.[\w.-]+")]
    private static partial Regex Line();

    private static string Encode(string pem) => Base64Url.EncodeToString(Convert.FromBase64String(pem[PemEncoding.Find(pem).Base64Data]));

    private static string Decode(string label, string part) => PemEncoding.WriteString(label, Base64Url.DecodeFromChars(part)) + "\n";
}
