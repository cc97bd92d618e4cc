using System.Net;
using System.Net.Sockets;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <content>Finds the leader of a cluster. Only the leader accepts messages; a follower responds with status 58.</content>
internal sealed partial class ClientCore
{
    /// <summary>Pause before the client looks for the leader again while the server rejects requests.</summary>
    private static readonly TimeSpan _seekPause = TimeSpan.FromSeconds(1);

    /// <summary>Maximum number of redirects from server to server before the client stays with one. Official clients use the same limit.</summary>
    private const int RedirectsMax = 3;

    private volatile IggyClientOptions? _at; // the server of the current or last connection
    private (string Host, int Port)? _leader; // the server for the next connection, if another server named it
    private int _turn; // index of the next configured server
    private int _redirects;
    private int _isSeeking;
    private volatile string? _obstacle;

    /// <summary>The server of the current connection, or of the last attempt.</summary>
    public IggyClientOptions At => _at ?? Options;

    /// <summary>The reason why the cluster of the connected server accepts no messages; <see langword="null"/> if there is none.</summary>
    public string? Obstacle => _obstacle;

    /// <summary>Returns the server for the next connection: the leader named by another server, or the configured servers in turn.</summary>
    private IggyClientOptions NextServer()
    {
        (string Host, int Port)[] servers = [(Options.Host, Options.Port), .. Options.OtherServers.Select(IggyUrl.ParseServer)];
        var (host, port) = _leader ?? servers[_turn % servers.Length];
        _at = Options with { Host = host, Port = port };
        return _at;
    }

    /// <summary>Moves on to the next server after a failure.</summary>
    private void SkipServer()
    {
        // If the leader failed, the configured server that named it is asked again.
        _turn += _leader is null ? 1 : 0;
        _leader = null;
        _redirects = 0;
    }

    /// <summary>Looks for the leader after the server rejected a request that another server may accept.</summary>
    private void SeekLeader()
    {
        if (!Options.IsEmbedded && _current is { } connection && Interlocked.Exchange(ref _isSeeking, 1) == 0)
        {
            _ = SeekLeaderAsync(connection);
        }
    }

    private async Task SeekLeaderAsync(IggyConnection connection)
    {
        try
        {
            if (await FindLeaderAsync(connection).ConfigureAwait(false) is { } leader)
            {
                _leader = leader;
                connection.Fail(new IOException($"{At} is not the leader of its cluster. Connecting to the leader, {leader.Host}:{leader.Port}."));
            }

            await Task.Delay(_seekPause, Options.Time, _stop.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IggyException or IOException or SocketException or OperationCanceledException or ObjectDisposedException)
        {
            // The next rejected request starts another search.
        }
        finally
        {
            Volatile.Write(ref _isSeeking, 0);
        }
    }

    /// <summary>Returns the leader, or <see langword="null"/> if the connected server is the leader or there is none.</summary>
    private async Task<(string Host, int Port)?> FindLeaderAsync(IggyConnection connection)
    {
        var response = await connection.CallAsync(IggyCommand.GetClusterMetadata, default(RequestBody<EmptyRequest>), DeadlineIn(Options.ConnectTimeout), _stop.Token).ConfigureAwait(false);
        ClusterInfo? cluster;
        try
        {
            var reader = new WireReader(response.Payload);
            if (response.Status != IggyStatus.Ok || !Answers.Cluster(ref reader, response.Dialect.Bodies, out cluster) || cluster.Nodes.Count < 2)
            {
                return null;
            }
        }
        finally
        {
            response.Return();
        }

        if (cluster.Nodes.FirstOrDefault(static node => node is { Role: ClusterNode.Leader, Status: ClusterNode.Healthy }) is not { } leader)
        {
            _obstacle = $"the cluster of {At} currently has no leader";
            return null;
        }

        if (await IsAtAsync(At.Host, At.Port, leader).ConfigureAwait(false))
        {
            return null;
        }

        // Prefers the configured host name, because certificates contain it.
        foreach (var (host, port) in Options.OtherServers.Select(IggyUrl.ParseServer).Prepend((Options.Host, Options.Port)))
        {
            if (await IsAtAsync(host, port, leader).ConfigureAwait(false))
            {
                return (host, port);
            }
        }

        return (leader.Address, leader.TcpPort);
    }

    private async Task<bool> IsAtAsync(string host, int port, ClusterNode node)
    {
        if (port != node.TcpPort)
        {
            return false;
        }

        if (host == node.Address)
        {
            return true;
        }

        try
        {
            return IPAddress.TryParse(node.Address, out var address) && (await Dns.GetHostAddressesAsync(host, _stop.Token).ConfigureAwait(false)).Contains(address);
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
