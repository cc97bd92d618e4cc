using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Tests.Iggy.Client;

/// <summary>What follows each answer of a server.</summary>
public sealed class RetryPolicyTests
{
    private static readonly ServerTraits _cluster10 = new(IsCluster: true, KeepsSessions: true);
    private static readonly ServerTraits _cluster09 = new(IsCluster: true, KeepsSessions: false);
    private static readonly ServerTraits _standalone = new(IsCluster: false, KeepsSessions: false);

    [Theory]
    [InlineData(57, "AskNextServer", "Fail", "Fail")]
    [InlineData(58, "AskNextServer", "AskNextServer", "Fail")]
    [InlineData(89, "AskSameServer", "AskSameServer", "Fail")]
    [InlineData(87, "StartAgain", "StartAgain", "StartAgain")]
    [InlineData(85, "Fail", "Fail", "Fail")]
    [InlineData(30, "AskNextServer", "Fail", "Fail")]
    [InlineData(2010, "AskLeader", "AskLeader", "Fail")]
    [InlineData(3024, "Fail", "Fail", "Fail")]
    [InlineData(4022, "Fail", "Fail", "Fail")]
    [InlineData(10006, "Fail", "Fail", "Fail")]
    public void A_refused_send_is_repeated_only_where_that_can_help_and_stores_it_once(uint status, string inCluster10, string inCluster09, string standalone)
    {
        var refusal = IggyException.Refused(IggyCommand.SendMessages, (IggyStatus)status);

        var steps = new[] { _cluster10, _cluster09, _standalone }.Select(servers => RetryPolicy.Decide(refusal, RequestEffect.PartitionWrite, servers, isLeader: false).ToString());

        Assert.Equal([inCluster10, inCluster09, standalone], steps);
    }

    [Fact]
    public void An_unanswered_poll_is_repeated_unless_it_commits()
    {
        var lost = IggyException.Lost(IggyCommand.PollMessages, written: true, cause: null);

        Assert.Equal(RetryStep.AskNextServer, RetryPolicy.Decide(lost, RequestEffect.Read, _cluster09, isLeader: true));
        Assert.Equal(RetryStep.Fail, RetryPolicy.Decide(lost, RequestEffect.CommittingPoll, _cluster10, isLeader: true));
    }

    [Fact]
    public void A_change_that_meets_a_deletion_is_sent_again_as_a_new_request()
    {
        var busy = IggyException.Refused(IggyCommand.CreateTopic, IggyStatus.DeletionInProgress);

        Assert.Equal(RetryStep.StartAgain, RetryPolicy.Decide(busy, RequestEffect.MetadataChange, _cluster10, isLeader: true));
    }

    [Fact]
    public void Pauses_double_up_to_their_limit()
        => Assert.Equal([0, 20, 40, 80, 160, 320, 400], Enumerable.Range(0, RetryPolicy.RepeatsCounted + 1).Select(static repeats => (int)RetryPolicy.Pause(repeats).TotalMilliseconds));

    [Theory]
    [InlineData(7, 50, 2, true)]
    [InlineData(7, 40, 3, false)]
    [InlineData(5, 49, 9, true)]
    [InlineData(60, 60, 0, false)]
    public void A_route_from_a_server_that_is_behind_is_recognized(ulong incarnation, ulong metadata, uint view, bool isOlder)
    {
        var known = new PartitionRoute(new PartitionContext(7, MetadataNumber: 50), 1, View: 3);

        Assert.Equal(isOlder, new PartitionRoute(new PartitionContext(incarnation, MetadataNumber: metadata), 1, view).IsOlderThan(known));
    }
}
