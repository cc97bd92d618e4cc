using System.Runtime.CompilerServices;
using Chirps.Consensus.Voting;
using Chirps.Tests.Simulation;

namespace Chirps.Tests.Consensus;

/// <summary>The promises of "Who votes" in docs/operations/voters.md, checked on the code that real nodes run.</summary>
[Trait("Group", "histories")]
public sealed class GroupSimulationTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Only_one_group_is_ever_founded_while_the_disks_last(bool areNamed) => Each(1000, areNamed, static world =>
    {
        world.RunWithFaults(TimeSpan.FromSeconds(8));
        world.Settle();

        Assert.Single(world.Groups);
    });

    [Fact]
    public void Seats_move_under_faults_without_a_second_group() => Each(100, areNamed: false, static world =>
    {
        world.Settle();

        world.RunWithFaults(TimeSpan.FromSeconds(30));
        world.Settle();

        Assert.Single(world.Groups);
    });

    [Fact]
    public void One_seed_that_loses_its_disk_causes_no_second_group() => Each(100, areNamed: false, static world =>
    {
        world.Settle();

        world.Members[world.Random.Next(3)].LoseDisk();
        world.RunWithFaults(TimeSpan.FromSeconds(15));

        Assert.Single(world.Groups);
    });

    [Fact]
    public void Named_voters_never_serve_in_two_groups_whichever_disks_are_lost() => Each(300, areNamed: true, static world =>
    {
        world.RunWithFaults(TimeSpan.FromSeconds(20), losesDisks: true);
        if (!world.TrySettle())
        {
            world.TryCommands();
        }

        world.Settle();
        Assert.False(world.HasGrantedTwice);
    });

    [Fact]
    public void The_group_survives_the_graceful_stop_of_any_nodes_but_one() => Each(200, areNamed: false, static world =>
    {
        world.Settle();

        var spread = TimeSpan.FromMilliseconds(world.Random.Pick<int>([10, 400, 2000]));
        foreach (var member in world.Shuffle(world.Members).Skip(1 + world.Random.Next(3)))
        {
            member.Stop(work: world.Random.NextDuration(spread));
            world.RunFor(world.Random.NextDuration(spread));
        }

        world.RunFor(TimeSpan.FromSeconds(13));
        Assert.True(world.Serves());
        Assert.Single(world.Groups);
    });

    [Fact]
    public void The_commands_of_an_operator_do_not_replace_a_group_that_has_its_majority() => Each(50, areNamed: false, static world =>
    {
        world.Settle();
        world.Leader!.Crash();

        world.Random.Pick<SimulatedMember>(world.Members).Recover();
        world.TryCommands();

        Assert.Single(world.Groups);
    });

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void A_group_that_has_lost_its_majority_is_replaced_once_and_only_after_its_leases_have_expired(int lost) => Each(100, areNamed: false, world =>
    {
        world.Settle();
        world.Shuffle(world.Voters).Take(lost).ToList().ForEach(static voter => voter.LoseDisk());
        world.StartAll();
        world.RunFor(TimeSpan.FromMilliseconds(100));

        world.TryCommands();
        world.Settle();

        Assert.Equal((2, false), (world.Groups.Count, world.HasGrantedTwice));
    });

    /// <summary>The manual lists this as unsafe. It also shows that the simulation notices two groups.</summary>
    [Fact]
    public void A_recovery_on_a_voter_that_is_only_cut_off_makes_two_groups_and_the_recovered_one_remains() => Each(50, areNamed: false, static world =>
    {
        world.Settle();
        var voter = world.Shuffle(world.Voters)[0];
        world.Isolate(voter);
        world.RunFor(TimeSpan.FromSeconds(3));

        voter.Recover();
        world.RunFor(TimeSpan.FromSeconds(10));
        world.Heal();
        world.Settle();

        Assert.True(world.HasGrantedTwice);
        Assert.All(world.Members, static member => Assert.True(member.Disk.Origin is { IsNone: true } or { IsReplacement: true }));
    });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void One_damaged_voter_of_three_heals_without_an_operator(bool areNamed) => Each(30, areNamed, static world =>
    {
        world.Settle();

        world.Shuffle(world.Voters)[0].Damage();
        world.Settle();

        Assert.Single(world.Groups);
    });

    [Fact]
    public void Damage_under_faults_founds_no_group_and_moves_no_needed_files_aside() => Each(60, areNamed: false, static world =>
    {
        world.Settle();

        world.RunWithFaults(TimeSpan.FromSeconds(20), damagesDisks: true);

        Assert.Single(world.Groups);
    });

    [Theory]
    [InlineData(2)]
    [InlineData(3)]
    public void A_damaged_majority_keeps_its_files_until_an_operator_recovers_the_group(int damaged) => Each(20, areNamed: false, world =>
    {
        world.Settle();
        world.Shuffle(world.Voters).Take(damaged).ToList().ForEach(static voter => voter.Damage());
        world.StartAll();
        world.RunFor(TimeSpan.FromSeconds(8));
        Assert.Equal((1, damaged), (world.Groups.Count, world.Members.Count(static member => member.Disk.IsDamaged)));

        world.TryCommands();
        world.Settle();

        Assert.Equal((2, false), (world.Groups.Count, world.HasGrantedTwice));
    });

    [Fact]
    public void A_voter_whose_disk_has_failed_is_replaced_so_that_the_group_survives_another_crash() => Each(20, areNamed: false, static world =>
    {
        world.Settle();
        var voters = world.Shuffle(world.Voters);

        voters[0].FailDisk();
        world.RunFor(TimeSpan.FromSeconds(8));
        voters[1].Crash();

        Assert.True(world.Serves());
    });

    [Fact]
    public void The_clone_of_the_only_voter_stops_voting_when_it_hears_of_the_original_and_accepts_no_command() => Each(10, areNamed: false, static world =>
    {
        var original = world.KeepLasting(1)[0];
        world.RunFor(TimeSpan.FromSeconds(8));
        var clone = original.Clone();
        world.RunFor(world.Random.NextDuration(TimeSpan.FromSeconds(2)));

        clone.IsSuperseded = true;
        clone.Recover();
        clone.Found();
        world.RunFor(TimeSpan.FromSeconds(3));

        Assert.Null(clone.Raft);
        Assert.True(world.Serves());
        Assert.Single(world.Groups);
    });

    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 3)]
    [InlineData(3, 3)]
    public void The_lasting_members_continue_when_all_temporary_ones_are_killed_during_a_rollout(int lasting, int voters) => Each(30, areNamed: false, world =>
    {
        var temporary = world.Members.Except(world.KeepLasting(lasting)).ToList();
        world.Settle(voters);
        foreach (var member in world.Shuffle(temporary))
        {
            world.StartAll();
            member.Stop(work: TimeSpan.Zero);
            world.RunFor(world.Random.NextDuration(TimeSpan.FromSeconds(1)));
        }

        temporary.ForEach(static member => member.Crash());

        Assert.True(world.Serves());
        Assert.Single(world.Groups);
    });

    [Fact]
    public void Temporary_voters_hand_over_to_a_lasting_member_which_then_keeps_the_group_under_faults() => Each(30, areNamed: false, static world =>
    {
        world.Settle();
        var lasting = world.KeepLasting(1);
        world.RunFor(TimeSpan.FromSeconds(10));

        world.RunWithFaults(TimeSpan.FromSeconds(5));
        world.RunFor(Handover.Timeout); // stops that have begun
        world.Settle(voters: 1);

        Assert.Equal(lasting, world.Voters);
    });

    [Fact]
    public void Temporary_members_keep_the_group_when_a_new_node_with_a_lasting_disk_stops_during_their_rollout() => Each(30, areNamed: false, static world =>
    {
        var visitor = world.KeepLasting(1)[0];
        visitor.IsNew = true;
        world.Settle();
        foreach (var member in world.Shuffle(world.Members.Except([visitor])).Take(3))
        {
            member.Stop(work: TimeSpan.Zero);
            world.RunFor(TimeSpan.FromSeconds(3));
        }

        visitor.Stop(work: TimeSpan.Zero);
        world.RunFor(TimeSpan.FromSeconds(13));

        Assert.True(world.Serves());
        Assert.Single(world.Groups);
    });

    [Fact]
    public void A_seed_repeats_its_history()
    {
        GroupWorld[] worlds = [new(seed: 7, areNamed: false), new(seed: 7, areNamed: false)];

        Array.ForEach(worlds, static world => world.RunWithFaults(TimeSpan.FromSeconds(60), losesDisks: true));

        Assert.Equal(worlds[0].Trace, worlds[1].Trace);
    }

    private static void Each(int count, bool areNamed, Action<GroupWorld> scenario, [CallerMemberName] string test = "") => Simulate.EachSeed(Simulate.Times(count), seed =>
    {
        var world = new GroupWorld(seed, areNamed);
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
