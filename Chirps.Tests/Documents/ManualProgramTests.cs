using System.Text.RegularExpressions;
using Chirps.Benchmarks.Network;
using Chirps.Tests.Hosting;
using DemoTools;

namespace Chirps.Tests.Documents;

/// <summary>Runs the programs of the README and the guide as they are printed, built from the packages.</summary>
[Collection(PackedTests.Name)]
[NeedsLinux]
public sealed class ManualProgramTests(ManualPrograms programs) : IClassFixture<ManualPrograms>
{
    [Fact]
    public async Task The_silo_with_streams_runs_twice_and_stops_cleanly()
    {
        var program = await programs.SampleAsync("HelloSilo");

        using var first = program.Start("here", $"--SiloPort={FreePort.Take()}");
        var address = await first.WordAfterAsync(" listens on ");
        using var second = program.Start("there", $"--SiloPort={FreePort.Take()}", $"--Chirps:Mesh:Seeds:Nodes:0={address}");

        Assert.Equal("hello", await first.WordAfterAsync(" says "));
        await second.WordAfterAsync(": Delivered");
        Assert.Equal((0, ""), await second.StopAsync());
        await first.WordAfterAsync(" is Left");
        Assert.Equal((0, ""), await first.StopAsync());
    }

    [Fact]
    public async Task The_program_of_the_readme_runs_twice_without_configuration_and_stops_cleanly()
    {
        var program = await programs.SampleAsync("Hello");

        using var first = program.Start("here");
        var address = await first.WordAfterAsync(" listens on ");
        await first.WordAfterAsync("Application started"); // the node listens before it subscribes
        using var second = program.Start("there", $"--Chirps:Mesh:Seeds:Nodes:0={address}");

        Assert.Equal("hello", await first.WordAfterAsync(" says "));
        Assert.Equal((0, ""), await second.StopAsync());
        await first.WordAfterAsync(" -> left ");
        Assert.Equal((0, ""), await first.StopAsync());
    }

    [Fact]
    [NeedsGuideMachines]
    public Task In_step_1_a_grain_moves_when_its_silo_is_killed() => FollowAsync(1, static async step =>
    {
        await step.StartAsync("a");
        await step.StartAsync("b");
        await step.PrintsAsync("node_status_change b none -> alive", "a");
        await step.RepeatAsync("chirps members", [@"a\*\W+Alive\W+127.0.0.1:42000", @"b\W+Alive\W+127.0.0.1:42001"]);
        await step.RunAsync("curl localhost:5002/carts");
        await step.RunAsync("curl localhost:5001/carts");

        step.Kill("b");

        await step.PrintsAsync("node_status_change b suspect -> dead", "a");
        await step.RepeatAsync("curl localhost:5001/carts");
    });

    [Fact]
    [NeedsGuideMachines]
    public Task In_step_2_a_price_reaches_the_nodes_that_run() => FollowAsync(2, static async step =>
    {
        await step.StartAsync("a");
        await step.StartAsync("b");
        await step.RepeatAsync("curl -X PUT");
        await step.RepeatAsync("curl 'localhost:5001/prices/tea");
        await step.PrintsAsync("a says that tea costs 3", "a");
        await step.PrintsAsync("a says that tea costs 3", "b");

        await step.StopAsync("b");
        await step.RepeatAsync("curl 'localhost:5001/prices/tea");
        await step.RepeatAsync("curl -X PUT");

        await step.StartAsync("b");
        await step.RepeatAsync("curl 'localhost:5001/prices/mate");
    });

    [Fact]
    [NeedsGuideMachines]
    public Task In_step_3_an_order_waits_for_the_store() => FollowAsync(3, static async step =>
    {
        await step.StartAsync("a");
        await step.StartAsync("b");
        await step.ReachesStoreAsync(5001);
        await step.ReachesStoreAsync(5002);
        await step.RunAsync("curl -X POST localhost:5001/stamps");
        await step.PrintsAsync("Stamped 2 cups for ann", "a", "b");
        await step.RunAsync("curl -X POST localhost:5001");
        await step.RunAsync("curl -X POST localhost:5002");
        await step.PrintsAsync("Billed ann for tea", "a", "b");
        await step.PrintsAsync("Billed joe for mate", "a", "b");

        await step.StopAsync("a");
        await step.PrintsAsync("node_status_change a (alive|suspect) -> left", "b");
        await step.RunAsync("curl -X POST localhost:5002");

        await step.StartAsync("a");
        await step.RepeatAsync("curl localhost:5002/invoices", ["Customer = ann, Item = tea", "Customer = joe, Item = mate", "Customer = eve, Item = chai", @"\A(Invoice .*\n?){3}\z"]);
    });

    [Fact]
    [NeedsGuideMachines]
    public Task In_step_4_the_job_moves_when_its_leader_is_killed() => FollowAsync(4, static async step =>
    {
        await step.StartAsync("a");
        await step.PrintsAsync(@"a runs the price feed, with fence \d+", "a");
        await step.StartAsync("b");
        await step.StartAsync("c");
        await step.PrintsAsync("says that tea costs", "c");
        await step.RepeatAsync("chirps leases", [@"price-feed\W+[abc]\W+\d+", "Voters: a, b, c;"]);

        step.Kill("a");

        await step.PrintsAsync(@"[bc] runs the price feed, with fence \d+", "b", "c");
        await step.PrintsAsync("[bc] says that tea costs", "b", "c");
    });

    [Fact]
    public async Task In_step_5_the_test_passes()
    {
        const string Passed = "Failed: +0, Passed: +1,";

        var output = await programs.TestAsync();

        Assert.Matches(Passed, GuideStep.All[4].Page.Text);
        Assert.True(Regex.IsMatch(output, Passed), output);
    }

    [Fact]
    [NeedsGuideMachines]
    public Task In_step_6_three_machines_join_by_invitation() => FollowAsync(6, static async step =>
    {
        await step.RunAsync("chirps certs init", ["run/certs/ca.key"]);
        await step.RunAsync("chirps certs invite", ["Keep it secret"]);
        File.Copy(Path.Combine(step.Folder(Host.One), "invitation"), Path.Combine(step.Folder(Host.Two), "invitation"));
        File.Copy(Path.Combine(step.Folder(Host.One), "invitation"), Path.Combine(step.Folder(Host.Three), "invitation"));

        await Task.WhenAll(step.StartAsync("a", Host.One), step.StartAsync("b", Host.Two), step.StartAsync("c", Host.Three));

        await step.RepeatAsync("chirps members", [@"a\*\W+Alive\W+10.77.1.2:42000", @"b\W+Alive\W+10.77.2.2:42000", @"c\W+Alive\W+10.77.3.2:42000"]);
        await step.ReachesStoreAsync(5000, Host.Three);
        await step.RunAsync("curl -X POST", machine: Host.Three);
        await step.RepeatAsync("curl localhost:5000/invoices", ["Customer = ann, Item = tea"], Host.Three);
    });

    private async Task FollowAsync(int number, Func<GuideSession, Task> follow)
    {
        var step = GuideStep.All[number - 1];
        using var session = new GuideSession(step, await programs.ApplicationAsync(step));

        await follow(session);

        Assert.Empty(session.Remaining);
    }
}
