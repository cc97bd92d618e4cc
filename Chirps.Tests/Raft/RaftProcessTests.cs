using System.Diagnostics;
using Chirps.Tests.Node;
using DemoTools;
using RaftKv.Checking;
using RaftKv.Demo;
using RaftKv.Http;
using Xunit.Abstractions;

namespace Chirps.Tests.Raft;

public sealed class RaftProcessTests(ITestOutputHelper output) : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-raft-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    [Trait("Group", "faults")]
    public async Task Killed_processes_lose_no_acknowledged_write_and_their_history_is_linearizable()
    {
        var processes = RaftDemo.Make(_directory, count: 3, groups: 2);
        using var display = new DemoDisplay();
        try
        {
            var plan = new RaftDemoPlan { Clients = 4, Keys = 6, ChangesPerPart = 200, Timeout = TimeSpan.FromMinutes(5) };
            var result = await new RaftDemoRun(processes, plan, display).PlayAsync(CancellationToken.None);

            output.WriteLine($"{result}");
            Assert.Equal((0, HistoryVerdict.Linearizable), (result.Lost, result.Verdict));
            Assert.True(result.Failovers >= 1, $"{result.Failovers} failovers");
        }
        finally
        {
            processes.ForEach(process => process.Dispose());
        }
    }

    [Fact]
    [Trait("Group", "waits")]
    public async Task A_process_stops_cleanly_when_its_standard_input_ends()
    {
        var start = new ProcessStartInfo("dotnet") { RedirectStandardInput = true, RedirectStandardOutput = true };
        string[] arguments =
        [
            typeof(RaftDemo).Assembly.Location,
            "node",
            "--Chirps:Mesh:NodeId=n1",
            "--Chirps:Mesh:ListenAddress=127.0.0.1:0",
            $"--Chirps:Mesh:DataDirectory={_directory}",
            "--RaftKv:EndWithInput=true",
        ];
        Array.ForEach(arguments, start.ArgumentList.Add);
        using var process = Process.Start(start)!;
        using var timeout = new CancellationTokenSource(MeshFixture.WaitTimeout);
        Assert.True(await IsReadyAsync(process.StandardOutput, timeout.Token));

        process.StandardInput.Close();
        await process.WaitForExitAsync(timeout.Token);

        Assert.Equal(0, process.ExitCode);
    }

    private static async Task<bool> IsReadyAsync(StreamReader output, CancellationToken cancellationToken)
    {
        while (await output.ReadLineAsync(cancellationToken) is { } line)
        {
            if (line.StartsWith(KvHost.ReadyMark, StringComparison.Ordinal))
            {
                return true;
            }
        }

        return false;
    }
}
