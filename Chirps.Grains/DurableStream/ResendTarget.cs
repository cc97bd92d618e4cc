namespace Chirps.Grains.DurableStream;

/// <summary>Names the subscriber that has given up a message, so that other readers of its channel pass over the resent one. Consumer groups use their names in the same way.</summary>
internal static class ResendTarget
{
    private const string Prefix = "chirps.subscription/";

    /// <summary>Returns the name of a reader or group, which outlasts its subscriptions, or else one for the subscription.</summary>
    public static string Of(DurableToken token, Guid subscription) => NameOf(token.Reader) ?? $"{Prefix}{subscription:N}";

    /// <summary>Returns whether it is certain that a resent message is for another subscriber.</summary>
    /// <param name="target">The target of the message.</param>
    /// <param name="reader">The reader in the tokens of this subscriber.</param>
    /// <param name="subscription">Its subscription, if that is known.</param>
    /// <param name="leads">Knows which subscriptions are running.</param>
    public static bool IsOther(string target, string? reader, Guid? subscription, Leads leads)
    {
        if (NameOf(reader) is { } name)
        {
            return target != name;
        }

        if (!target.StartsWith(Prefix, StringComparison.Ordinal) || !Guid.TryParseExact(target.AsSpan(Prefix.Length), "N", out var failed))
        {
            return true;
        }

        // A subscription that has ended, as in a restart, may have this one as its successor.
        return subscription is not null && subscription != failed && leads.HasCursor(failed);
    }

    private static string? NameOf(string? reader) => DurableToken.IsName(reader) ? DurableToken.GroupOf(reader) ?? reader : null;
}
