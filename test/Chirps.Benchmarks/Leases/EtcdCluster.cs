using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Chirps.Benchmarks.Loopback;
using DemoTools;

namespace Chirps.Benchmarks.Leases;

/// <summary>Three members of etcd on loopback, installed from Debian's package, with their locks over HTTP.</summary>
internal sealed class EtcdCluster : IDisposable
{
    private static readonly string[] _names = ["e0", "e1", "e2"];

    private readonly HttpClient _http = new();
    private readonly List<Process> _processes = [];
    private readonly string[] _clients;

    private EtcdCluster(string[] clients) => _clients = clients;

    /// <returns><see langword="null"/> when etcd is not installed.</returns>
    public static async Task<EtcdCluster?> StartAsync(string directory)
    {
        if (!File.Exists("/usr/bin/etcd"))
        {
            return null;
        }

        var clients = _names.Select(static _ => $"http://127.0.0.1:{FreePort.Take()}").ToArray();
        var peers = _names.Select(static _ => $"http://127.0.0.1:{FreePort.Take()}").ToArray();
        var cluster = new EtcdCluster(clients);
        for (var index = 0; index < _names.Length; index++)
        {
            var start = new ProcessStartInfo("/usr/bin/etcd",
            [
                "--name", _names[index], "--data-dir", Path.Combine(directory, _names[index]), "--log-level", "error",
                "--listen-client-urls", clients[index], "--advertise-client-urls", clients[index],
                "--listen-peer-urls", peers[index], "--initial-advertise-peer-urls", peers[index],
                "--initial-cluster", string.Join(',', _names.Zip(peers, static (name, peer) => $"{name}={peer}")),
            ])
            {
                RedirectStandardError = true,
                RedirectStandardOutput = true,
            };
            cluster._processes.Add(Process.Start(start)!);
        }

        for (var attempt = 0; ; attempt++)
        {
            try
            {
                _ = await cluster.GrantAsync(0);
                return cluster;
            }
            catch (HttpRequestException) when (attempt < 200)
            {
                await Task.Delay(100);
            }
        }
    }

    /// <summary>Acquires and releases locks, several at a time.</summary>
    public async Task<(double PerSecond, Latency Latency)> LocksAsync(int atATime, TimeSpan time)
    {
        var leases = await Task.WhenAll(Enumerable.Range(0, atATime).Select(_ => GrantAsync(0, seconds: 600)));
        var watch = Stopwatch.StartNew();
        var runs = await Task.WhenAll(Enumerable.Range(0, atATime).Select(worker => Task.Run(async () =>
        {
            var ticks = new List<long>();
            while (watch.Elapsed < time)
            {
                var start = Stopwatch.GetTimestamp();
                var key = await LockAsync(0, $"lock-{worker}", leases[worker]);
                ticks.Add(Stopwatch.GetTimestamp() - start);
                await PostAsync(0, "lock/unlock", new { key });
            }

            return ticks;
        })));
        var all = runs.SelectMany(static run => run).ToArray();
        return (all.Length / watch.Elapsed.TotalSeconds, Latency.Of(all));
    }

    /// <summary>Returns how long the next client waits for a lock whose holder is lost. The lease of the holder lasts two seconds.</summary>
    public async Task<TimeSpan> TakeoverAsync(int round)
    {
        var name = $"takeover-{round}";
        _ = await LockAsync(0, name, await GrantAsync(0, seconds: 2));
        var since = Stopwatch.GetTimestamp(); // the lease is never renewed
        _ = await LockAsync(1, name, await GrantAsync(1, seconds: 60));
        return Stopwatch.GetElapsedTime(since);
    }

    public void Dispose()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _http.Dispose();
    }

    private async Task<string> GrantAsync(int member, int seconds = 60) => (await PostAsync(member, "lease/grant", new { TTL = seconds })).GetProperty("ID").GetString()!;

    private async Task<string> LockAsync(int member, string name, string lease)
        => (await PostAsync(member, "lock/lock", new { name = Convert.ToBase64String(Encoding.UTF8.GetBytes(name)), lease })).GetProperty("key").GetString()!;

    private async Task<JsonElement> PostAsync(int member, string path, object body)
    {
        // The default options keep the upper case of TTL, which etcd requires.
        using var response = await _http.PostAsJsonAsync(new Uri($"{_clients[member]}/v3/{path}"), body, JsonSerializerOptions.Default);
        return response.IsSuccessStatusCode
            ? await response.Content.ReadFromJsonAsync<JsonElement>()
            : throw new HttpRequestException($"{path}: {await response.Content.ReadAsStringAsync()}");
    }
}
