using Chirps.Tests.Architecture;
using Chirps.Tests.Node;
using DemoTools;

namespace Chirps.Tests.Postgres;

/// <summary>Runs samples/Transfers as two processes.</summary>
[Trait("Group", "postgres")]
[NeedsPostgres]
public sealed class TransfersSampleTests : IDisposable
{
    private const int Kills = 4;
    private const int TransfersBetweenKills = 100;

    private static readonly string[] _accounts = ["alice", "bob", "carol"];

    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-transfers-").FullName;
    private readonly (int Http, int Mesh)[] _ports = [(FreePort.Take(), FreePort.Take()), (FreePort.Take(), FreePort.Take())];
    private readonly DemoProcess?[] _instances = new DemoProcess?[2];
    private readonly HttpClient _http = new();
    private readonly long[] _balances = [1000, 1000, 1000];
    private int _confirmed;
    private volatile int _confirmedMax;
    private volatile bool _isStopped;

    public void Dispose()
    {
        _isStopped = true;
        Array.ForEach(_instances, static instance => instance?.Dispose());
        _http.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Balances_are_exact_although_instances_and_sessions_are_killed()
    {
        await using var server = await PostgresServer.StartAsync();
        await server.ExecuteAsync(await File.ReadAllTextAsync(Path.Combine(Repository.Root, "samples", "Transfers", "tables.sql")));
        await Task.WhenAll(StartAsync(0, server), StartAsync(1, server));
        var clients = Task.WhenAll(Enumerable.Range(0, 4).Select(seed => Task.Run(() => TransferAsync(new Random(seed)))));

        for (var kill = 0; kill < Kills; kill++)
        {
            // Only a consumer that is at work has messages to repeat.
            var credited = await server.ScalarAsync<long>("""select count(*) from "Entries" where "Amount" < 0""") + TransfersBetweenKills;
            _confirmedMax = (int)credited + TransfersBetweenKills;
            await server.UntilAsync($"select count(*) >= {credited} from chirps.handled");
            await _instances[kill % 2]!.KillAsync(CancellationToken.None);
            await server.ExecuteAsync("select pg_terminate_backend(pid) from pg_stat_activity where client_addr is not null");
            await StartAsync(kill % 2, server);
        }

        _isStopped = true;
        await clients.WaitAsync(MeshFixture.WaitTimeout);
        await server.UntilAsync($"select count(*) = {_confirmed} from chirps.handled");
        Assert.Equal(_accounts.Zip(_balances).ToDictionary(), await _http.GetFromJsonAsync<Dictionary<string, long>>($"http://127.0.0.1:{_ports[0].Http}/accounts"));
    }

    private async Task TransferAsync(Random random)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(40));
        while (!_isStopped)
        {
            // On a busy machine, the clients would outrun the consumers, and each backlog would be larger than the last.
            if (Volatile.Read(ref _confirmed) >= _confirmedMax)
            {
                await pace.WaitForNextTickAsync();
                continue;
            }

            var (from, to, amount) = (random.Next(3), random.Next(3), random.Next(1, 100));
            var transfer = new { Id = Guid.NewGuid(), From = _accounts[from], To = _accounts[to], Amount = amount };
            do
            {
                await pace.WaitForNextTickAsync();
            }
            while (!await TryPutAsync(_ports[random.Next(2)].Http, transfer));

            Interlocked.Add(ref _balances[from], -amount);
            Interlocked.Add(ref _balances[to], amount);
            Interlocked.Increment(ref _confirmed);
        }
    }

    private async Task<bool> TryPutAsync(int port, object transfer)
    {
        try
        {
            using var response = await _http.PutAsJsonAsync($"http://127.0.0.1:{port}/transfers", transfer);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private async Task StartAsync(int index, PostgresServer server)
    {
        var program = Path.Combine(Repository.Root, "artifacts", "bin", "Transfers", new DirectoryInfo(AppContext.BaseDirectory).Name, "Transfers.dll");
        _instances[index]?.Dispose();
        _instances[index] = new DemoProcess($"n{index}", Path.Combine(_directory, $"n{index}.log"), program, "      Application started. Press Ctrl+C to shut down.");
        string[] settings =
        [
            $"--urls=http://127.0.0.1:{_ports[index].Http}",
            $"--ConnectionStrings:bank={server.ConnectionString}",
            $"--Chirps:Mesh:NodeId=n{index}",
            $"--Chirps:Mesh:ListenAddress=127.0.0.1:{_ports[index].Mesh}",
            $"--Chirps:Mesh:Seeds:Nodes={string.Join(',', _ports.Select(static ports => $"127.0.0.1:{ports.Mesh}"))}",
        ];
        await _instances[index]!.StartAsync(settings, CancellationToken.None);
    }
}
