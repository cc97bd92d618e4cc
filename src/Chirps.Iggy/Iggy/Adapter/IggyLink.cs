using System.ComponentModel;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Client;

namespace Chirps.Iggy.Backend;

/// <summary>
/// The connection to the durable server: the configured one, or the one that a node of the mesh hosts and announces in its key-values.
/// A node that hosts a server uses its own. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class IggyLink : IChannelServer, IAsyncDisposable
{
    internal IggyLink(StoreLink link) => Source = link;

    /// <summary>The client of the server; <see langword="null"/> while no Iggy server is known. Replaced when another node hosts the server or its address changes. Do not dispose it.</summary>
    public IggyClient? Client => (Source as IggyStoreLink)?.Client;

    /// <summary>The Iggy stream of this cluster.</summary>
    public string Stream => Source.Stream;

    /// <summary>The node that hosts the server; the default value for a configured server, or if there is none.</summary>
    public MemberId Host => Source.Host;

    /// <summary>The address of the server, <c>host:port</c>; <see langword="null"/> while none is known.</summary>
    public string? Address => Source.Address;

    /// <summary>Whether the server is connected. The connection to a host that has disappeared stays open for a while, but the mesh knows better.</summary>
    public bool IsConnected => Source.IsConnected;

    internal StoreLink Source { get; }

    /// <summary>Returns the number of partitions of a channel. Creates the channel if it does not exist.</summary>
    /// <exception cref="IggyException">No server is available, or it refused the request.</exception>
    public ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken = default) => Source.PartitionsAsync(channel, cancellationToken).WithIggyErrors();

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Source.DisposeAsync();

    /// <inheritdoc/>
    void IChannelServer.Forget(string channel) => Source.Forget(channel);
}
