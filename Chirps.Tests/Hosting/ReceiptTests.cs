using System.Text.Json;

namespace Chirps.Tests.Hosting;

public sealed class ReceiptTests
{
    [Fact]
    public void A_message_is_accepted_if_it_has_reached_all_that_its_profile_promises()
        => Assert.Equal(
            [SendOutcome.Delivered, SendOutcome.Sent, SendOutcome.Persisted, SendOutcome.Queued],
            Enum.GetValues<SendOutcome>().Where(static outcome => new SendReceipt(outcome, default).IsAccepted));

    [Theory]
    [InlineData(SendOutcome.Rejected, SendFailure.NodeDead, "Rejected (NodeDead): the message was not delivered. The member has failed or left. Send it to another member.")]
    [InlineData(
        SendOutcome.Unknown,
        SendFailure.NodeDead,
        "Unknown (NodeDead): the message may have been delivered. The member has failed or left. To send it again without a duplicate, use the same SendOptions.MessageId for both.")]
    public void The_exception_names_outcome_reason_and_remedy(SendOutcome outcome, SendFailure reason, string message)
        => Assert.Equal(message, Assert.Throws<MeshSendException>(new SendReceipt(outcome, default, reason).EnsureAccepted).Message);

    [Fact]
    public void Every_known_reason_has_an_explanation()
        => Assert.Equal(
            [SendFailure.None, SendFailure.UnknownReason],
            Enum.GetValues<SendFailure>().Where(
                static reason => new MeshSendException(new SendReceipt(SendOutcome.Rejected, default, reason)).Message.Contains("does not know the reason", StringComparison.Ordinal)));

    [Fact]
    public void A_broadcast_names_the_member_that_did_not_accept_it()
    {
        MemberReceipt[] members = [new(new NodeId("a"), new(SendOutcome.Delivered, default)), new(new NodeId("b"), new(SendOutcome.Rejected, default, SendFailure.NoSubscriber))];

        Assert.Equal((true, false), (new BroadcastReceipt(members[..1]).IsAccepted, new BroadcastReceipt(members).IsAccepted));
        Assert.Equal(new NodeId("b"), Assert.Throws<MeshSendException>(new BroadcastReceipt(members).EnsureAccepted).Member);
        Assert.Throws<MeshSendException>(new BroadcastReceipt([], new(SendOutcome.Rejected, default, SendFailure.OutboxFull)).EnsureAccepted);
    }

    [Fact]
    public void A_logged_receipt_of_an_emitted_message_names_the_failed_members()
        => Assert.EndsWith(
            "Accepted = 1, Failed = [b: Unknown (NodeDead)] }",
            $"{new EmitReceipt(default, 1, [new(new NodeId("b"), new(SendOutcome.Unknown, default, SendFailure.NodeDead))])}",
            StringComparison.Ordinal);

    [Fact]
    public void The_JSON_of_a_receipt_is_as_released()
        => Assert.DoesNotContain(nameof(SendReceipt.IsAccepted), JsonSerializer.Serialize(new BroadcastReceipt([], new(SendOutcome.Queued, default))), StringComparison.Ordinal);
}
