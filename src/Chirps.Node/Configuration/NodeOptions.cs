namespace Chirps.Node;

/// <summary>Section <c>Chirps:Mesh</c>.</summary>
public sealed class NodeOptions
{
    internal const string ManagementAddressKey = "Chirps:Mesh:ManagementAddress";

    private string? _listenAddress;
    private string? _dataDirectory;

    /// <summary>The name of the cluster.</summary>
    /// <remarks>Nodes with a certificate of another cluster are refused.</remarks>
    /// <value><c>chirps</c> by default; 1 to 63 characters from A-Z a-z 0-9 . _ -, beginning with a letter or digit.</value>
    public string Cluster { get; set; } = "chirps";

    /// <summary>The name of this node, as in its certificate.</summary>
    /// <remarks>Each node needs its own name, and must keep it across restarts. A restarted node then replaces its former process at once, instead of appearing beside a dead one. If
    /// empty, the name is taken from the certificate; without certificate files, it is generated once and kept in <see cref="DataDirectory"/>.</remarks>
    /// <value>Empty by default; otherwise 1 to 63 characters, as for <see cref="Cluster"/>.</value>
    public string NodeId { get; set; } = "";

    /// <summary>The IP address and port of the mesh. Port 0 selects a free one.</summary>
    /// <remarks>Any address beyond loopback needs <c>Chirps:Tls</c>. If a configured port is in use, the node does not start. If the default port is in use, the node takes the next
    /// free one. With seeds from the store and with certificates, the default is that port on all interfaces.</remarks>
    /// <value><c>127.0.0.1:42000</c> by default.</value>
    public string ListenAddress
    {
        get => _listenAddress ?? $"{DefaultHost}:42000";
        set => _listenAddress = value;
    }

    /// <summary>The IP address at which other nodes reach this one, with the port if it differs.</summary>
    /// <remarks>Needed if the node listens on a wildcard address or is behind NAT. Without a port, or with port 0, the port of the socket is used. If empty, the node announces its
    /// listen address. With seeds from the store, a wildcard stands for the source address of the default route.</remarks>
    /// <value>Empty by default.</value>
    public string AdvertiseAddress { get; set; } = "";

    /// <summary>The IP address and port at which a node in your own program serves HTTP by itself, even while the program is still starting.</summary>
    /// <remarks>Every caller gets the status of <c>/healthz</c> and <c>/readyz</c>, and <c>/metrics</c>. Callers on this machine also get the page and the whole API, without
    /// a token. If empty, no port is opened.</remarks>
    /// <value>Empty by default.</value>
    public string ManagementAddress { get; set; } = "";

    /// <summary>The directory for data that must survive a restart.</summary>
    /// <remarks>It holds the generated name, the last generation and incarnation, the key and certificate of an invited node, revoked nodes, and development certificates. It also holds
    /// durable messages: those in the outbox, and all stored ones if this node hosts the server. Deleting it loses them. A relative path starts at the working directory.
    /// With seeds from the store, a temporary directory replaces the default if that is absent and cannot be created.</remarks>
    /// <value><c>run</c> by default.</value>
    public string DataDirectory
    {
        get => _dataDirectory ?? TemporaryDirectory ?? "run";
        set => _dataDirectory = value;
    }

    /// <summary>Whether this node finds <see cref="DataDirectory"/> again after its process, container or pod was replaced.</summary>
    /// <remarks>Lasting nodes host the durable messages and vote, so that temporary ones can disappear. <c>Auto</c> takes a container's own layer, <c>tmpfs</c>, and in Kubernetes an
    /// <c>emptyDir</c> or the <c>VOLUME</c> of an image as temporary, and everything else as lasting.</remarks>
    /// <value><c>Auto</c> by default; <c>Lasting</c> or <c>Temporary</c>.</value>
    public DiskKind Disk { get; set; }

