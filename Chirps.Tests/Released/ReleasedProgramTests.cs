using System.Diagnostics;
using System.IO.Compression;
using Chirps.Tests.Node;
using Chirps.Tests.Postgres;
using DemoTools;
using Orleans.Serialization.Configuration;

namespace Chirps.Tests.Released;

/// <summary>
/// Runs the programs in <c>released</c>, which were compiled against a released version, with today's libraries, as if a user had replaced only the libraries.
/// The build of the solution checks that their sources still compile.
/// </summary>
[Trait("Group", "releases")]
public sealed class ReleasedProgramTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-released-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task A_compiled_program_with_a_node_runs()
        => Assert.Contains("True", await RunAsync("Shop.dll"));

    [Fact]
    public async Task A_compiled_program_with_a_silo_runs()
    {
        var printed = await RunAsync("Shop.dll", "silo", "--Chirps:Mesh:NodeId=a", "--urls=http://127.0.0.1:0", $"--SiloPort={FreePort.Take()}", $"--GatewayPort={FreePort.Take()}");

        AssertPrinted(printed, "a has it", "a: hello");
    }

    [Fact]
    public async Task A_compiled_web_application_with_typed_messages_runs()
    {
        var printed = await RunAsync("Jobs.dll", "--Chirps:Mesh:NodeId=a", "--urls=http://127.0.0.1:0");

        AssertPrinted(
            printed,
            "done: tea by a",
            "failed: System.ArgumentOutOfRangeException",
            "Delivered: a jobs milk False",
            "0 others, Written, 3, True",
            "Written, 1 alive",
            "True: 3 False False",
            "health: Healthy",
            "member: Alive");
    }

    [Fact]
    [NeedsOrleansOfProgram]
    public async Task A_compiled_silo_with_leases_groups_and_byte_streams_runs()
    {
        var printed = await RunAsync("Bank.dll", "--Chirps:Mesh:NodeId=a", "--urls=http://127.0.0.1:0", $"--SiloPort={FreePort.Take()}", $"--GatewayPort={FreePort.Take()}");

        AssertPrinted(
            printed,
            "grain: 5 in eu", "lease: nightly a True 0 True False", "leader: True", "revoked: True", "value: True False 100 True", "owner: a 3", "answer: a 3 True",
            "consumed: 5 ann 2 0", "replayed: ann True", "stream: a echo tea", "refused: NotListening", "http: a");
    }

    [Fact]
    public async Task A_compiled_silo_with_handler_classes_headers_and_a_schedule_runs()
    {
        var printed = await RunAsync("Depot.dll", "--Chirps:Mesh:NodeId=a", "--urls=http://127.0.0.1:0", $"--SiloPort={FreePort.Take()}", $"--GatewayPort={FreePort.Take()}");

        AssertPrinted(
            printed,
            "emitted: 1 0 tea for 42", "consumed: tea for 42", "postage: 126", "matched: True True gates.north open", "refused: Rejected",
            "ready: a west depot", "replicas: a", "http: 9 to 5", "scheduled: 0 True");
    }

    [Fact]
    [NeedsOrleansOfProgram]
    public async Task A_compiled_silo_with_leader_classes_and_adapters_runs()
    {
        var printed = await RunAsync("Harbor.dll", "--Chirps:Mesh:NodeId=a", "--urls=http://127.0.0.1:0", $"--SiloPort={FreePort.Take()}", $"--GatewayPort={FreePort.Take()}");

        AssertPrinted(printed, "duties: job 1, leader pilot, shard 0", "locked: False", "cached: 12 True", "added: south fog", "removed: False", "metrics: OK");
    }

    /// <summary>The program wrote this data with the libraries of 0.5.0. <c>Logbook.cs</c> describes it.</summary>
    [Fact]
    [NeedsOrleansOfProgram]
    public async Task Stored_stream_events_tokens_and_schedules_continue_where_they_stopped()
    {
        await ReleasedVersion.Of("0.5").UnpackAsync("data/events-and-schedules.tar.gz", _directory);

        var printed = await RunAsync("Harbor.dll", "resume", "--Chirps:Mesh:NodeId=e1", $"--SiloPort={FreePort.Take()}", $"--GatewayPort={FreePort.Take()}");

        AssertPrinted(
            printed,
            "pending: 13 14 15 16 17 18 19 20; Größe 20 for 42",
            "rewound: 10 11 12 13 14 15 16 17 18 19 20; 10 are newer",
            "crashed: 2026-01-01 03:00:00Z attempt 2",
            "finished: 2026-01-02 03:00:00Z attempt 1");
    }

    [Fact]
    public async Task A_compiled_web_application_that_steers_its_group_runs()
    {
        var printed = await RunAsync("Market.dll", "--Chirps:Mesh:NodeId=a", "--urls=http://127.0.0.1:0");

        AssertPrinted(printed, "price: 3", "paused: True", "a move repeats 2 and skips 0: True", "partitions: 4 to 8", "schedules: 0 False");
    }

    /// <summary>The program wrote this data with the libraries of 0.6.0. <c>Stall.cs</c> describes it.</summary>
    [Fact]
    [NeedsOrleansOfProgram]
    public async Task A_stored_subscription_a_pause_and_a_move_still_apply()
    {
        await ReleasedVersion.Of("0.6").UnpackAsync("data/subscriptions-and-groups.tar.gz", _directory);

        var printed = await RunAsync("Market.dll", "resume", "--Chirps:Mesh:NodeId=m1", $"--SiloPort={FreePort.Take()}", $"--GatewayPort={FreePort.Take()}");

        AssertPrinted(printed, "subscribed: buyer/ann to offers/tea", "offered: 2", "paused: audit", "billed: 7 8 9 10");
    }

    /// <summary>The dump is of schema 1. <c>Ledger.cs</c> describes it.</summary>
    [Fact]
    [NeedsPostgres]
    public async Task Pending_messages_marks_and_a_pause_in_PostgreSQL_still_apply()
    {
        await using var server = await PostgresServer.StartAsync();
        await using var dump = new GZipStream(File.OpenRead(ReleasedVersion.Of("0.6").PathOf("data/postgres.sql.gz")), CompressionMode.Decompress);
        using var sql = new StreamReader(dump);
        await server.ExecuteAsync(await sql.ReadToEndAsync());

        var printed = await RunAsync("Market.dll", "postgres", "--Chirps:Mesh:NodeId=p1", $"--Chirps:Backends:Postgres:ConnectionString={server.ConnectionString}");

        AssertPrinted(
            printed,
            "billed: 13 14 15 16 17 18 19 20",
            "audited while paused: 0",
            "dead letters: 1",
            "audited after the resume: 13 14 15 16 17 18 19 20",
            "skipped by their marks: 1 2 3 4 5 6 8 9 10 11 12 13 14 15 16 17 18 19 20");
    }

    private static void AssertPrinted(string[] printed, params string[] expected)
        => Assert.True(!expected.Except(printed).Any(), $"missing: {string.Join(" | ", expected.Except(printed))}\n{string.Join('\n', printed)}");

    private async Task<string[]> RunAsync(string program, params string[] arguments)
    {
        var output = AppContext.BaseDirectory;
        var start = new ProcessStartInfo(Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet")
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = _directory,
        };
        string[] all =
        [
            "exec", "--depsfile", Path.Combine(output, "Chirps.Tests.deps.json"), "--runtimeconfig", Path.Combine(output, "Chirps.Tests.runtimeconfig.json"), Path.Combine(output, program),
            .. arguments, "--Chirps:Mesh:ListenAddress=127.0.0.1:0", $"--Chirps:Mesh:DataDirectory={_directory}", "--Logging:LogLevel:Default=Warning",
        ];
        foreach (var argument in all)
        {
            start.ArgumentList.Add(argument);
        }

        using var process = Process.Start(start)!;
        var printed = process.StandardOutput.ReadToEndAsync();
        var problems = process.StandardError.ReadToEndAsync();
        try
        {
            await process.WaitForExitAsync().WaitAsync(MeshFixture.WaitTimeout);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }

        Assert.True(process.ExitCode == 0, $"{await printed}\n{await problems}");
        return (await printed).Split('\n');
    }

    /// <summary>Orleans 10.4 has generated the serializers of these programs. They call a method that older versions lack.</summary>
    private sealed class NeedsOrleansOfProgramAttribute : RequirementAttribute
    {
        public override string? Missing => Array.Exists(typeof(TypeManifestOptions).GetMethods(), static method => method.Name == "AddSerializer")
            ? null
            : "The program was compiled with a newer Orleans. Set CHIRPS_TEST_VERSIONS=newest.";
    }
}
