using Chirps.Engine.Messaging;

namespace Chirps.Node.Links;

/// <summary>
/// An unsettled Control send. Pooled: it returns to the pool when it is settled, so nothing may refer to it afterwards, and exactly one place (the waiting queue or a lane's
/// window) holds it before that.
/// </summary>
internal sealed class PendingSend
{
    private CancellationTokenRegistration _registration;
    private SendLane? _canceledBy;
    private ISendListener? _listener;
    private int _index;

    private PendingSend()
    {
    }

    public Guid Id { get; set; }

    /// <summary>The number on the lane. Valid while a window holds the send.</summary>
    public ulong Sequence { get; set; }

    /// <summary>The queue that holds the send, if any. <see cref="PendingQueue"/> maintains this and the two neighbors.</summary>
    public PendingQueue? Queue { get; set; }

    public PendingSend? Previous { get; set; }

    public PendingSend? Next { get; set; }

    public string Topic { get; private set; } = "";

    public ReadOnlyMemory<byte> Payload { get; private set; }

    /// <summary>See <see cref="SendSettings.Headers"/>.</summary>
    public byte[]? Headers { get; private set; }

    /// <summary>The size that counts toward the limits: the payload and the headers.</summary>
    public int Bytes { get; private set; }

    /// <inheritdoc cref="ControlMessage.Started" />
    public long Started { get; private set; }

    /// <inheritdoc cref="ControlMessage.Deadline" />
    public long Deadline { get; private set; }

    /// <summary>Whether the caller chose the id, and may therefore send the message again.</summary>
    public bool IsRepeatable { get; private set; }

    /// <summary>Whether memory is reserved for the send.</summary>
    public bool IsReserved { get; set; }

    /// <summary>The trace context of the message, if any.</summary>
    public TraceContext Trace { get; private set; }

    /// <summary>Whether the message is part of a broadcast.</summary>
    public bool IsBroadcast { get; private set; }

    /// <summary>The listener. Only for a <see cref="Prefetch"/>.</summary>
    public object? Listener => _listener;

    public static PendingSend Rent(in ControlMessage message, ISendListener listener, int index)
    {
        var send = Pool<PendingSend>.Rent() ?? new PendingSend();
        send.Payload = message.Payload;
        send.Topic = message.Topic;
        send.Started = message.Started;
        send.Deadline = message.Deadline;
        send.Trace = message.Trace;
        send.Headers = message.Settings.Headers;
        send.Bytes = message.Payload.Length + FrameCodec.BytesOfHeaders(message.Settings.Headers);
        send.IsRepeatable = message.Settings.MessageId is not null;
        send.IsBroadcast = message.BroadcastId is not null;
        send.IsReserved = false;
        send._listener = listener;
        send._index = index;
        return send;
    }

    /// <summary>Lets a token cancel the send. Called before the lane holds it, because it may be settled and reused from then on.</summary>
    public void CancelWith(SendLane lane, CancellationToken cancellationToken)
    {
        _canceledBy = lane;
        _registration = cancellationToken.UnsafeRegister(static state => ((PendingSend)state!)._canceledBy!.Cancel((PendingSend)state), this);
    }

    /// <summary>Settles the send. The caller has removed it from the place that held it, and has counted it.</summary>
    public void Complete(in SendResult result, bool isLaneLocked)
    {
        var (listener, index) = (_listener!, _index);
        Return();
        listener.Settled(index, result, isLaneLocked);
    }

    /// <summary>The same for a send that its caller has canceled. The caller holds no lock.</summary>
    public void Cancel()
    {
        var (listener, index) = (_listener!, _index);
        Return();
        listener.Failed(index, new OperationCanceledException("The send was canceled; whether the message arrived is unknown."));
    }

    private void Return()
    {
        (_listener, Payload, Headers) = (null, default, null);
        if (_canceledBy is not null)
        {
            // Unregister does not wait for a running cancellation: that one may wait for the lane's lock, and this may be the transport's thread.
            // Such a cancellation must not see another message in this object, so the object is then not pooled.
            if (!_registration.Unregister())
            {
                return;
            }

            (_canceledBy, _registration) = (null, default);
        }

        Pool<PendingSend>.Return(this);
    }
}
