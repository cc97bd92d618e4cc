using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Chirps.Iggy.Client;
using Chirps.Tests.Quic;
using DemoTools;

namespace Chirps.Tests.Iggy.Client;

/// <summary>A process that imitates a cluster of three servers of Iggy 0.10. Server 0 is its first leader.</summary>
internal sealed class ImitatedCluster : IAsyncDisposable
{
    private readonly Process _process;
    private readonly SemaphoreSlim _turn = new(1);

    private ImitatedCluster(Process process, int port)
    {
        _process = process;
        Port = port;
    }

    /// <summary>The port of server 0. The others have the next two.</summary>
    public int Port { get; }

    /// <summary>Options that name only server 0.</summary>
    public IggyClientOptions Options => new() { Port = Port, Password = "iggy", ReconnectDelayMax = TimeSpan.FromSeconds(1) };

    /// <summary>A URL that names only server 0.</summary>
    public string Url => $"iggy://iggy:iggy@127.0.0.1:{Port}";

    /// <param name="settings">Settings of the imitation; see its <c>--help</c>.</param>
    public static async Task<ImitatedCluster> StartAsync(params string[] settings)
    {
        var port = TakeThreePorts();
        var script = Path.Combine(Path.GetDirectoryName(IndependentServerFactAttribute.Script)!, "cluster.py");
        string[] arguments = [script, port.ToString(CultureInfo.InvariantCulture), .. settings];
        var start = new ProcessStartInfo(IndependentServerFactAttribute.Python, arguments) { RedirectStandardInput = true, RedirectStandardOutput = true };
        var cluster = new ImitatedCluster(Process.Start(start)!, port);
        try
        {
            Assert.StartsWith("listening on", await cluster.ReadLineAsync(), StringComparison.Ordinal);
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Executes a command of the imitation, such as <c>stop 1</c>, and returns its result.</summary>
    public async Task<string> RunAsync(string command)
    {
        await _turn.WaitAsync();
        try
        {
            await _process.StandardInput.WriteLineAsync(command);
            var answer = await ReadLineAsync();
            Assert.StartsWith("ok", answer, StringComparison.Ordinal);
            return answer[2..];
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <summary>Returns the number of sessions.</summary>
    public async Task<int> SessionsAsync() => (await QueryAsync("stats")).GetProperty("sessions").GetInt32();

    /// <summary>Returns how often a command was answered with a status.</summary>
    public async Task<int> AnswersAsync(int command, int status)
        => (await QueryAsync("stats")).GetProperty("answers").TryGetProperty($"{command}:{status}", out var count) ? count.GetInt32() : 0;

    /// <summary>Returns how often two deletions of one offset have crashed a server.</summary>
    public async Task<int> CrashesAsync() => (await QueryAsync("stats")).GetProperty("answers").TryGetProperty("122:crash", out var count) ? count.GetInt32() : 0;

    /// <summary>Returns the primary of each partition of a topic.</summary>
    public async Task<int[]> PrimariesAsync(string topic)
        => [.. (await QueryAsync("stats")).GetProperty("topics").GetProperty(topic).GetProperty("primaries").EnumerateArray().Select(static primary => primary.GetInt32())];

    /// <summary>Returns the payloads in a topic, partition by partition.</summary>
    public async Task<string[]> StoredAsync(string topic) => [.. (await QueryAsync($"dump {topic}")).EnumerateArray().Select(static message => message[3].GetString()!)];

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _turn.Dispose();
    }

    private static int TakeThreePorts()
    {
        while (true)
        {
            var first = FreePort.Take();
            if (FreePort.Take() == first + 1 && FreePort.Take() == first + 2)
            {
                return first;
            }
        }
    }

    private async Task<JsonElement> QueryAsync(string command) => JsonElement.Parse(await RunAsync(command));

    private async Task<string> ReadLineAsync()
    {
        using var timeout = new CancellationTokenSource(Expect.WaitTimeout);
        return await _process.StandardOutput.ReadLineAsync(timeout.Token) ?? throw new InvalidOperationException("The imitation has ended.");
    }
}
