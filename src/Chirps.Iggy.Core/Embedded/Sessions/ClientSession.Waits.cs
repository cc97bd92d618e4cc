using System.Collections.Concurrent;
using Chirps.Iggy.Protocol;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>Polls that wait for messages. They run concurrently, while other requests of the connection are answered.</summary>
internal sealed partial class ClientSession
{
    private const int WaitsMax = 64;

    private readonly ConcurrentDictionary<ulong, Wait> _waits = new();

    private bool IsWait(IggyCommand command)
        => IsLoggedIn && Dialect.Messages.HasContext && command is (IggyCommand.PollAndWait or IggyCommand.WaitForMessages or IggyCommand.Fetch or IggyCommand.WaitForChange);

    /// <summary>Starts a waiting poll. It counts as an outstanding response from now on, so that only the writing task writes.</summary>
    /// <returns><see langword="false"/>, without any effect, if too many polls are waiting.</returns>
    private bool TryBeginWait(Answer answer, Memory<byte> payload)
    {
        if (_waits.Count >= WaitsMax || _waits.ContainsKey(answer.Head.RequestNumber))
        {
            return false;
        }

        Interlocked.Increment(ref _unwritten);
        var wait = new Wait(CancellationTokenSource.CreateLinkedTokenSource(_reading.Token));
        _waits[answer.Head.RequestNumber] = wait;
        wait.Ended = RunAsync(answer, answer.Keep(payload.Span), wait, _lastSend);
        return true;
    }

    private void CancelWait(ulong request)
    {
        if (_waits.TryGetValue(request, out var wait))
        {
            wait.Cancel();
        }
    }

    /// <summary>Cancels all waiting polls and returns when they have ended.</summary>
    private async Task EndWaitsAsync()
    {
        foreach (var (_, wait) in _waits)
        {
            wait.Cancel();
            await wait.Ended.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task RunAsync(Answer answer, Memory<byte> payload, Wait wait, Task sends)
    {
        // Lets the reading task continue immediately.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await sends.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        answer.Status = Task.FromResult(await WaitAsync(answer, payload, wait.Token).ConfigureAwait(false));
        try
        {
            await _answers.Writer.WriteAsync(answer, _reading.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            // The connection has ended, so the response is dropped.
            Interlocked.Decrement(ref _unwritten);
            answer.Dispose();
        }

        _waits.TryRemove(answer.Head.RequestNumber, out _);
        wait.Dispose();
    }

    /// <summary>Waits, and reserves memory for the messages only afterwards.</summary>
    private async Task<IggyStatus> WaitAsync(Answer answer, Memory<byte> payload, CancellationToken cancellationToken)
    {
        try
        {
            await _server.Handler.WaitAsync(this, answer.Head.Command, payload, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return IggyStatus.TransientNotAccepted;
        }

        if (answer.Head.Command != IggyCommand.WaitForChange)
        {
            answer.Take(await _server.Budget.TakeAsync(_server.Options.PollBytesMax).ConfigureAwait(false));
        }

        return await _server.Handler.HandleAsync(this, answer.Head.Command, payload, answer.Reply, answer.Head.Incarnation).ConfigureAwait(false);
    }

    /// <summary>A waiting poll.</summary>
    private sealed class Wait(CancellationTokenSource stop) : IDisposable
    {
        private readonly Lock _gate = new();
        private bool _isDisposed;

        public CancellationToken Token { get; } = stop.Token;

        /// <summary>Completes when the poll has been answered or dropped.</summary>
        public Task Ended { get; set; } = Task.CompletedTask;

        public void Cancel()
        {
            lock (_gate)
            {
                if (!_isDisposed)
                {
                    stop.Cancel();
                }
            }
        }

        public void Dispose()
        {
            lock (_gate)
            {
                _isDisposed = true;
                stop.Dispose();
            }
        }
    }
}
