using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Requests;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chirps.Tests.Node;

public sealed class PendingRequestsTests : IDisposable
{
    private static readonly MemberId _target = MemberId.Parse("b");
    private static readonly RequestAnswer _answered = new(RequestOutcome.Answered, true);
    private static readonly SendResult _delivered = new(Outcome.Delivered, default);

    private readonly PendingRequests _pending = new(NullLogger.Instance);

    public void Dispose() => _pending.Dispose();

    /// <summary>Otherwise it would never be disposed.</summary>
    [Fact]
    public async Task An_answer_after_the_deadline_stays_with_its_receiver()
    {
        var request = Send(1, TimeSpan.FromMilliseconds(1));
        _pending.EndSend(1, _delivered);

        Assert.Equal((RequestOutcome.DeadlinePassed, true), await OutcomeOf(request));
        Assert.False(_pending.TryAnswer(1, _target, _answered));
    }

    [Fact]
    public async Task Each_request_ends_at_its_own_deadline_also_if_its_send_never_reports()
    {
        var (late, second, first) = (Send(1, TimeSpan.FromDays(1)), Send(2, TimeSpan.FromMilliseconds(300)), Send(3, TimeSpan.FromMilliseconds(1)));

        Assert.Equal((RequestOutcome.DeadlinePassed, true), await OutcomeOf(first));
        Assert.Equal((RequestOutcome.DeadlinePassed, true), await OutcomeOf(second));
        Assert.True(_pending.TryAnswer(1, _target, _answered));
        Assert.Equal((RequestOutcome.Answered, true), await OutcomeOf(late));
    }

    [Fact]
    public void Only_the_node_that_was_asked_can_answer()
    {
        Send(1, TimeSpan.FromDays(1));

        Assert.Equal((false, true), (_pending.TryAnswer(1, MemberId.Parse("c"), _answered), _pending.TryAnswer(1, _target, _answered)));
    }

    [Fact]
    public async Task A_stopped_node_ends_its_requests_and_says_which_may_have_been_handled()
    {
        var sent = Send(1, TimeSpan.FromDays(1));

        _pending.Dispose();

        Assert.Equal((RequestOutcome.NotSent, true), await OutcomeOf(sent));
        Assert.Equal((RequestOutcome.NotSent, false), await OutcomeOf(Send(2, TimeSpan.FromDays(1))));
    }

    private static async Task<(RequestOutcome, bool)> OutcomeOf(PendingRequest request)
    {
        await request.Completion.AsTask().WaitAsync(MeshFixture.WaitTimeout);
        var answer = request.TakeAnswer();
        return (answer.Outcome, answer.MayHaveBeenHandled);
    }

    private PendingRequest Send(ulong number, TimeSpan timeout)
    {
        var request = PendingRequest.Rent(number, _target, "t");
        _pending.Add(request);
        _pending.TryBeginSend(number, generation: 1, timeout);
        return request;
    }
}
