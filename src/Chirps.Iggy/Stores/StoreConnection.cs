using Chirps.Iggy.Client;

namespace Chirps.Iggy.Channels;

/// <summary>Identifies a connection to a server. On another one, the server may have other data.</summary>
internal sealed record Connection(IggyClient Client, long Login)
{
    /// <returns><see langword="null"/> if there is no connection.</returns>
    public static Connection? Of(IggyClient? client) => client is { IsConnected: true } ? new(client, client.Logins) : null;

    /// <summary>Whether this is the current connection of a client.</summary>
    public bool IsOf(IggyClient? client) => client == Client && Client.Logins == Login && Client.IsConnected;
}
