namespace Chirps.Node.Links;

/// <summary>What to do with a connection because of its certificates.</summary>
internal enum RenewalStep
{
    /// <summary>Keep the connection.</summary>
    None,

    /// <summary>Replace the connection by one with the current certificates.</summary>
    Renew,

    /// <summary>Close the connection: a certificate has expired and was not renewed in time.</summary>
    Close,
}

/// <summary>
/// Decides when a connection is replaced because of its certificates: after this node's certificate was replaced, and
/// after either side's has expired. The delay is random, so that a mesh does not redial all at once. Not thread-safe.
/// </summary>
internal sealed class Renewal
{
    private DateTimeOffset? _due;

    /// <summary>Returns what to do now.</summary>
    /// <param name="now">The wall-clock time.</param>
    /// <param name="validUntil">When the first of the two certificates expires.</param>
    /// <param name="isCurrent">Whether this node still presents the same certificate.</param>
    /// <param name="within">How long a connection may outlive its certificates.</param>
    /// <param name="chance">A random number from 0 to 1.</param>
    public RenewalStep Next(DateTimeOffset now, DateTimeOffset validUntil, bool isCurrent, TimeSpan within, double chance)
    {
        var left = validUntil - now;
        if (left <= -within)
        {
            return RenewalStep.Close;
        }

        if (isCurrent && left > TimeSpan.Zero)
        {
            _due = null;
            return RenewalStep.None;
        }

        if (_due is { } due && now >= due)
        {
            // Leaves time for more attempts if this one fails.
            _due = now + (within / 4);
            return RenewalStep.Renew;
        }

        _due ??= now + (within / 2 * chance);
        return RenewalStep.None;
    }
}
