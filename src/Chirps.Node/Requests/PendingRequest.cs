using System.Threading.Tasks.Sources;
using Chirps.Engine.Membership;

namespace Chirps.Node.Requests;

/// <summary>
/// A request of this node, as its requester sees it: await <see cref="Completion"/> once, then call <see cref="TakeAnswer"/>. Pooled, so all other code refers to a request
/// by its number in the <see cref="RequestTable{T}"/>.
/// </summary>
internal sealed class PendingRequest : INumberedRequest, IValueTaskSource
{
    // Results are set on the transport's thread and under a lock, where the requester's code must not run.
    private ManualResetValueTaskSourceCore<bool> _core = new() { RunContinuationsAsynchronously = true };
    private RequestAnswer? _answer;
    private NodeRequests? _requests;
    private AskedMember? _asked;
    private CancellationToken _cancellation;
    private CancellationTokenRegistration _registration;

    /// <summary>0 until the request is sent.</summary>
    public ulong Number { get; set; }

    public MemberId Target { get; private set; }

    public string Topic { get; private set; } = "";

    /// <summary>Completes when the request has ended, in whichever way.</summary>
    public ValueTask Completion => new(this, _core.Version);

    public static PendingRequest Rent(MemberId target, string topic)
    {
        var request = Pool<PendingRequest>.Rent() ?? new PendingRequest();
        (request.Number, request.Target, request.Topic) = (0, target, topic);
        return request;
    }

    /// <summary>Counts the request as open at a member until it ends.</summary>
    public void CountAt(AskedMember asked)
    {
        _asked = asked;
        asked.RequestSent();
    }

    /// <summary>Lets a token cancel the request. Called before the requester gets this object.</summary>
    public void CancelWith(NodeRequests requests, CancellationToken cancellationToken)
    {
        (_requests, _cancellation) = (requests, cancellationToken);
        _registration = cancellationToken.UnsafeRegister(static state => ((PendingRequest)state!)._requests!.Cancel(((PendingRequest)state).Number), this);
    }

    /// <summary>Ends the request. Called once.</summary>
    /// <param name="answer">The result; <see langword="null"/> if the request was canceled.</param>
    public void Complete(RequestAnswer? answer)
    {
        _asked?.Record(Topic, answer?.Outcome, Environment.TickCount64);
        _asked?.RequestEnded();
        (_answer, _asked) = (answer, null);
        _core.SetResult(true);
    }

    /// <summary>Returns the result. This object must not be used afterwards.</summary>
    /// <exception cref="OperationCanceledException">The request was canceled.</exception>
    public RequestAnswer TakeAnswer()
    {
        var (answer, cancellation) = (_answer, _cancellation);

        // A cancellation that is running must not find another request in this object.
        if (!cancellation.CanBeCanceled || _registration.Unregister())
        {
            (_answer, _requests, _cancellation, _registration) = (null, null, default, default);
            _core.Reset();
            Pool<PendingRequest>.Return(this);
        }

        return answer ?? throw new TaskCanceledException("The request was canceled.", null, cancellation);
    }

    void IValueTaskSource.GetResult(short token) => _core.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource.GetStatus(short token) => _core.GetStatus(token);

    void IValueTaskSource.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) => _core.OnCompleted(continuation, state, token, flags);
}
