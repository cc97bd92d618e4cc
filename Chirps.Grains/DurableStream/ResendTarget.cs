using Chirps.Iggy.Backend;

namespace Chirps.Grains.DurableStream;

/// <summary>Names the subscriber that has given up a message, so that other readers of its channel pass over the resent one. Consumer groups use their names in the same way.</summary>
internal static class ResendTarget
{
    private const string GrainPrefix = DurableChannels.UnnamedPrefix + "grain/";
    private const string ClientPrefix = DurableChannels.UnnamedPrefix + "client/";

    /// <summary>Returns the name of the reader or group, or else one for the grain. Both outlast their subscriptions. A client has nothing that does.</summary>
    /// <param name="reader">The reader in the tokens of the subscriber.</param>
    /// <param name="subscriber">The subscriber.</param>
    public static string Of(string? reader, DurableSubscriber subscriber)
        => NameOf(reader) ?? (subscriber.Consumer.IsClient() ? $"{ClientPrefix}{subscriber.Subscription:N}" : $"{GrainPrefix}{DurableChannels.HashOf(subscriber.Consumer.ToString()):x16}");

    /// <summary>Returns whether it is certain that a resent message is for another subscriber.</summary>
    /// <param name="target">The target of the message.</param>
    /// <param name="reader">The reader in the tokens of this subscriber.</param>
    /// <param name="subscriber">This subscriber, if it is known.</param>
    /// <param name="leads">Knows which subscriptions are running.</param>
    public static bool IsOther(string target, string? reader, DurableSubscriber? subscriber, Leads leads)
    {
        if (subscriber is not { } known)
        {
            return NameOf(reader) is { } name ? target != name : !target.StartsWith(DurableChannels.UnnamedPrefix, StringComparison.Ordinal);
        }

        var own = Of(reader, known);
        var mayBeSuccessor = ClientOf(own) is not null && ClientOf(target) is { } failed && leads.CursorOf(failed) is null;
        return target != own && !mayBeSuccessor;
    }

    private static string? NameOf(string? reader) => DurableToken.IsName(reader) ? DurableToken.GroupOf(reader) ?? reader : null;

    private static Guid? ClientOf(string target)
        => target.StartsWith(ClientPrefix, StringComparison.Ordinal) && Guid.TryParseExact(target.AsSpan(ClientPrefix.Length), "N", out var subscription) ? subscription : null;
}
