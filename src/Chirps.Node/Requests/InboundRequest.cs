namespace Chirps.Node.Requests;

/// <summary>A received request. Answer it or dispose of it.</summary>
internal sealed class InboundRequest : IDisposable
{
    private static readonly AsyncLocal<InboundRequest?> _handled = new();

    private readonly NodeRequests _requests;
    private readonly CancellationTokenSource _ending = new();

    // The parts of the frame that are needed later. The whole frame is twice as large.
    private readonly ulong _correlation;
    private readonly uint _timeoutMilliseconds;
    private readonly int _bodyBytes;

    // Set if this node canceled the handler, not the requester: the requester still waits, and is told what became of its request.
    private volatile bool _isEndedHere;

    public InboundRequest(NodeRequests requests, InboundMessage message, RequestFrame frame)
    {
        (_requests, Message, Topic) = (requests, message, frame.Topic);
        (_correlation, _timeoutMilliseconds, _bodyBytes) = (frame.Correlation, (uint)frame.Timeout.TotalMilliseconds, frame.Body.Length);
        if (frame.Timeout == TimeSpan.Zero)
        {
            Abandon();
        }
    }

    public InboundMessage Message { get; }

    /// <summary>When it arrived, in milliseconds of <see cref="Environment.TickCount64"/>.</summary>
    public long ArrivedAt { get; } = Environment.TickCount64;

    /// <summary>When the requester stops waiting, on the same clock.</summary>
    public long Deadline => ArrivedAt + _timeoutMilliseconds;

    public string Topic { get; }

    /// <summary>The body of the request, valid until the request is disposed of.</summary>
    public ReadOnlyMemory<byte> Body => Message.Payload[^_bodyBytes..];

    /// <summary>Canceled when the requester no longer waits, or this node stops answering.</summary>
    public CancellationToken Abandoned => _ending.Token;

    internal (Engine.Membership.MemberId From, ulong Correlation) Key => (Message.From, _correlation);

    /// <summary>How many requests its responder handles at a time; 0 unless its handler runs.</summary>
    public int Concurrency { get; private set; }

    /// <summary>Returns the request of a node whose running handler is the calling code, or has started it.</summary>
    public static InboundRequest? HandledBy(NodeRequests requests) => _handled.Value is { Concurrency: > 0 } request && request._requests == requests ? request : null;

    /// <summary>Marks the rest of the calling async method as the handler of this request, for <see cref="RequestCycles"/>.</summary>
    public void BeginHandler(int concurrency) => (Concurrency, _handled.Value) = (concurrency, this);

    /// <summary>Sends the answer or a failure, and disposes of the request. Does not wait for delivery.</summary>
    /// <param name="kind">The kind of answer.</param>
    /// <param name="body">The body. It is copied before this returns.</param>
    /// <param name="detail">See <see cref="RequestFrame.StoppedDetail"/> and <see cref="RequestFrame.NullDetail"/>.</param>
    public void Answer(RequestKind kind, ReadOnlyMemory<byte> body, string detail = "") => _requests.Answer(this, kind, body, detail);

    /// <summary>Refuses the request from another thread, for callers on that of the transport.</summary>
    public void RefuseLater() => Task.Run(() => Answer(RequestKind.Refused, default));

    /// <summary>Whether the requester still waits for the answer.</summary>
    public bool IsAwaited => _isEndedHere || !_ending.IsCancellationRequested;

    /// <summary>Cancels the handler because the requester no longer waits. Returns before the handler is notified. Any thread.</summary>
    public void Abandon() => _ending.CancelGuarded(_requests.Log);

    /// <summary>Cancels the handler because this node stops answering.</summary>
    public void End()
    {
        _isEndedHere = IsAwaited;
        Abandon();
    }

    public void Dispose()
    {
        Concurrency = 0;
        _requests.Forget(this);
        Message.Dispose();
        _ending.DisposeUnlessCanceled();
    }
}
