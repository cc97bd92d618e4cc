using Chirps.Faults.Checkers;

namespace Chirps.Faults.CheckerTests;

public sealed class EmitCheckerTests
{
    private readonly Story _story = new();

    [Theory]
    [InlineData(149, true, "n1", "n2", 160, true)]
    [InlineData(151, true, "n1", "n2", 160, false)] // announced later
    [InlineData(149, false, "n1", "n2", 160, false)] // not confirmed
    [InlineData(149, true, "n3", "n2", 160, false)] // the subscriber considered the sender dead
    [InlineData(149, true, "n1", "n3", 160, false)] // the receipt names the subscriber
    [InlineData(149, true, "n1", "n2", 150.5, false)] // ended before the receipt
    public void A_message_that_an_announced_subscriber_missed_is_rejected(double announcedAt, bool isAnnounced, string confirmedBy, string receiver, double endedAt, bool isLost)
    {
        _story.Fault(Histories.FaultKind.Network, null, 140, 170)
            .Add(Story.B, announcedAt, new Subscribed("t", 148, isAnnounced, [confirmedBy]))
            .Add(Story.A, 151, new Emitted(1, "t", 150, [receiver]))
            .Add(Story.B, endedAt, new Unsubscribed("t"));

        Assert.Equal(isLost ? ["lost"] : [], _story.Rules(new EmitChecker()));
    }

    [Theory]
    [InlineData("n1", 165, false)]
    [InlineData("n1", 149, true)] // about an earlier time
    [InlineData("n3", 165, true)]
    public void A_subscriber_that_was_skipped_must_be_told(string sender, double toldAt, bool isRejected)
    {
        _story.Fault(Histories.FaultKind.Network, null, 140, 170)
            .Add(Story.B, 130, new Subscribed("t", 129, IsAnnounced: true, ["n1"]))
            .Add(Story.A, 151, new Emitted(1, "t", 150, []) { Addressed = ["n1"] })
            .Add(Story.B, toldAt, new MissReported(sender));

        Assert.Equal(isRejected ? ["unreported"] : [], _story.Rules(new EmitChecker()));
    }

    [Theory]
    [InlineData("n2", 170, false)]
    [InlineData("n2", 145, true)]
    [InlineData("n1", 170, true)]
    public void A_process_may_miss_messages_while_another_one_has_its_name(string cloned, double until, bool isLost)
    {
        _story.Fault(Histories.FaultKind.Clone, cloned, 140, until)
            .Add(Story.B, 130, new Subscribed("t", 129, IsAnnounced: true, ["n1"]))
            .Add(Story.A, 151, new Emitted(1, "t", 150, ["n2"]));

        Assert.Equal(isLost ? ["lost"] : [], _story.Rules(new EmitChecker()));
    }

    [Fact]
    public void A_message_that_one_node_handled_twice_is_rejected()
        => Assert.Equal(["repeated"], _story.Send(150, Flow.Emit, 1).Handle(150, Flow.Emit, 1).Handle(151, Flow.Emit, 1).Rules(new EmitChecker()));

    [Fact]
    public void An_announcement_that_fails_without_a_fault_is_rejected()
        => Assert.Equal(["failed"], _story.Add(Story.B, 155, new Subscribed("t", 150, IsAnnounced: false, ["n1"])).Rules(new EmitChecker()));
}
