using Chirps.Quic;

namespace Chirps.Node.Credentials;

/// <summary>The content of the file of <see cref="StoredCredentials"/>.</summary>
internal sealed class StoredFile
{
    /// <summary>How many retired authorities are stored; the oldest are forgotten.</summary>
    private const int RetiredMax = 100;

    private const string CertificateBegins = "-----BEGIN CERTIFICATE";
    private const string RetiredBegins = "Retired authorities:";

    private readonly string[] _trusted;

    // Null in a file of version 0.3.0.
    private readonly string[]? _retired;
    private string? _mark;
    private bool? _endsWithAuthority;

    private StoredFile(string text, IReadOnlyList<string> certificates)
    {
        Text = text;
        Authorities = [.. certificates.Skip(1)];
        var key = text[..text.IndexOf(CertificateBegins, StringComparison.Ordinal)];
        Material = new TlsMaterial(CertificateText.WithIntermediates(certificates[0], Authorities), key, string.Concat(Authorities));
        var (from, until) = CertificateText.Validity(certificates[0]);
        Lifetime = new CertificateLifetime(from, until).WithoutBackdating();
        _trusted = [.. Authorities.Select(CertificateText.FingerprintOf)];
        var retired = Array.Find(text.Split('\n'), static line => line.StartsWith(RetiredBegins, StringComparison.Ordinal));
        _retired = retired?[RetiredBegins.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }

    /// <summary>The text of the file.</summary>
    public string Text { get; }

    public TlsMaterial Material { get; }

    /// <summary>The trusted authorities, each as a separate PEM text.</summary>
    public IReadOnlyList<string> Authorities { get; }

    /// <summary>From the time when the certificate was signed until it expires.</summary>
    public CertificateLifetime Lifetime { get; }

    /// <summary>See <see cref="SigningAuthority.Mark"/>. Computed once, because it takes a signature check.</summary>
    public string Mark => _mark ??= SigningAuthority.MarkOf(Material);

    /// <summary>Whether the certificate is valid as long as its authority.</summary>
    public bool EndsWithAuthority => _endsWithAuthority ??= AuthorityExpiry.Of(Material)?.Until <= Lifetime.Until;

    /// <returns><see langword="null"/> if the text lacks the certificate or the authorities.</returns>
    public static StoredFile? Parse(string text) => CertificateText.Split(text) is { Count: > 1 } certificates ? new StoredFile(text, certificates) : null;

    /// <summary>As <see cref="Parse"/>, for a text from the disk. The file has no checksum, but its parts prove each other.</summary>
    /// <returns><see langword="null"/> if it is damaged.</returns>
    public static StoredFile? ParseIntact(string text)
    {
        try
        {
            if (!CertificateText.IsIntact(text) || Parse(text) is not { Material: var material } file)
            {
                return null;
            }

            var isSigned = file.Authorities.Any(authority => CertificateText.IsIssuedBy(material.CertificatePem, authority));
            return isSigned && CertificateText.IsKeyOf(material.KeyPem, material.CertificatePem) ? file : null;
        }
        catch (Exception exception) when (CertificateText.IsCausedByContent(exception))
        {
            return null;
        }
    }

    /// <summary>Returns whether what is left of a damaged file names the authority of an invitation as retired. Only those have their fingerprint in it.</summary>
    public static bool HasRetired(string damagedText, InvitationLine invitation) => damagedText.Contains(invitation.Fingerprint, StringComparison.Ordinal);

    /// <summary>Returns the text of a file. The authorities of the former one that the new one lacks are retired.</summary>
    /// <param name="material">The new credentials.</param>
    /// <param name="former">The file that is replaced.</param>
    /// <param name="invitation">The configured invitation.</param>
    public static string Format(TlsMaterial material, StoredFile? former, InvitationLine? invitation)
    {
        List<string> known = [.. former?._retired ?? [], .. former?._trusted ?? []];
        if (invitation is not null && former?.HasRetired(invitation) == true)
        {
            known.Add(invitation.Fingerprint);
        }

        var retired = known.Except(CertificateText.Split(material.AuthorityPem).Select(CertificateText.FingerprintOf)).TakeLast(RetiredMax);

        // Intermediate certificates are among the authorities.
        var certificate = CertificateText.Split(material.CertificatePem)[0];
        return $"{material.KeyPem.Trim()}\n{certificate}{material.AuthorityPem.Trim()}\n{string.Join(' ', retired.Prepend(RetiredBegins))}\n";
    }

    /// <summary>Returns whether the node trusts the authority of an invitation.</summary>
    public bool Trusts(InvitationLine invitation) => _trusted.Contains(invitation.Fingerprint);

    /// <summary>Returns whether the authority of an invitation was replaced. Version 0.3.0 did not store that, so its files count every invitation that is older than the certificate.</summary>
    public bool HasRetired(InvitationLine invitation) => !Trusts(invitation) && (_retired?.Contains(invitation.Fingerprint) ?? invitation.Terms.From < Lifetime.From);

    /// <summary>Keeps the private key out of logs.</summary>
    public override string ToString() => nameof(StoredFile);
}
