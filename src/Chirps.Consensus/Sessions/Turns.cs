namespace Chirps.Consensus.Sessions;

/// <summary>Lets a number of callers work at a time, in the order of their calls. Unlike a <see cref="SemaphoreSlim"/>, it needs no thread pool. Used only on the node's thread.</summary>
internal sealed class Turns(int count)
{
    private readonly LinkedList<TaskCompletionSource> _waiting = [];
    private int _free = count;

    /// <summary>Waits for a turn. Call <see cref="Return"/> after it.</summary>
    public async Task TakeAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        if (_free > 0)
        {
            _free--;
            return;
        }

        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var place = _waiting.AddLast(turn);
        try
        {
            using var canceling = cancellationToken.UnsafeRegister((_, token) => turn.TrySetCanceled(token), null);
            await turn.Task.ConfigureAwait(true);
        }
        finally
        {
            place.List?.Remove(place);
        }
    }

    public void Return()
    {
        while (_waiting.First is { } next)
        {
            _waiting.Remove(next);
            if (next.Value.TrySetResult())
            {
                return;
            }
        }

        _free++;
    }
}
