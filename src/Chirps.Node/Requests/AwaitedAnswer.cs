using Chirps.Engine.Membership;

namespace Chirps.Node.Requests;

/// <summary>The pending result of a request of this node. The first result that is set counts. Code that fails to set an answer still owns the answer's buffer.</summary>
/// <param name="target">The node that was asked.</param>
/// <param name="generation">The generation of its process.</param>
internal sealed class AwaitedAnswer(MemberId target, ulong generation) : TaskCompletionSource<RequestAnswer>(TaskCreationOptions.RunContinuationsAsynchronously)
{
    /// <summary>How long after its deadline a send may still report whether the request was sent.</summary>
    private static readonly TimeSpan _verdictPatience = TimeSpan.FromMilliseconds(200);

    public MemberId Target => target;

    public ulong Generation => generation;

    /// <summary>Waits for the result. The deadline sets one too.</summary>
    /// <param name="sending">Completes when the outcome of the request's message is known.</param>
    /// <param name="deadline">How long to wait.</param>
    /// <param name="cancellationToken">Cancels the wait only: the answer may still be set.</param>
    public async Task<RequestAnswer> WaitAsync(Task sending, TimeSpan deadline, CancellationToken cancellationToken)
    {
        try
        {
            return await Task.WaitAsync(deadline, cancellationToken).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // The send ends at the same deadline, and knows whether the request was sent at all.
            await sending.WaitAsync(_verdictPatience, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            // Set like any other result, so that an answer that arrives now is refused. If it were only returned, the request would still look pending.
            TrySetResult(new RequestAnswer(RequestOutcome.DeadlinePassed, true));
            return await Task.ConfigureAwait(false);
        }
    }
}
