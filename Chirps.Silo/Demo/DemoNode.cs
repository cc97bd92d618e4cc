using System.Net.ServerSentEvents;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chirps.Hosting.Http;
using Chirps.Node;
using Chirps.Quic;
using Chirps.Silo.Commands;
using DemoTools;

namespace Chirps.Silo.Demo;

/// <summary>One silo process of the demo, controlled from outside: started, called over HTTP, killed.</summary>
internal sealed class DemoNode(string name, string directory, TlsOptions tls) : IDisposable
{
    private static readonly JsonSerializerOptions _json = new(JsonSerializerDefaults.Web)
    {
        Converters = { new NodeIdJsonConverter(), new JsonStringEnumConverter() },
    };

    private readonly List<EventReply> _events = [];
    private readonly CancellationTokenSource _watching = new();
    private readonly DemoProcess _process = new(name, Path.Combine(directory, $"{name}.log"), typeof(DemoNode).Assembly.Location, RunCommand.ReadyMark);
    private HttpClient _http = new();

    /// <summary>Whether the nodes use QUIC. Without the native library they use TCP.</summary>
    public static bool HasQuic => QuicTransport.IsProviderSupported(TransportProvider.Ngtcp2);

    public string Name { get; } = name;

    /// <summary>The mesh address, through which other nodes join; known once the node is ready.</summary>
    public string Mesh { get; private set; } = "";

    public string LogPath => _process.LogPath;

    public string Http { get; private set; } = "";

    /// <summary>The port for Orleans clients; known once the process is started.</summary>
    public int GatewayPort { get; private set; }

    public bool IsRunning => _process.IsRunning;

    /// <summary>The last list of members that the node returned.</summary>
    public MembershipReply? Seen { get; private set; }

    /// <summary>The number of messages that it received on the demo's topic, by sender and profile.</summary>
    public IReadOnlyList<CountReply> Counts { get; private set; } = [];

    /// <summary>Starts the process at a reserved port, which stays free for a restart, and waits until it reports that it is ready.</summary>
    public Task StartAsync(string? seed, CancellationToken cancellationToken) => StartAsync(seed, $"127.0.0.1:{FreePort.Take()}", cancellationToken);

    /// <summary>Restarts the process without seeds at its previous address, where the other nodes find it.</summary>
    public Task StartAgainAsync(CancellationToken cancellationToken) => StartAsync(null, Mesh, cancellationToken);

