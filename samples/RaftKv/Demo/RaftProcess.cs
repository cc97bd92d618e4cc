using Chirps.Consensus.Replication;
using Chirps.Node;
using DemoTools;
using RaftKv.Http;

namespace RaftKv.Demo;

/// <summary>A process of the store that the demo starts and kills.</summary>
internal sealed class RaftProcess(string name, string directory, TlsOptions tls, IReadOnlyDictionary<string, string> settings) : IDisposable
{
    private static readonly TimeSpan _statusTimeout = TimeSpan.FromSeconds(1);

    private readonly DemoProcess _process = new(name, Path.Combine(directory, $"{name}.log"), typeof(RaftProcess).Assembly.Location, KvHost.ReadyMark);
    private readonly HttpClient _http = new() { Timeout = _statusTimeout };
    private string _mesh = $"127.0.0.1:{FreePort.Take()}"; // reserved, so that it is still free for a restart

    public string Name => name;

    public string Mesh => _mesh;

    public string Http { get; private set; } = "";

    public string LogPath => _process.LogPath;

    public bool IsRunning => _process.IsRunning;

    /// <summary>The last known state of its replicas; empty while it is down.</summary>
    public IReadOnlyList<GroupStatus> Groups { get; private set; } = [];

    /// <summary>Starts the process. A restart uses the same address, so that the other nodes find the process.</summary>
    public async Task StartAsync(string? seed, CancellationToken cancellationToken)
    {
        var all = new Dictionary<string, string>(settings)
        {
            ["Chirps:Mesh:NodeId"] = name,
            ["Chirps:Mesh:Cluster"] = RaftDemo.Cluster,
            ["Chirps:Mesh:ListenAddress"] = _mesh,
            ["Chirps:Mesh:DataDirectory"] = directory,
            ["Chirps:Tls:CertPath"] = tls.CertPath,
            ["Chirps:Tls:KeyPath"] = tls.KeyPath,
            ["Chirps:Tls:CaPath"] = tls.CaPath,
            ["RaftKv:EndWithInput"] = "true",
        };
        if (seed is not null)
        {
            all["Chirps:Mesh:Seeds:Nodes:0"] = seed;
        }

        var ready = await _process.StartAsync(["node", .. all.Select(pair => $"--{pair.Key}={pair.Value}")], cancellationToken);
        (_mesh, Http) = (ready["mesh"], ready["http"]);
    }

    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        try
        {
            Groups = IsRunning ? (await _http.GetFromJsonAsync<GroupStatus[]>($"{Http}/status", KvClient.Json, cancellationToken))! : [];
        }
        catch (Exception exception) when (exception is HttpRequestException || (exception is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            // Killed or busy; the next refresh gets the state.
        }
    }

    /// <summary>Kills the process with SIGKILL.</summary>
    public Task KillAsync(CancellationToken cancellationToken) => _process.KillAsync(cancellationToken);

    public void Dispose()
    {
        _process.Dispose();
        _http.Dispose();
    }
}
