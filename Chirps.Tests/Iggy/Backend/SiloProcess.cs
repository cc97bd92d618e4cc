using System.Text.Json;
using Chirps.Silo.Commands;
using Chirps.Tests.Silo;
using DemoTools;

namespace Chirps.Tests.Iggy.Backend;

/// <summary>A node in a separate process, which tests control over HTTP and can kill.</summary>
internal sealed class SiloProcess : IDisposable
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(60);

    private readonly ProgramProcess _process;
    private readonly HttpClient _http;

    private SiloProcess(ProgramProcess process, string mesh, string http)
    {
        _process = process;
        _http = new HttpClient { BaseAddress = new Uri(http), Timeout = _timeout };
        Mesh = mesh;
    }

    /// <summary>Its mesh address.</summary>
    public string Mesh { get; }

    /// <param name="directory">The data directory, which nodes can share.</param>
    /// <param name="name">The name of the node.</param>
    /// <param name="listen">IP address and port of the mesh.</param>
    /// <param name="seed">The mesh address of the seed; <see langword="null"/> for the first node.</param>
    /// <param name="program">The program of a released version; <see langword="null"/> for the current one.</param>
    /// <param name="more">Further arguments.</param>
    public static async Task<SiloProcess> StartAsync(string directory, string name, string listen, string? seed, string? program = null, params string[] more)
    {
        string[] arguments =
        [
            "run", $"--Chirps:Mesh:NodeId={name}", $"--Chirps:Mesh:ListenAddress={listen}", $"--Chirps:Mesh:DataDirectory={directory}", "--Chirps:Silo:HttpAddress=127.0.0.1:0",
            $"--Chirps:Silo:SiloPort={FreePort.Take()}", $"--Chirps:Silo:GatewayPort={FreePort.Take()}",
            "--Chirps:Silo:Dashboard=false", "--Chirps:Http:RequestsPerSecond=100000", "--Chirps:Http:RequestBurst=100000",
            $"--Chirps:Limits:ControlDeadline={_timeout}", $"--Chirps:Backends:Iggy:SendTimeout={_timeout}",
        ];

        // Versions before 0.3 load ngtcp2 and GnuTLS from the machine. The folder of their program has copies.
        var environment = new Dictionary<string, string?> { ["LD_LIBRARY_PATH"] = program is null ? null : Path.Combine(Path.GetDirectoryName(program)!, "natives") };
        var process = new ProgramProcess(
            program ?? typeof(CommandTree).Assembly.Location,
            directory,
            environment,
            [.. arguments, .. more, .. seed is null ? (string[])[] : [$"--Chirps:Mesh:Seeds:Nodes:0={seed}"]]);
        var fields = await process.ReadyAsync();
        return new SiloProcess(process, fields["mesh"], fields["http"]);
    }

    /// <summary>Publishes a message with an id.</summary>
    /// <returns>The outcome in the receipt; <see langword="null"/> if the process does not answer.</returns>
    public async Task<string?> PublishAsync(string channel, string text, Guid id)
    {
        try
        {
            using var response = await _http.PostAsJsonAsync("/api/publish", new { channel, text, key = "k", messageId = id });
            response.EnsureSuccessStatusCode();
            return (await response.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("receipt").GetProperty("outcome").GetString();
        }
        catch (Exception exception) when (exception is HttpRequestException { StatusCode: null } or IOException)
        {
            return null;
        }
    }

    /// <summary>Publishes the first message of the mesh, which starts the server, and waits until it is stored. It is queued first if the start takes long.</summary>
    public async Task PublishFirstAsync(string channel)
    {
        Assert.True(await PublishAsync(channel, "first", Guid.NewGuid()) is "Persisted" or "Queued");
        await AllStoredAsync();
    }

    /// <summary>Waits until the node is connected to the server and its outbox is empty.</summary>
    public Task AllStoredAsync()
        => AwaitAsync("/api/channels", static reply => reply.GetProperty("server").GetProperty("connected").GetBoolean() && reply.GetProperty("outbox").GetProperty("messages").GetInt32() == 0);

    /// <summary>Posts a request, and returns the JSON of the response.</summary>
    public async Task<JsonElement> PostAsync(string path, object body)
    {
        using var response = await _http.PostAsJsonAsync(path, body);
        response.EnsureSuccessStatusCode();
        return await response.Content.ReadFromJsonAsync<JsonElement>();
    }

    /// <summary>Joins the mesh of another node.</summary>
    public async Task JoinAsync(SiloProcess seed)
    {
        using var response = await _http.PostAsJsonAsync("/api/join", new { seeds = new[] { seed.Mesh } });
        response.EnsureSuccessStatusCode();
    }

    /// <summary>Reads server-sent events.</summary>
    public Task<Stream> FollowAsync(string path) => _http.GetStreamAsync(path);

    /// <summary>Requests JSON repeatedly until it meets a condition.</summary>
    public async Task AwaitAsync(string path, Func<JsonElement, bool> wanted)
    {
        using var timeout = new CancellationTokenSource(_timeout);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        var last = "none";
        try
        {
            while (true)
            {
                using var response = await _http.GetAsync(path, timeout.Token);
                last = await response.Content.ReadAsStringAsync(timeout.Token);
                if (response.IsSuccessStatusCode && wanted(JsonSerializer.Deserialize<JsonElement>(last)))
                {
                    return;
                }

                await timer.WaitForNextTickAsync(timeout.Token);
            }
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"Timeout after {_timeout.TotalSeconds} s. The last answer to {path}: {last}\nThe node printed:\n{_process.Printed}");
        }
    }

    /// <summary>Returns the texts of all messages in a channel, in order.</summary>
    public async Task<string[]> ReplayAsync(string channel)
        => [.. (await _http.GetStringAsync($"/api/replay?channel={channel}")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => JsonElement.Parse(line))
            .Where(line => !line.TryGetProperty("end", out _))
            .Select(line => line.GetProperty("message").GetProperty("text").GetString()!)];

    /// <summary>Stops the process with SIGTERM, as an operator does, and waits for its end.</summary>
    public async Task StopAsync()
    {
        await _process.SignalAsync("TERM");
        await _process.ExitCodeAsync();
    }

    /// <summary>Kills the process without the delay of <see cref="KillAsync"/>, which starts another one to send the signal.</summary>
    public void Kill() => _process.Kill();

    /// <summary>Kills the process with SIGKILL, and waits for its end.</summary>
    public async Task KillAsync()
    {
        await _process.SignalAsync("KILL");
        await _process.ExitCodeAsync();
    }

    public void Dispose()
    {
        _process.Dispose();
        _http.Dispose();
    }
}