    private async Task StartAsync(string? seed, string address, CancellationToken cancellationToken)
    {
        GatewayPort = FreePort.Take();
        var fields = await _process.StartAsync(Arguments(seed, address), cancellationToken);
        Mesh = fields["mesh"];
        Http = fields["http"];
        _http.Dispose();
        _http = new HttpClient { BaseAddress = new Uri(Http), Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <summary>Subscribes to membership changes and to a topic; returns when both subscriptions are active.</summary>
    public Task WatchAsync(string topic)
    {
        var events = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var counts = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ = Follow<EventReply>("/api/events", events, item =>
        {
            lock (_events)
            {
                _events.Add(item);
            }
        });
        _ = Follow<IReadOnlyList<CountReply>>($"/api/subscribe?topic={topic}&counts=true", counts, item => Counts = item);
        return Task.WhenAll(events.Task, counts.Task).WaitAsync(TimeSpan.FromSeconds(15));
    }

    public IReadOnlyList<EventReply> Events()
    {
        lock (_events)
        {
            return [.. _events];
        }
    }

    /// <summary>Updates <see cref="Seen"/>. Keeps the last list if the node does not answer.</summary>
    public async Task<MembershipReply?> RefreshAsync(CancellationToken cancellationToken)
    {
        if (!IsRunning)
        {
            return Seen = null;
        }

        try
        {
            Seen = await _http.GetFromJsonAsync<MembershipReply>("/membership", _json, cancellationToken);
        }
        catch (HttpRequestException)
        {
        }

        return Seen;
    }

    public async Task<IReadOnlyDictionary<string, int>> SendAsync(string target, string topic, MessageProfile profile, int count, CancellationToken cancellationToken)
    {
        var request = new SendRequest(new NodeId(target), topic, profile, Text: "chirp", Count: count, Concurrency: profile == MessageProfile.Control ? 64 : 1);
        return (await PostAsync<SendReply>("/api/send", request, cancellationToken)).Outcomes;
    }

    public Task<BroadcastReceipt> BroadcastAsync(string topic, MessageProfile profile, string text, CancellationToken cancellationToken)
        => PostAsync<BroadcastReceipt>("/api/broadcast", new BroadcastRequest(topic, profile, text), cancellationToken);

    /// <summary>Publishes messages to a channel concurrently.</summary>
    public async Task<IReadOnlyDictionary<string, int>> PublishAsync(string channel, int count, CancellationToken cancellationToken)
        => (await PostAsync<PublishReply>("/api/publish", new PublishRequest(channel, Text: "chirp", Count: count, Concurrency: count), cancellationToken)).Outcomes;

    /// <summary>Returns the state of the durable server and of the outbox, as the node sees them. Without a known server, the result is "not connected".</summary>
    public async Task<ChannelsReply> ChannelsAsync(CancellationToken cancellationToken)
    {
        using var response = await _http.GetAsync("/api/channels", cancellationToken);
        return response.IsSuccessStatusCode
            ? (await response.Content.ReadFromJsonAsync<ChannelsReply>(_json, cancellationToken))!
            : new ChannelsReply(new ServerReply(false, null, null, ""), new OutboxReply(int.MaxValue, 0, 0, 0), []);
    }

    /// <summary>Returns the messages stored in a channel. The name may be followed by more query parameters.</summary>
    public async Task<IReadOnlyList<ReplayMessage>> ReplayAsync(string channel, CancellationToken cancellationToken)
    {
        using var response = await _http.GetAsync($"/api/replay?channel={channel}", cancellationToken);
        var lines = (await response.Content.ReadAsStringAsync(cancellationToken)).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonSerializer.Deserialize<ReplayLine>(line, _json)!)
            .ToList();
        return lines.Find(line => line.Error is not null || line.Gap is not null) is { } bad
            ? throw new DemoException($"{Name} did not replay {channel}: {bad.Error ?? $"{bad.Gap}"}")
            : [.. lines.Select(line => line.Message).OfType<ReplayMessage>()];
    }

    public Task JoinAsync(string seed, CancellationToken cancellationToken) => PostAsync("/api/join", new JoinRequest([seed]), cancellationToken);

    public async Task LeaveAsync(CancellationToken cancellationToken)
    {
        using var response = await _http.PostAsync("/api/leave", null, cancellationToken);
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Kills the process with SIGKILL, so that it cannot leave the mesh.</summary>
    public Task KillAsync(CancellationToken cancellationToken) => _process.KillAsync(cancellationToken);

    public void Dispose()
    {
        _watching.Cancel();
        _process.Dispose();
        _http.Dispose();
        _watching.Dispose();
    }

    private async Task PostAsync(string path, object body, CancellationToken cancellationToken)
    {
        using var response = await _http.PostAsJsonAsync(path, body, _json, cancellationToken);
        response.EnsureSuccessStatusCode();
    }

    private async Task<T> PostAsync<T>(string path, object body, CancellationToken cancellationToken)
    {
        using var response = await _http.PostAsJsonAsync(path, body, _json, cancellationToken);
        return response.IsSuccessStatusCode
            ? (await response.Content.ReadFromJsonAsync<T>(_json, cancellationToken))!
            : throw new DemoException($"{Name} answered {path} with {(int)response.StatusCode}: {await response.Content.ReadAsStringAsync(cancellationToken)}");
    }

    private async Task Follow<T>(string path, TaskCompletionSource subscribed, Action<T> take)
    {
        try
        {
            await using var stream = await _http.GetStreamAsync(path, _watching.Token);
            await foreach (var item in SseParser.Create(stream, (type, data) => type == StreamEndpoints.SubscribedEvent ? default : JsonSerializer.Deserialize<T>(data, _json))
                .EnumerateAsync(_watching.Token))
            {
                subscribed.TrySetResult();
                if (item.Data is { } data)
                {
                    take(data);
                }
            }
        }
        catch (Exception exception) when (exception is IOException or HttpRequestException or OperationCanceledException or JsonException)
        {
            // The process was killed, or the demo has ended.
            subscribed.TrySetException(new DemoException($"{Name} ended its stream {path}: {exception.Message}"));
        }
    }

    private IEnumerable<string> Arguments(string? seed, string address)
    {
        var settings = new Dictionary<string, string>
        {
            ["Mesh:NodeId"] = Name,
            ["Mesh:Cluster"] = DemoRun.Cluster,
            ["Mesh:ListenAddress"] = address,
            ["Mesh:DataDirectory"] = directory,
            ["Mesh:Disk"] = "Lasting",
            ["Tls:CertPath"] = tls.CertPath,
            ["Tls:KeyPath"] = tls.KeyPath,
            ["Tls:CaPath"] = tls.CaPath,
            // The first durable message starts the server, and waits half of this time for it before it is queued.
            ["Backends:Iggy:SendTimeout"] = "20s",
            ["Silo:HttpAddress"] = "127.0.0.1:0",
            ["Silo:SiloPort"] = $"{FreePort.Take()}",
            ["Silo:GatewayPort"] = $"{GatewayPort}",
        };
        if (!HasQuic)
        {
            settings["Backends:Quic:Provider"] = nameof(TransportProvider.Tcp);
        }

        if (seed is not null)
        {
            settings["Mesh:Seeds:Nodes:0"] = seed;
        }

        return ["run", .. settings.Select(pair => $"--Chirps:{pair.Key}={pair.Value}")];
    }
}
