using System.Net;
using System.Net.Sockets;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

/// <content>Learns the servers of the cluster and its leader.</content>
internal sealed partial class ServerSet
{
    /// <summary>Replica ids have one byte.</summary>
    private const int MembersMax = 256;

    /// <summary>How often the list of servers is read while the leader is connected. Otherwise, it is read after each ping.</summary>
    private static readonly TimeSpan _refreshInterval = TimeSpan.FromSeconds(10);

    private volatile ClusterView _view;
    private long _refreshedAt;

    /// <summary>The cluster, as last read.</summary>
    public ClusterView View => _view;

    /// <summary>Reads the list of servers, and connects to new ones.</summary>
    /// <exception cref="IggyException">The server cannot answer now. The request changes nothing.</exception>
    public async Task RefreshAsync(IggyConnection connection, long deadline, CancellationToken cancellationToken)
    {
        if (_options.IsEmbedded)
        {
            return;
        }

        var cluster = await ReadClusterAsync(connection, deadline, cancellationToken).ConfigureAwait(false);
        ClusterNode[] nodes = [.. cluster?.Nodes.Where(static node => node.TcpPort != 0).Take(MembersMax) ?? []];

        // Classic servers do not replicate: another one in their list has other data.
        var isCluster = nodes.Length > 1 && (connection.Dialect.Kind == IggyDialect.Vsr || _options.OtherServers.Count > 0);
        if (isCluster)
        {
            SetMembers(nodes, await FindLinksAsync(nodes, cancellationToken).ConfigureAwait(false));
            EndMembershipsAtFollowers();
        }
        else
        {
            _view = ClusterView.Standalone(cluster?.IsEmbedded ?? false);
        }

        Volatile.Write(ref _refreshedAt, _options.Time.GetTimestamp());
        _changed.Raise();
        if (cluster is not null)
        {
            _options.ServersListed?.Invoke(isCluster ? [.. nodes.Select(static node => IggyUrl.FormatServer(node.Address, node.TcpPort))] : []);
        }
    }

    /// <summary>Reads the list of servers in the background if it may be outdated. The leader can change without a failed request.</summary>
    public void RefreshIfDue(IggyConnection connection)
    {
        var view = _view;
        var isOld = _options.Time.GetElapsedTime(Volatile.Read(ref _refreshedAt)) >= _refreshInterval;
        if (view.IsCluster && connection == Current && (isOld || view.Leader?.Current is null))
        {
            _ = TryRefreshAsync();
        }

        async Task TryRefreshAsync()
            => await RefreshAsync(connection, _options.Time.DeadlineIn(_refreshInterval), _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Whether a server has the newest metadata, as far as the client knows.</summary>
    public bool IsLeader(ServerLink server) => !_view.IsCluster || _view.Leader == server;

    private static async Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellationToken)
    {
        try
        {
            return IPAddress.TryParse(host, out var address) ? [address] : await Dns.GetHostAddressesAsync(host, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            return [];
        }
    }

    /// <returns><see langword="null"/> if the server has no list.</returns>
    private async Task<ClusterInfo?> ReadClusterAsync(IggyConnection connection, long deadline, CancellationToken cancellationToken)
    {
        try
        {
            var response = await connection.RequestAsync(IggyCommand.GetClusterMetadata, default(RequestBody<EmptyRequest>), deadline, cancellationToken).ConfigureAwait(false);
            return response.Read<ClusterInfo>(IggyCommand.GetClusterMetadata, Answers.Cluster);
        }
        catch (IggyException failure) when (HasNoList(failure))
        {
            return null;
        }
        catch (IggyException failure) when (failure.MayHaveTakenEffect)
        {
            throw failure.WithEffect(false);
        }
    }

    /// <summary>Whether an error shows a standalone server. A known cluster is not given up because of an unknown error.</summary>
    private bool HasNoList(IggyException failure)
    {
        var isLasting = failure.Failure is IggyFailure.Refused or IggyFailure.Malformed && !RetryPolicy.IsTransient(failure.Status);
        return _view.IsCluster ? failure.Status is IggyStatus.FeatureUnavailable or IggyStatus.InvalidCommand : isLasting;
    }

    /// <summary>
    /// Returns the existing link to each server, if it has one. A configured name is kept for the server that it resolves to,
    /// because certificates contain it. A name of several servers stands for none of them.
    /// </summary>
    private async Task<ServerLink?[]> FindLinksAsync(ClusterNode[] nodes, CancellationToken cancellationToken)
    {
        var view = _view;
        var links = Array.ConvertAll(nodes, view.At);
        if (Array.TrueForAll(links, static link => link is not null))
        {
            return links;
        }

        var addresses = await Task.WhenAll(nodes.Select(node => ResolveAsync(node.Address, cancellationToken))).ConfigureAwait(false);
        foreach (var link in _links.Where(static link => link.IsConfigured))
        {
            var own = await ResolveAsync(link.Options.Host, cancellationToken).ConfigureAwait(false);
            var matches = Enumerable.Range(0, nodes.Length).Where(index => nodes[index].TcpPort == link.Options.Port && addresses[index].Intersect(own).Any()).ToArray();
            if (matches is [var match])
            {
                links[match] ??= link;
            }
        }

        return links;
    }

    private void SetMembers(ClusterNode[] nodes, ServerLink?[] found)
    {
        lock (_gate)
        {
            // A link that was found may have been removed since.
            _view = new ClusterView(nodes, [.. nodes.Select((node, index) => Array.Find(_links, link => link == found[index]) ?? LinkTo(node))]);
        }
    }

    // Requires the lock.
    private ServerLink LinkTo(ClusterNode node)
    {
        if (Array.Find(_links, link => link.Options.Host == node.Address && link.Options.Port == node.TcpPort) is { } known)
        {
            return known;
        }

        var added = NewLink(node.Address, node.TcpPort, isConfigured: false);
        _links = [.. _links, added];
        if (!_isClosed)
        {
            Start(added);
        }

        return added;
    }

    /// <summary>On servers 0.9, a membership belongs to one connection, and only the leader lets it leave. So memberships move to a new leader.</summary>
    private void EndMembershipsAtFollowers()
    {
        var view = _view;
        foreach (var member in view.Members.Where(member => view.Leader is not null && member != view.Leader))
        {
            if (member.Current is { Dialect.Messages.HasContext: false } connection && Groups.AnyIn(connection.Session))
            {
                connection.Fail(new IOException("The server is no longer the leader, so the client joins its consumer groups at the new one."));
            }
        }
    }
}
