using System.Runtime.CompilerServices;
using Chirps.Node;
using Chirps.Simulation;
using Chirps.Tests.Simulation;

namespace Chirps.Tests.Iggy.Hosting;

/// <summary>The promises about the host in docs/contributors/voters-and-store.md, checked on the core that real nodes run. <see cref="HostWorld.Settle"/> has the checks of every history.</summary>
[Trait("Group", "histories")]
public sealed class HostSimulationTests
{
    private const int Events = 14;

    [Fact]
    public void Under_faults_no_message_vanishes_without_a_report_and_one_host_remains() => Each(2000, WithFaults);

    /// <summary>A take-over makes a second copy of the store. Its move is interrupted, and then the host of the first copy returns.</summary>
    [Fact]
    public void An_interrupted_move_after_a_take_over_loses_no_message() => WithFaults(new HostWorld(16342));

    [Fact]
    public void Graceful_events_lose_and_repeat_nothing() => Each(1000, Gracefully);

    [Fact]
    public void The_latest_take_over_wins_also_after_restarts_and_a_move() => Each(300, static world =>
    {
        var machines = Enumerable.Range(0, 2 + world.Random.Next(3)).Select(_ => world.Add(DiskKind.Lasting)).ToArray();
        var host = world.Settle();
        for (var round = 0; round < machines.Length - 1; round++)
        {
            world.RunFor(TimeSpan.FromSeconds(5));
            host.Machine.Kill();
            world.RunFor(TimeSpan.FromSeconds(5));
            host = world.Random.Pick<SimulatedHost>(world.Running);
            Assert.True(host.TakeOver());
            world.RunFor(TimeSpan.FromSeconds(3));
            if (world.Running.FirstOrDefault(other => other != host) is { } target && world.Random.Next(2) == 0)
            {
                host.Move(target.Machine.Name);
                world.RunFor(TimeSpan.FromSeconds(10));
                host = target;
            }
        }

        var latest = host.Machine.Store!.Id;
        Array.ForEach(world.Random.Next(2) == 0 ? world.Running : [], static process => process.Machine.Kill());

        Assert.Equal(latest, world.Settle().Machine.Store!.Id);
        Assert.Equal((false, 0), (world.HasLostAny, world.Repeats));
    });

    [Theory]
    [InlineData(Flaw.ForgetsMove, false, "goes back")]
    [InlineData(Flaw.HandsOverNothing, false, "vanished")]
    [InlineData(Flaw.IgnoresRivals, false, "one host")]
    [InlineData(Flaw.StopsAtOnce, true, "graceful")]
    [InlineData(Flaw.TrustsVisitors, true, "graceful")]
    public void A_broken_rule_is_noticed(Flaw flaw, bool isGraceful, string finding)
    {
        var failures = Enumerable.Range(1, 300).Select(seed => Record.Exception(() => (isGraceful ? Gracefully : (Action<HostWorld>)WithFaults)(new HostWorld((ulong)seed, flaw))));

        Assert.Contains(failures, failure => failure is InvariantException && failure.Message.Contains(finding, StringComparison.Ordinal));
    }

    /// <summary>Starts one to four nodes, with a lasting first seed or without one.</summary>
    private static SimulatedHost Begin(HostWorld world)
    {
        var lasting = world.Random.Next(4);
        foreach (var number in Enumerable.Range(0, Math.Max(lasting, 2 + world.Random.Next(3))))
        {
            world.Add(number < lasting ? DiskKind.Lasting : DiskKind.Temporary);
        }

        return world.Settle();
    }

    /// <summary>Rollouts, failed starts, restarts, visitors and moves, which may overlap. A pod or a lasting node always stays.</summary>
    private static void Gracefully(HostWorld world)
    {
        var store = Begin(world).Machine.Store!.Id;
        var anchor = world.Running[0];
        for (var count = 0; count < Events; count++)
        {
            var process = world.Random.Pick<SimulatedHost>(world.Running);
            switch (world.Random.Next(5))
            {
                case 0:
                    StartOne(world);
                    break;
                case 1 when !process.Machine.IsVisitor && !process.IsStopping && process.HasStarted:
                    // The new successor has time to be known, and moves that have begun end, before the former one may stop.
                    world.RunFor(TimeSpan.FromSeconds(3));
                    anchor = process;
                    break;
                case 2 when !process.Machine.IsVisitor:
                    Array.ForEach(world.Running, host => host.Move(process.Machine.Name));
                    break;
                case > 2 when process != anchor:
                    process.Stop();
                    break;
            }

            world.RunFor(world.Random.NextDuration(TimeSpan.FromSeconds(5)));
        }

        Array.ForEach(Array.FindAll(world.Running, static process => process.Machine.IsVisitor), static visitor => visitor.Stop());
        if (world.Settle().Machine.Store!.Id != store || world.HasLostAny || world.Repeats > 0)
        {
            throw new InvariantException($"graceful events have lost a store, or repeated {world.Repeats} messages");
        }
    }

    private static void WithFaults(HostWorld world)
    {
        Begin(world);
        for (var count = 0; count < Events; count++)
        {
            var running = world.Running;
            var hosts = Array.FindAll(running, static process => process.Core.Offer is not null);
            if (running.Length == 0 || world.Random.Next(4) == 0)
            {
                StartOne(world);
            }
            else
            {
                Disturb(world, world.Random.Pick<SimulatedHost>(hosts.Length > 0 && world.Random.Next(2) == 0 ? hosts : running));
            }

            world.RunFor(world.Random.NextDuration(TimeSpan.FromSeconds(world.Random.Pick<int>([1, 3, 8]))));
        }

        world.Settle();
    }

    private static void StartOne(HostWorld world)
    {
        var stopped = world.Machines.FindAll(static machine => machine is { Process: null, IsGone: false });
        var machine = world.Random.Next(4) switch
        {
            0 => world.Add(DiskKind.Lasting, isVisitor: true),
            > 1 when stopped.Count > 0 => world.Random.Pick<SimulatedMachine>(stopped),
            _ => world.Add(DiskKind.Temporary),
        };
        machine.Start(applicationStarts: world.Random.Next(4) > 0);
    }

    private static void Disturb(HostWorld world, SimulatedHost process)
    {
        switch (world.Random.Next(13))
        {
            case < 2:
                process.Stop();
                break;
            case < 4:
                process.Machine.Kill();
                break;
            case 4:
                process.Machine.LoseDisk();
                break;
            case < 7:
                world.Record($"{process.Machine.Name} is cut off");
                world.Apart.Add(process.Machine);
                break;
            case < 9:
                world.Record("the network heals");
                world.Apart.Clear();
                break;
            case < 11:
                process.Move(world.Random.Pick<SimulatedHost>(world.Running).Machine.Name);
                break;
            default:
                process.TakeOver();
                break;
        }
    }

    private static void Each(int count, Action<HostWorld> scenario, [CallerMemberName] string test = "") => Simulate.EachSeed(Simulate.Times(count), seed =>
    {
        var world = new HostWorld(seed);
        try
        {
            scenario(world);
        }
        catch (Exception failure)
        {
            throw new InvalidOperationException($"{failure.Message}\n{world.Trace}", failure);
        }
    }, test);
}
