namespace Chirps.Quic.Tcp;

/// <content>Confirms that sent data has arrived: the peer answers a ping after it has read everything before it.</content>
internal sealed partial class TcpConnection
{
    // On the endpoint's thread.
    private TaskCompletionSource? _nextConfirmation; // waits for a ping to be sent
    private TaskCompletionSource? _pingedConfirmation; // waits for the answer
    private bool _hasDataAfterPing;

    public override Task ConfirmAsync()
    {
        if (IsEnding)
        {
            return Task.CompletedTask;
        }

        var confirmation = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        _endpoint.Loop.Post(() => confirmation.SetResult(Confirm()));
        return confirmation.Task.Unwrap();
    }

    private Task Confirm()
    {
        if (HasEnded || (!_hasDataAfterPing && _pinged == 0))
        {
            return Task.CompletedTask;
        }

        var confirmation = _nextConfirmation ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Ping();
        Send();
        return confirmation.Task;
    }

    /// <summary>Handles the answer to a ping. Data that was sent after that ping needs another one.</summary>
    private void ConfirmPinged()
    {
        _pingedConfirmation?.TrySetResult();
        _pingedConfirmation = null;
        if (_nextConfirmation != null)
        {
            Ping();
        }
    }

    private void EndConfirmations()
    {
        _pingedConfirmation?.TrySetResult();
        _nextConfirmation?.TrySetResult();
    }
}
