using System.Diagnostics;
using System.Net;
using Chirps.Node;
using Chirps.Node.Credentials;
using DemoTools;

namespace Failover;

/// <summary>A cluster of four silos: one in this process, which also calls the grains, and three in separate processes.</summary>
internal sealed class DemoCluster : IAsyncDisposable
{
    private const int Silos = 4;
    private const int Grains = 300;
    private static readonly TimeSpan _startTimeout = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan _lossTimeout = TimeSpan.FromSeconds(120);
    private static readonly TimeSpan _stopTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly CancellationTokenSource _ending = new();
    private readonly string _directory;
    private readonly AuthorityStore _authority;
    private readonly string[] _settings;
    private readonly int[] _ports = [.. Enumerable.Range(0, Silos).Select(static _ => FreePort.Take())];
    private readonly DemoProcess[] _others;
    private IHost? _first;
    private CallLoad? _load;
    private Task _calling = Task.CompletedTask;

    public DemoCluster(string directory, string[] settings)
    {
        (_directory, _settings) = (directory, settings);
        Directory.CreateDirectory(directory);
        _authority = AuthorityStore.At(Path.Combine(directory, "certs"));
        _others = [.. Enumerable.Range(2, Silos - 1)
            .Select(number => new DemoProcess($"silo-{number}", Path.Combine(directory, $"silo-{number}.log"), typeof(DemoCluster).Assembly.Location, DemoSilo.ReadyMark))];
    }

    /// <summary>The services of the first silo.</summary>
    public IServiceProvider Services => _first!.Services;

    private IClusterMembershipService Membership => Services.GetRequiredService<IClusterMembershipService>();

    /// <summary>Starts the silos and the calls, and waits until every grain has answered.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        _first = DemoSilo.Build(Arguments(0, null));
        await _first.StartAsync(cancellationToken);
        var seed = Services.GetService<IMeshNode>()?.Membership.Self.Address.ToString();
        await Task.WhenAll(_others.Select((other, index) => other.StartAsync(["silo", .. Arguments(index + 1, seed)], cancellationToken)));
        await Until("all silos are active", _startTimeout, () => Membership.CurrentSnapshot.Members.Count(static one => one.Value.Status == SiloStatus.Active) == Silos, cancellationToken);
        _load = new CallLoad(Services.GetRequiredService<IGrainFactory>(), Grains);
        _calling = _load.RunAsync(_ending.Token);
        await Until("every grain answers", _startTimeout, () => _load.HasAnsweredSince(0), cancellationToken);
    }

    /// <summary>Kills a process with SIGKILL.</summary>
    public Task<Loss> KillAsync(CancellationToken cancellationToken) => LoseAsync(2, static silo => silo.KillAsync(CancellationToken.None), cancellationToken);

    /// <summary>Freezes a process with SIGSTOP: its connections stay open, but it does not answer.</summary>
    public Task<Loss> FreezeAsync(CancellationToken cancellationToken) => LoseAsync(3, static silo => silo.FreezeAsync(), cancellationToken);

    public async ValueTask DisposeAsync()
    {
        // Kill the processes first, because little time is left after Ctrl-C.
        Array.ForEach(_others, static other => other.Dispose());
        await _ending.CancelAsync();
        await _calling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (_first is not null)
        {
            using var limit = new CancellationTokenSource(_stopTimeout);
            await _first.StopAsync(limit.Token).WaitAsync(2 * _stopTimeout, CancellationToken.None).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _first.Dispose();
        }

        _ending.Dispose();
    }

    private async Task<Loss> LoseAsync(int number, Func<DemoProcess, Task> lose, CancellationToken cancellationToken)
    {
        var endpoint = new IPEndPoint(IPAddress.Loopback, _ports[number]);
        var silo = Membership.CurrentSnapshot.Members.Keys.Single(one => one.Endpoint.Equals(endpoint));
        var (failed, late) = (_load!.Failed, _load.Late);
        var began = Stopwatch.GetTimestamp();
        await lose(_others[number - 1]);
        var lost = Stopwatch.GetTimestamp();
        var known = Until("Orleans declares the silo dead", _lossTimeout, () => Membership.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Dead, cancellationToken);
        var back = Until("every grain answers again", _lossTimeout, () => _load.HasAnsweredSince(lost), cancellationToken);
        await Task.WhenAll(known, back);
        return new Loss(Stopwatch.GetElapsedTime(began, await known), Stopwatch.GetElapsedTime(began, await back), _load.Failed - failed, _load.Late - late);
    }

    /// <returns>The time when the condition became true.</returns>
    private static async Task<long> Until(string what, TimeSpan timeout, Func<bool> condition, CancellationToken cancellationToken)
    {
        var began = Stopwatch.GetTimestamp();
        while (!condition())
        {
            if (Stopwatch.GetElapsedTime(began) > timeout)
            {
                throw new DemoException($"timeout after {timeout.TotalSeconds:F0} s; expected that {what}");
            }

            await Task.Delay(_pollInterval, cancellationToken);
        }

        return Stopwatch.GetTimestamp();
    }

    private string[] Arguments(int index, string? seed)
    {
        var name = $"silo-{index + 1}";
        var tls = _authority.IssueFiles("failover", name);
        string[] own =
        [
            $"--Demo:SiloPort={_ports[index]}",
            $"--Demo:GatewayPort={FreePort.Take()}",
            $"--Demo:PrimaryPort={_ports[0]}",
            $"--Chirps:Mesh:NodeId={name}",
            "--Chirps:Mesh:Cluster=failover",
            "--Chirps:Mesh:ListenAddress=127.0.0.1:0",
            $"--Chirps:Mesh:DataDirectory={_directory}",
            $"--Chirps:Tls:CertPath={tls.CertPath}",
            $"--Chirps:Tls:KeyPath={tls.KeyPath}",
            $"--Chirps:Tls:CaPath={tls.CaPath}",
        ];
        return [.. own, .. _settings, .. seed is null ? Array.Empty<string>() : [$"--Chirps:Mesh:Seeds:Nodes:0={seed}"]];
    }
}
