using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Chirps.Clustering;
using Chirps.Consensus;
using Chirps.Consensus.Voting;
using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Node;
using DemoTools;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;

namespace Chirps.Tests.Consensus;

/// <summary>Hosts or silos that share one configuration and keep their addresses, for tests that stop, crash and replace them. Names are single letters, so <c>"abc"</c> means three nodes.</summary>
internal sealed class VoterMesh : IAsyncDisposable, ILoggerProvider
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-voters-").FullName;
    private readonly ConcurrentDictionary<char, IHost> _hosts = [];
    private readonly ConcurrentDictionary<char, string> _addresses = [];
    private readonly WarningWatch _watch = new();

    public string Seeds { get; set; } = "abc";

    public string NamedVoters { get; set; } = "";

    public string WithoutService { get; set; } = "";

    public string TemporaryDisks { get; set; } = "";

    /// <summary>Long by default, so that only a handover moves a seat.</summary>
    public TimeSpan ReplaceAfter { get; set; } = TimeSpan.FromHours(1);

    /// <summary>Whether the hosts that start from now on are silos with <c>UseChirpsClustering</c>.</summary>
    public bool AreSilos { get; set; }

    /// <summary>Changes the services of the hosts that start from now on.</summary>
    public Action<IServiceCollection>? ConfigureServices { get; set; }

    /// <summary>The warnings and errors of all hosts, and the information from the voters, each with its category and number.</summary>
    public ConcurrentQueue<string> Log { get; } = [];

    public T Get<T>(char name)
        where T : notnull => _hosts[name].Services.GetRequiredService<T>();

    public KnownGroup Voter(char name) => Get<KnownGroup>(name);

    public Task<string?> FoundAsync(char name) => Get<VoterNode>(name).FoundAsync(CancellationToken.None);

    public Task<string?> RecoverAsync(char name) => Get<VoterNode>(name).RecoverAsync(CancellationToken.None);

    public HealthCheck Health(char name) => Get<MeshNode>(name).Health().Checks.Single(static check => check.Name == "voter");

    public Task StartAsync(string names) => Task.WhenAll(names.Select(name => Task.Run(() => (_hosts[name] = Build(name)).StartAsync()))).WaitAsync(MeshFixture.WaitTimeout);

    /// <summary>Stops hosts gracefully, all at the same moment.</summary>
    public Task StopAsync(string names)
    {
        foreach (var name in names)
        {
            Get<IHostApplicationLifetime>(name).StopApplication();
        }

        return EndAsync(names, static host => host.StopAsync());
    }

    /// <summary>Ends hosts without a word to the others.</summary>
    public Task CrashAsync(string names) => EndAsync(names, static host => host.Services.GetRequiredService<MeshNode>().DisposeAsync().AsTask());

    /// <summary>Disposes of hosts without a stop, as <c>Run</c> does after a failed start.</summary>
    public Task DisposeHostsAsync(string names) => EndAsync(names, static _ => Task.CompletedTask);

    public string DiskOf(char name) => Path.Combine(_directory, "consensus", $"{name}");

    public void LoseDisks(string names)
    {
        foreach (var name in names)
        {
            Directory.Delete(DiskOf(name), recursive: true);
        }
    }

    /// <summary>Waits until each of these nodes has committed that exactly they vote, and knows the leader.</summary>
    public Task VoteAsync(string names)
    {
        Voter(names[0]).MarkWanted();
        return MeshFixture.Eventually($"{names} vote", () => names.All(name
            => Voter(name) is { IsVoter: true, Status.Leader.Length: > 0 } voter && voter.Status?.Commit == voter.Status?.Last && VotersOf(name) == names));
    }

    public string VotersOf(char name) => string.Concat(Voter(name).Voters.Select(static voter => voter.Node));

    /// <summary>Returns how many silos have a status in the membership table, as one of them reads it.</summary>
    public async Task<int> RowsAsync(char name, SiloStatus status) => (await Get<IMembershipTable>(name).ReadAllAsync(CancellationToken.None)).Members.Count(row => row.Item1.Status == status);

    /// <summary>Whether a node has these voters on its disk.</summary>
    public bool Remembers(char name, string voters)
        => GroupRecord.Parse(VoterFiles.Read(DiskOf(name), VoterFiles.VotersFile).Text)?.Voters.Select(static voter => voter.Node.ToString()[0]).SequenceEqual(voters) == true;

    public async Task<long> WriteAsync(char name, string text) => (await Get<IAgreedValues>(name).WriteAsync("key", Encoding.UTF8.GetBytes(text)).WaitAsync(MeshFixture.WaitTimeout)).Version;

    public async Task<string> ReadAsync(char name) => Encoding.UTF8.GetString((await Get<IAgreedValues>(name).ReadAsync("key").WaitAsync(MeshFixture.WaitTimeout)).Value.Span);

    /// <summary>Waits until a node that uses the voters is not ready, or else only degraded, for a reason that contains a text.</summary>
    public Task WaitsAsync(char name, string reason, bool staysReady = false)
    {
        Voter(name).MarkWanted();
        Voter(name).MarkUsed();
        return MeshFixture.Eventually($"{name} says '{reason}'", () => Says(Health(name)));

        bool Says(HealthCheck check) => check.IsGood == staysReady && check.IsDegraded == staysReady && check.Text.Contains(reason, StringComparison.Ordinal);
    }

    public async ValueTask DisposeAsync()
    {
        _watch.BeginTeardown();
        await StopAsync(string.Concat(_hosts.Keys));
        Directory.Delete(_directory, recursive: true);
    }

    ILogger ILoggerProvider.CreateLogger(string categoryName) => new Recorder(categoryName, Log);

    void IDisposable.Dispose()
    {
    }

    private Task EndAsync(string names, Func<IHost, Task> end) => Task.WhenAll(names.Select(name => Task.Run(async () =>
    {
        _hosts.Remove(name, out var host);
        await end(host!);
        await ((IAsyncDisposable)host!).DisposeAsync();
    }))).WaitAsync(MeshFixture.WaitTimeout);

    private string AddressOf(char name) => _addresses.GetOrAdd(name, static _ => MeshFixture.ReservedAddress());

    private IHost Build(char name)
    {
        var options = new MeshOptions();
        (options.Mesh.NodeId, options.Mesh.ListenAddress, options.Mesh.DataDirectory) = ($"{name}", AddressOf(name), _directory);
        options.Mesh.Seeds.Nodes = [.. Seeds.Select(AddressOf)];
        options.Mesh.Disk = TemporaryDisks.Contains(name) ? DiskKind.Temporary : DiskKind.Lasting;
        options.Backends.Iggy.Host = false;
        MeshFixture.UseLongTimeouts(options);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(this);
        _watch.Watch(builder.Services);
        if (AreSilos)
        {
            builder.UseOrleans(silo =>
            {
                silo.Configure<ClusterOptions>(static cluster => (cluster.ClusterId, cluster.ServiceId) = ("test", "test"));
                silo.Configure<EndpointOptions>(static endpoints => (endpoints.AdvertisedIPAddress, endpoints.SiloPort, endpoints.GatewayPort) = (IPAddress.Loopback, FreePort.Take(), 0));
                silo.AddChirps(options).UseChirpsClustering(Configure);
            });
            builder.Services.AddSingleton<IFatalErrorHandler, FatalErrorRecorder>();
        }
        else if (WithoutService.Contains(name))
        {
            builder.Services.AddChirps(options);
        }
        else
        {
            builder.Services.AddChirps(options).AddChirpsConsensus(Configure);
        }

        ConfigureServices?.Invoke(builder.Services);
        return builder.Build();
    }

    // A node waits for one lease time before it founds a group.
    private void Configure(ConsensusOptions options)
        => (options.Voters, options.LeaseTime, options.ReplaceAfter) = ([.. NamedVoters.Select(static name => $"{name}")], TimeSpan.FromMilliseconds(500), ReplaceAfter);

    private sealed class Recorder(string category, ConcurrentQueue<string> log) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= (category == "Chirps.Consensus" ? LogLevel.Information : LogLevel.Warning);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (IsEnabled(logLevel))
            {
                log.Enqueue($"{category}[{eventId.Id}] {formatter(state, exception)} {exception}");
            }
        }
    }
}
