namespace Chirps.Node.Credentials;

/// <summary>An invitation in the form in which people pass it on: <c>address[,address]/fingerprint/secret</c>.</summary>
/// <param name="Addresses">The addresses of nodes that may sign, as <c>host:port</c>.</param>
/// <param name="Fingerprint">The SHA-256 of the authority's certificate. It tells the new node to which nodes it may show the secret.</param>
/// <param name="Secret">See <see cref="Invitation"/>.</param>
internal sealed record InvitationLine(IReadOnlyList<string> Addresses, string Fingerprint, string Secret)
{
    private const int FingerprintLength = 64;

    /// <summary>The problem with a text that cannot be parsed.</summary>
    public const string Damaged = "is damaged, or is not an invitation: copy the whole line address/fingerprint/secret that 'chirps certs invite' prints";

    /// <summary>What shells, environment files and word processors leave around a line.</summary>
    private const string Quotes = "\"'\u2018\u2019\u201C\u201D";

    /// <summary>The terms in the secret. They are not verified.</summary>
    public Invitation Terms => Invitation.TryRead(Secret, out var terms) ? terms : throw new InvalidOperationException("The secret cannot be parsed.");

    /// <summary>Creates an invitation. <see cref="Invitation"/> describes the terms.</summary>
    /// <returns>The line for the new node, and the invitation's id.</returns>
    public static (string Line, string Id) Create(
        SigningAuthority authority, string cluster, IReadOnlyList<string> names, TimeSpan? lifetime, int? count, string counter, IReadOnlyList<string> addresses, DateTimeOffset now)
    {
        var invitation = new Invitation
        {
            Id = InvitationId.New(),
            Cluster = cluster,
            Names = names,
            From = now,
            Until = now + lifetime,
            Count = count,
            Counter = counter,
        };
        var line = new InvitationLine(addresses, CertificateText.FingerprintOf(authority.Issuing.CertificatePem), invitation.Sign(authority));
        return (line.ToText(), invitation.Id);
    }

    /// <summary>Parses an invitation line.</summary>
    public static bool TryParse(string text, out InvitationLine line)
    {
        line = null!;
        if (text.Trim().Trim(Quotes.ToCharArray()).Trim().Split('/') is not [var addresses, var fingerprint, var secret]
            || fingerprint.Length != FingerprintLength
            || !fingerprint.All(char.IsAsciiHexDigit)
            || !Invitation.TryRead(secret, out _))
        {
            return false;
        }

        line = new InvitationLine(addresses.Split(','), fingerprint.ToLowerInvariant(), secret);
        return line.Addresses.All(Endpoints.IsSeed);
    }

    /// <summary>Returns the line, including the secret.</summary>
    public string ToText() => $"{string.Join(',', Addresses)}/{Fingerprint}/{Secret}";

    /// <summary>Keeps the secret out of logs.</summary>
    public override string ToString() => nameof(InvitationLine);
}
