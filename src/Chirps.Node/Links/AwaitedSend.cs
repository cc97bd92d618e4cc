using System.Threading.Tasks.Sources;

namespace Chirps.Node.Links;

/// <summary>The task of a Control send. Pooled: it returns to the pool when its result is read, so it is awaited once.</summary>
internal sealed class AwaitedSend : ISendListener, IValueTaskSource<SendResult>
{
    private ManualResetValueTaskSourceCore<SendResult> _core;
    private bool _continuesInline;

    private AwaitedSend()
    {
    }

    public ValueTask<SendResult> Task => new(this, _core.Version);

    /// <param name="continuesInline">See <see cref="SendSettings.ContinuesInline"/>.</param>
    public static AwaitedSend Rent(bool continuesInline)
    {
        var send = Pool<AwaitedSend>.Rent() ?? new AwaitedSend();
        send._continuesInline = continuesInline;
        return send;
    }

    public void Settled(int index, in SendResult result, bool isLaneLocked)
    {
        // A continuation may send again, and then needs the locks of the lane.
        _core.RunContinuationsAsynchronously = isLaneLocked || !_continuesInline;
        _core.SetResult(result);
    }

    public void Failed(int index, Exception exception)
    {
        _core.RunContinuationsAsynchronously = true;
        _core.SetException(exception);
    }

    SendResult IValueTaskSource<SendResult>.GetResult(short token)
    {
        var result = _core.GetResult(token);
        _core.Reset();
        Pool<AwaitedSend>.Return(this);
        return result;
    }

    ValueTaskSourceStatus IValueTaskSource<SendResult>.GetStatus(short token) => _core.GetStatus(token);

    void IValueTaskSource<SendResult>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags)
        => _core.OnCompleted(continuation, state, token, flags);
}
