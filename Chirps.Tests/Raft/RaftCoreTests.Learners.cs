using Chirps.Consensus.Raft;

namespace Chirps.Tests.Raft;

/// <content>Replicas that copy the log before they get a vote.</content>
public sealed partial class RaftCoreTests
{
    private static readonly VoterId _d = VoterId.Parse("d");

    [Fact]
    public void A_learner_gets_entries_and_counts_for_no_commit_and_no_read()
    {
        var core = LeadWithLearner();
        core.TryPropose(new byte[] { 1 }, out var index);
        core.TryRead(9);
        core.Flush(_now);
        var receivers = Drain(core).Where(static outbound => outbound.Message.Kind == MessageKind.Append).Select(static outbound => outbound.To);

        Reply(core, _d, index);
        core.Receive(_now, _d, new RaftMessage(MessageKind.HeartbeatReply, core.Term) { Round = 1 });

        Assert.Contains(_d, receivers);
        Assert.Equal(index - 1, core.Commit);
        Assert.False(core.TryTakeRead(out _));
    }

    [Fact]
    public void A_leader_that_only_its_learner_answers_steps_down_and_forgets_it()
    {
        var core = LeadWithLearner();

        for (var timeout = 0; timeout < 4; timeout++)
        {
            Reply(core, _d, index: 1);
            WaitForTimeouts(core, 1);
        }

        Assert.Equal(RaftRole.Follower, core.Role);
        Assert.Empty(core.Learners);
    }

    [Fact]
    public void A_learner_that_copied_slowly_has_caught_up_only_after_a_quick_round()
    {
        var core = LeadWithLearner();
        _now += TimeSpan.FromSeconds(1);
        core.TryPropose(new byte[] { 1 }, out var index);

        Reply(core, _d, index - 1);
        var afterSlowRound = core.HasCaughtUp(_now, _d);
        Reply(core, _d, index);
        var afterQuickRound = core.HasCaughtUp(_now, _d);
        var afterSilence = core.HasCaughtUp(_now + TimeSpan.FromMilliseconds(400), _d);

        Assert.Equal((false, true, false), (afterSlowRound, afterQuickRound, afterSilence));
    }

    [Fact]
    public void A_learner_that_stays_behind_while_others_write_has_caught_up_after_three_rounds()
    {
        var core = LeadWithLearner();

        bool[] afterRounds = [SlowRound(), SlowRound(), SlowRound()];

        Assert.Equal([false, false, true], afterRounds);

        bool SlowRound()
        {
            _now += TimeSpan.FromSeconds(1);
            core.TryPropose(new byte[] { 1 }, out var index);
            Reply(core, _d, index - 1);
            return core.HasCaughtUp(_now, _d);
        }
    }

    [Theory]
    [InlineData(0, 3, false)]
    [InlineData(0, 4, true)]
    [InlineData(29, 30, false)]
    [InlineData(30, 31, true)]
    public void A_learner_is_stalled_if_it_is_silent_or_never_stores_the_log(int repliesAt, int checkedAt, bool isStalled)
    {
        var core = LeadWithLearner();

        core.Receive(_now + TimeSpan.FromSeconds(repliesAt), _d, new RaftMessage(MessageKind.HeartbeatReply, core.Term));

        Assert.Equal(isStalled, core.IsStalled(_now + TimeSpan.FromSeconds(checkedAt), _d));
    }

    [Fact]
    public void A_learner_keeps_its_progress_as_a_voter()
    {
        var core = LeadWithLearner();
        Reply(core, _d, index: 1);

        core.TryChange(_three.With(_d), out _);
        core.SetLearners(_now, []);

        Assert.Equal(1UL, core.MatchOf(_d));
    }

    private RaftCore LeadWithLearner()
    {
        var core = Make(default);
        Elect(core);
        Reply(core, _b, index: 1);
        core.SetLearners(_now, [_d]);
        return core;
    }

    private void Wait(RaftCore core, int milliseconds)
    {
        _now += TimeSpan.FromMilliseconds(milliseconds);
        core.Advance(_now);
    }
}