    /// <summary>How long a new node with a lasting disk must run before the store and the votes of temporary nodes move to it.</summary>
    /// <remarks>This keeps them away from a maintenance job. Seeds, named voters and nodes whose <see cref="Disk"/> is set to <c>Lasting</c> do not wait.</remarks>
    /// <value>5 minutes by default; up to 1 day.</value>
    [Between("0s", "1d")]
    public TimeSpan QualifyAfter { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>The kinds of work that this node does, such as <c>web</c> or <c>cache</c>.</summary>
    /// <remarks>Programs select members and owners by role.</remarks>
    /// <value>None by default; up to 16 names, as for <see cref="Cluster"/>.</value>
    [Words]
    public IList<string> Roles { get; set; } = [];

    /// <summary>The group of machines that can fail together with this one, such as a rack or an availability zone.</summary>
    /// <remarks>Replicas and automatic voters are spread over zones, and requests prefer the caller's zone.</remarks>
    /// <value>Empty by default; otherwise a name, as for <see cref="Cluster"/>.</value>
    public string Zone { get; set; } = "";

    /// <summary>Whether a message is unreadable if it does not fit the type that this node reads it as.</summary>
    /// <remarks>That is a message with a member that the type drops, one that lacks a constructor parameter, and null for a subscriber or consumer. Otherwise such messages are delivered with a
    /// warning, so that nodes with different versions of a type work together.</remarks>
    /// <value><c>false</c> by default.</value>
    public bool StrictTypes { get; set; }

    /// <summary>The members through which this node joins the cluster.</summary>
    public SeedOptions Seeds { get; set; } = new();

    /// <summary>What the mount table says about the disk, for tests of <see cref="DiskKind.Auto"/> and for a <see cref="TemporaryDirectory"/>.</summary>
    internal DiskKind? MountedDisk { get; set; }

    /// <summary>Whether the address is configured. If so, the node must not choose another port.</summary>
    internal bool HasListenAddress => _listenAddress is not null;

    internal bool HasDataDirectory => _dataDirectory is not null;

    /// <summary>The IP address in the default of <see cref="ListenAddress"/>.</summary>
    internal string DefaultHost { get; set; } = "127.0.0.1";

    /// <summary>Replaces the default of <see cref="DataDirectory"/>; see <see cref="StoreSeedDefaults"/>.</summary>
    internal string? TemporaryDirectory { get; set; }
}

/// <summary>Section <c>Chirps:Mesh:Seeds</c>.</summary>
public sealed class SeedOptions
{
    internal const string FromKey = "Chirps:Mesh:Seeds:From";
    internal const string NeedsStore = "is Store, which needs PostgreSQL or Chirps:Backends:Iggy:Url: nodes reach a store in the mesh only after they have joined";

    /// <summary>Where the node finds other nodes.</summary>
    /// <remarks>With <c>Store</c>, each node records its address in PostgreSQL or on the Iggy server, and dials the recent records beside <see cref="Nodes"/>. Such a node founds
    /// voters only if they are named.</remarks>
    /// <value><c>Nodes</c> by default, or <c>Store</c>.</value>
    public SeedSource From { get; set; }

    /// <summary>The addresses of some members, as <c>host:port</c>, through which this node joins the cluster.</summary>
    /// <remarks>If a name has several addresses, all are tried. Without seeds, the node contacts the members that it knew before its start, and starts a new mesh if it knew none.</remarks>
    /// <value>None by default.</value>
    [Words]
    public IList<string> Nodes { get; set; } = [];

    /// <summary>How often the names of the seeds are resolved again.</summary>
    /// <remarks>A shorter interval notices changes in DNS sooner, and costs one lookup each time. New addresses help to heal a partition. Names that cannot be resolved are retried more
    /// often, starting after half a second.</remarks>
    /// <value>1 minute by default; 1 second to 1 day.</value>
    [Between("1s", "1d")]
    public TimeSpan RefreshInterval { get; set; } = TimeSpan.FromMinutes(1);

    internal bool AreInStore => From == SeedSource.Store;

    /// <summary>Whether the node has no seeds, and therefore may begin a mesh.</summary>
    internal bool IsEmpty => Nodes.Count == 0 && !AreInStore;
}
