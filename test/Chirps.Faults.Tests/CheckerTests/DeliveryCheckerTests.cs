using Chirps.Faults.Checkers;
using Chirps.Faults.Histories;

namespace Chirps.Faults.CheckerTests;

public sealed class DeliveryCheckerTests
{
    private readonly Story _story = new();

    [Theory]
    [InlineData(Flow.Control)]
    [InlineData(Flow.Request)]
    [InlineData(Flow.Channel)]
    [InlineData(Flow.Inbox)]
    [InlineData(Flow.Broadcast)]
    [InlineData(Flow.GrainMessage)]
    [InlineData(Flow.GrainChannel)]
    [InlineData(Flow.GrainEvent)]
    public void A_confirmed_message_that_no_handler_got_is_rejected_even_during_a_graceful_stop(Flow flow)
        => Assert.Equal(["lost"], _story.Fault(FaultKind.Stop, "n2", 149, 151).Send(150, flow, 1).Rules(CheckerOf(flow)));

    [Theory]
    [InlineData(Flow.Control)]
    [InlineData(Flow.Inbox)]
    [InlineData(Flow.Broadcast)]
    public void A_message_that_only_another_node_got_is_rejected(Flow flow) => Assert.Equal(["lost"], _story.Send(150, flow, 1).Handle(150, flow, 1, Story.A).Rules(CheckerOf(flow)));

    [Theory]
    [InlineData(Flow.Control)]
    [InlineData(Flow.Request)]
    [InlineData(Flow.Channel)]
    [InlineData(Flow.GrainChannel)]
    [InlineData(Flow.GrainEvent)]
    public void A_refused_message_that_was_handled_is_rejected(Flow flow)
        => Assert.Equal(["untruthful"], _story.Fault(FaultKind.Kill, "n2", 149, 151).Send(150, flow, 1, Outcome.Refused).Handle(150, flow, 1).Rules(CheckerOf(flow)));

    [Theory]
    [InlineData(Flow.Control, FaultKind.Kill)]
    [InlineData(Flow.Request, FaultKind.Kill)]
    [InlineData(Flow.Channel, FaultKind.Stop)]
    [InlineData(Flow.Inbox, FaultKind.Stop)]
    public void A_repetition_is_rejected(Flow flow, FaultKind fault)
        => Assert.Equal(["repeated"], _story.Fault(fault, "n2", 150, 151).Send(150, flow, 1).Handle(150, flow, 1).Handle(152, flow, 1).Rules(CheckerOf(flow)));

    [Fact]
    public void A_durable_message_may_be_repeated_after_a_kill()
        => Assert.Empty(_story.Fault(FaultKind.Kill, "n2", 150, 151).Send(150, Flow.Channel, 1).Handle(150, Flow.Channel, 1).Handle(152, Flow.Channel, 1).Rules(new DurableChecker()));

    [Theory]
    [InlineData(Flow.Control)]
    [InlineData(Flow.Channel)]
    [InlineData(Flow.Inbox)]
    [InlineData(Flow.GrainChannel)]
    [InlineData(Flow.GrainEvent)]
    public void A_message_that_overtakes_an_earlier_one_is_rejected(Flow flow)
        => Assert.Equal(["out-of-order"], _story.Send(150, flow, 1).Send(150, flow, 2).Handle(151, flow, 2).Handle(152, flow, 1).Rules(CheckerOf(flow)));

    [Theory]
    [InlineData(Flow.Control)]
    [InlineData(Flow.Channel)]
    [InlineData(Flow.Http)]
    [InlineData(Flow.GrainCall)]
    public void An_operation_that_fails_long_after_the_last_fault_is_rejected(Flow flow)
        => Assert.Equal(["failed"], _story.Fault(FaultKind.Kill, "n2", 100, 101).Send(190, flow, 1, Outcome.Unknown).Rules(CheckerOf(flow)));

    [Theory]
    [InlineData("n1", Outcome.Confirmed, 151, 0)] // the host of the server
    [InlineData("n1", Outcome.Confirmed, 149, 1)]
    [InlineData("n2", Outcome.Confirmed, 151, 1)]
    [InlineData("n2", Outcome.Queued, 151, 1)] // not the sender
    public void Only_a_disk_that_had_a_durable_message_may_lose_it(string node, Outcome outcome, double lostAt, int findings)
        => Assert.Equal(findings, _story.Fault(FaultKind.DiskLost, node, lostAt, 152).Fault(FaultKind.Kill, node, 149, 152).Send(150, Flow.Channel, 1, outcome).Rules(new DurableChecker()).Length);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_removed_node_may_keep_queued_messages_unless_its_disk_is_temporary(bool isTemporary)
    {
        _story.History.RemovedNodesEmptyOutboxes = isTemporary;
        _story.Fault(FaultKind.Stop, "n3", 149, 152).Add("n3.1", 150, new Sent(Flow.Channel, 1, "a", 150, Outcome.Queued));

        Assert.Equal(isTemporary ? ["lost"] : [], _story.Rules(new DurableChecker()));
    }

    [Fact]
    public void Two_handlers_for_one_key_are_rejected()
    {
        _story.Send(150, Flow.Channel, 1).Send(150, Flow.Channel, 2).Handle(151, Flow.Channel, 1).Handle(151.005, Flow.Channel, 2, Story.A);

        Assert.Equal(["two-handlers"], _story.Rules(new DurableChecker()));
    }

    [Fact]
    public void A_transfer_that_ends_early_without_an_error_is_rejected()
        => Assert.Equal(["untruthful"], _story.Fault(FaultKind.Kill, "n2", 149, 151).Send(150, Flow.ByteStream, 1, Outcome.Wrong).Rules(new StreamChecker()));

    [Fact]
    public void A_transfer_that_hangs_is_rejected()
        => Assert.Equal(["hung"], _story.Fault(FaultKind.Kill, "n2", 149, 151).Add(Story.A, 180, new Sent(Flow.Http, 1, "n2", 150, Outcome.Unknown)).Rules(new StreamChecker()));

    [Fact]
    public void A_grain_that_stays_active_twice_is_rejected()
    {
        _story.Add(Story.A, 298, new GrainCalled("a", "first")).Add(Story.B, 298.5, new GrainCalled("a", "second")).Add(Story.A, 299, new GrainCalled("a", "first"));

        Assert.Equal(["active-twice"], _story.Rules(new OrleansChecker()));
    }

    private static Checker CheckerOf(Flow flow) => flow switch
    {
        Flow.Control or Flow.Request => new MessageChecker(),
        Flow.Channel or Flow.Inbox or Flow.Broadcast => new DurableChecker(),
        Flow.ByteStream or Flow.Http => new StreamChecker(),
        _ => new OrleansChecker(),
    };
}
