using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

public sealed partial class IggyClient
{
    /// <summary>Returns the statistics of the server.</summary>
    public ValueTask<ServerStats> GetStatsAsync(CancellationToken cancellationToken = default)
        => CallAsync<EmptyRequest, ServerStats>(IggyCommand.GetStats, default, Answers.Stats, cancellationToken);

    /// <summary>Returns the cluster of the server.</summary>
    /// <exception cref="IggyException"><see cref="IggyStatus.FeatureUnavailable"/> from servers without cluster support.</exception>
    public ValueTask<ClusterInfo> GetClusterAsync(CancellationToken cancellationToken = default)
        => CallAsync<EmptyRequest, ClusterInfo>(IggyCommand.GetClusterMetadata, default, Answers.Cluster, cancellationToken);

    /// <summary>Returns the server's description of this client.</summary>
    public ValueTask<ClientDetails?> GetMeAsync(CancellationToken cancellationToken = default)
        => CallAsync<EmptyRequest, ClientDetails?>(IggyCommand.GetMe, default, Answers.ClientOrNone, cancellationToken);

    /// <summary>Returns a client of the server.</summary>
    /// <returns>The client, or <see langword="null"/> if it does not exist.</returns>
    public ValueTask<ClientDetails?> GetClientAsync(uint client, CancellationToken cancellationToken = default)
        => CallAsync<ClientTarget, ClientDetails?>(IggyCommand.GetClient, new ClientTarget(client), Answers.ClientOrNone, cancellationToken);

    /// <summary>Lists the clients of the server.</summary>
    public ValueTask<IReadOnlyList<ClientInfo>> GetClientsAsync(CancellationToken cancellationToken = default)
        => CallAsync<EmptyRequest, IReadOnlyList<ClientInfo>>(IggyCommand.GetClients, default, Answers.Clients, cancellationToken);

    /// <summary>Creates a personal access token for the logged-in user.</summary>
    /// <param name="name">Its name.</param>
    /// <param name="lifetime">The lifetime, or <see langword="null"/> for no expiry.</param>
    /// <param name="cancellationToken">Stops waiting for the response; the request may still take effect.</param>
    /// <returns>The token. The server does not return it again.</returns>
    public ValueTask<string> CreateTokenAsync(string name, TimeSpan? lifetime = null, CancellationToken cancellationToken = default)
    {
        var expiry = lifetime is { } span ? (ulong)Math.Max(1, span.Ticks / TimeSpan.TicksPerMicrosecond) : 0;
        return CallAsync<CreateTokenRequest, string>(IggyCommand.CreateToken, new CreateTokenRequest(name, expiry), Answers.Token, cancellationToken);
    }

    /// <summary>Lists the personal access tokens of the logged-in user.</summary>
    public ValueTask<IReadOnlyList<TokenInfo>> GetTokensAsync(CancellationToken cancellationToken = default)
        => CallAsync<EmptyRequest, IReadOnlyList<TokenInfo>>(IggyCommand.GetTokens, default, Answers.Tokens, cancellationToken);

    /// <summary>Deletes a personal access token of the logged-in user.</summary>
    public ValueTask DeleteTokenAsync(string name, CancellationToken cancellationToken = default)
        => CallAsync(IggyCommand.DeleteToken, new NameRequest(name), cancellationToken);
}
