namespace Chirps.Node.Credentials;

/// <summary>The validity period of a certificate.</summary>
/// <param name="From">The start of the period.</param>
/// <param name="Until">The end of the period.</param>
internal readonly record struct CertificateLifetime(DateTimeOffset From, DateTimeOffset Until)
{
    /// <summary>The fraction of remaining time below which an operator should act.</summary>
    public const double Soon = 0.20;

    /// <summary>The fraction below which there is hardly time to act.</summary>
    public const double VerySoon = 0.05;

    /// <summary>Returns the remaining fraction of the period; negative once the certificate has expired.</summary>
    public double Left(DateTimeOffset now) => (Until - now) / (Until - From);

    /// <summary>Returns a warning about the remaining time; <see langword="null"/> if there is enough of it.</summary>
    public string? Describe(DateTimeOffset now)
        => now < From ? "not valid yet"
            : now >= Until ? "EXPIRED"
            : Left(now) < VerySoon ? "expires very soon"
            : Left(now) < Soon ? "expires soon"
            : null;
}
