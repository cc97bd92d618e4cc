using System.Collections.Concurrent;
using Chirps.Channels.Backend;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Queuing;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Durable;
using Chirps.Iggy.Hosting;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Iggy.Backend;

/// <summary>Creates the backend for durable messages of a node.</summary>
/// <param name="loggers">Creates the loggers.</param>
/// <param name="time">The clock.</param>
public sealed class IggyBackendFactory(ILoggerFactory loggers, TimeProvider time) : IBackendFactory
{
    private readonly OutboxFeeds _feeds = new();
    private volatile ChannelBackend? _backend;
    private ReadServices? _reading;
    private MeshChannels? _channels;

    /// <inheritdoc/>
    public string Name => IggyOptions.BackendName;

    /// <summary>The connection to the server, for other components that read or write channels; <see langword="null"/> until a node with a route to this backend was created.</summary>
    public IggyLink? Link { get; private set; }

    /// <summary>The backend; <see langword="null"/> until a node with a route to it was created.</summary>
    internal ChannelBackend? Backend => _backend;

    /// <summary>The services of all readers on this node.</summary>
    internal ReadServices Reading => _reading ?? LazyInitializer.EnsureInitialized(ref _reading, CreateReading);

    /// <summary>The channels that are not created by the configuration of the node, by name.</summary>
    internal ConcurrentDictionary<string, ChannelLayout> Layouts { get; } = new(StringComparer.Ordinal);

    /// <inheritdoc cref="StoreHostSettings" />
    internal StoreHostSettings Hosting { get; init; } = new();

    /// <summary>Set if the application has added the package of another store.</summary>
    internal StoreLinkFactory? OtherStore { get; init; }

    /// <summary>The names of the readers on this node.</summary>
    internal ReaderNames ReaderNames { get; } = new();

    /// <summary>The channels of the mesh. They are available only while a node is running.</summary>
    public IDurableChannels Channels => OwnChannels;

    /// <summary><see cref="Channels"/> with its internal members.</summary>
    internal MeshChannels OwnChannels => _channels ??= new MeshChannels(() => _backend, _feeds);

    /// <inheritdoc/>
    public IStoringBackend Create(MeshNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (node.Options is { Mesh.Seeds.AreInStore: true, Backends: { Postgres: { IsUsed: false, ConnectionString.Length: 0 }, Iggy.Url.Length: 0 } })
        {
            throw new MeshConfigurationException(SeedOptions.FromKey, SeedOptions.NeedsStore);
        }

        var link = CreateLink(node);
        link.Layouts = Layouts;
        Link = new IggyLink(link);
        var backend = new ChannelBackend(node, link, _feeds, Reading, ReaderNames, Hosting, time, loggers.Guarded());
        _backend = backend;
        return backend;
    }

    /// <summary>Returns the host of the embedded server, for the commands of operators.</summary>
    /// <param name="starts">Whether to start durable messages if they are not used yet.</param>
    /// <exception cref="ChannelException">This node has none.</exception>
    internal IggyHost Host(bool starts)
    {
        if (starts)
        {
            _backend?.Use();
        }

        return _backend switch
        {
            { Host: { } host } => host,
            { IsOpen: false } => throw new ChannelException(ChannelFault.NoServer, "no node of this mesh has used durable messages"),
            _ => throw new ChannelException(
                ChannelFault.NoServer, "this node cannot host durable messages: it uses Backends:Iggy:Url or PostgreSQL, or Backends:Iggy:Host is false, or it has no route"),
        };
    }

    private StoreLink CreateLink(INodeContext node) => node.Options.Backends switch
    {
        { Postgres.IsUsed: true, Iggy.Url.Length: > 0 }
            => throw new MeshConfigurationException("Chirps:Backends:Iggy:Url", "is set, but the application calls AddChirpsPostgres(). A node has one store"),
        { Postgres.IsUsed: true } => OtherStore!(node, time, loggers.Guarded()),
        { Postgres.ConnectionString.Length: > 0 }
            => throw new MeshConfigurationException("Chirps:Backends:Postgres:ConnectionString", "is set, but needs the package Chirps.Postgres, and a call of services.AddChirpsPostgres()"),
        _ => new IggyStoreLink(node, time, loggers.Guarded()),
    };

    private ReadServices CreateReading()
    {
        var log = loggers.CreateLogger(LogCategories.Readers).Guarded();
        return new ReadServices(new NodeSource(() => _backend), new DurableHealth(log, time), time, log) { Backend = () => _backend };
    }
}
