using System.Text;
using Chirps.Node;
using Chirps.Node.Metrics;
using Chirps.Node.Requests;
using Chirps.Node.Tracing;

namespace Chirps.Hosting;

/// <summary>Answers the requests of a topic, one after the other or concurrently.</summary>
internal sealed class RequestHandler<TRequest, TReply> : IHandler, IMeshSubscription
{
    /// <summary>Requests that wait at least this long for the handler are logged.</summary>
    private const long LongWaitMilliseconds = 1000;

    private readonly NodeRequests _requests;
    private readonly Func<TRequest, MeshMessage<TRequest>, CancellationToken, ValueTask<TReply>> _handler;
    private readonly Func<TReply, EncodedValue?> _write;
    private readonly SubscribeOptions _options;
    private readonly HandlerServices _services;
    private readonly MessageQueue<InboundRequest> _queue;
    private readonly HandlerPump<InboundRequest> _pump;
    private readonly CancellationTokenSource _ending = new();

    // Once this handler is closed, the topic may belong to a later one, whose offer it must not change.
    private readonly Lock _gate = new();
    private bool _isClosed;

    private long _startedAt = long.MaxValue;
    private volatile bool _refusesOtherNodes;

    public RequestHandler(
        NodeRequests requests, string topic, Func<TRequest, MeshMessage<TRequest>, CancellationToken, ValueTask<TReply>> handler, Func<TReply, EncodedValue?> write,
        SubscribeOptions options, HandlerServices services)
    {
        (_requests, Topic, _handler, _write, _options, _services) = (requests, topic, handler, write, options, services);
        var limits = services.Node.Options.Limits;
        _queue = new MessageQueue<InboundRequest>(options.Capacity ?? limits.SubscriberQueue, MemoryShare.AtMost(limits.SubscriberQueueBytes));
        requests.Respond(topic, TryTake, isAnnounced: false);
        _pump = new HandlerPump<InboundRequest>(_queue, options.Concurrency, HandleAsync, services.Failures.Log, marksHandlers: false, CancellationToken.None);
        services.Watch.Add(_pump, topic, options, static request => request.Message);
    }

    public string Topic { get; }

    public Task Ended => _pump.Ended;

    public void Start()
    {
        _startedAt = Environment.TickCount64;
        _pump.Open();
        Offer(!_services.LifeCycle.IsStopping);
    }

    public void BeginStop() => Offer(false);

    public void RefuseOtherNodes() => _refusesOtherNodes = true;

    public Task DrainAsync(CancellationToken cancellationToken) => _pump.DrainAsync(cancellationToken);

    public void Dispose()
    {
        Close();
        _ending.CancelGuarded();
        _pump.Open(); // to refuse the waiting requests
    }

    public ValueTask DisposeAsync()
    {
        Close();
        var own = InboundRequest.HandledBy(_requests);
        return new ValueTask(own?.Topic == Topic ? OwnHandler.WaitUnlessAwaitedAsync(Ended, () => own.Concurrency > 0) : Ended);
    }

    private static byte[] Describe(Exception exception) => Encoding.UTF8.GetBytes($"{exception.GetType().FullName}\n{exception.Readable().Message}");

    private void Offer(bool isOffered)
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _requests.Offer(Topic, isOffered);
            }
        }
    }

    private void Close()
    {
        lock (_gate)
        {
            if (!_isClosed)
            {
                _isClosed = true;
                _requests.Unrespond(Topic);
                _queue.TryComplete();
            }
        }
    }

    // Called on a transport thread, so it must not wait.
    private bool TryTake(InboundRequest request)
    {
        if (_refusesOtherNodes && request.Message.From != _services.Node.Membership.Self.Id)
        {
            request.RefuseLater();
            return true;
        }

        if (_queue.WantsCompact(request.Body.Length))
        {
            request.Message.Compact();
        }

        return _queue.TryWrite(request, request.Message.Bytes);
    }

    private async ValueTask HandleAsync(InboundRequest request)
    {
        var waited = Environment.TickCount64 - Math.Max(request.ArrivedAt, _startedAt);
        if (waited >= LongWaitMilliseconds)
        {
            _services.Failures.Queued(Topic, waited, _options.Concurrency);
        }

        if (request.Abandoned.IsCancellationRequested || _ending.IsCancellationRequested)
        {
            request.Answer(RequestKind.Refused, default);
            return;
        }

        var message = request.Message;
        using var span = MeshTracing.Enter(message);
        MeshMessage<TRequest> read;
        try
        {
            read = message.ToMessage(_services.Values.Read<TRequest>(Topic, request.Body), Topic);
        }
        catch (OutOfMemoryException exception)
        {
            Fail(request, exception);
            return;
        }
        catch (Exception exception)
        {
            _services.Failures.Report(message, Topic, request.Body, exception, HandlerFailure.Unreadable, _options.OnError);
            request.Answer(RequestKind.Unreadable, Encoding.UTF8.GetBytes(exception.Readable().Message));
            return;
        }

        EncodedValue? answer;
        try
        {
            TReply reply;
            request.BeginHandler(_options.Concurrency);
            using (_ending.Token.UnsafeRegister(static running => ((InboundRequest)running!).End(), request))
            using (_services.Node.Counters.TimeHandler(HandlerCall.Request))
            {
                reply = await HandlerTimeout.CallAsync(_handler, read, _options.Timeout, _services.Failures.Log, request.Abandoned).ConfigureAwait(false);
            }

            answer = _write(reply);
        }
        catch (Exception exception)
        {
            Fail(request, exception);
            return;
        }

        if (answer is not { } encoded)
        {
            request.Answer(RequestKind.Failed, Describe(new ArgumentNullException(null, "The reply is null.")), RequestFrame.NullDetail);
            return;
        }

        request.Answer(RequestKind.Answer, encoded.Bytes);
        encoded.Dispose();
    }

    private void Fail(InboundRequest request, Exception exception)
    {
        // A handler that stops as requested has not failed. It may observe the host's token instead of its own.
        var isRequested = request.Abandoned.IsCancellationRequested || _ending.IsCancellationRequested || _services.LifeCycle.IsStopping;
        var isCanceled = exception is OperationCanceledException && isRequested;
        if (isCanceled && !request.IsAwaited)
        {
            request.Dispose();
            return;
        }

        if (!isCanceled)
        {
            _services.Failures.Report(request.Message, Topic, request.Body, exception, HandlerFailure.Threw, _options.OnError);
        }

        // Database clients report a cancellation with their own exceptions.
        var isStop = isCanceled || _ending.IsCancellationRequested;
        request.Answer(RequestKind.Failed, Describe(exception), isStop ? RequestFrame.StoppedDetail : "");
    }
}
