using System.Text;
using Chirps.Node;
using Chirps.Node.Metrics;
using Chirps.Node.Requests;
using Chirps.Node.Tracing;

namespace Chirps.Hosting;

/// <summary>Answers the requests of a topic, one after the other or concurrently.</summary>
internal sealed class RequestHandler<TRequest, TReply> : IMeshSubscription
{
    /// <summary>Requests that wait at least this long for the handler are logged.</summary>
    private const long LongWaitMilliseconds = 1000;

    private readonly NodeRequests _requests;
    private readonly Func<TRequest, MeshMessage<TRequest>, CancellationToken, ValueTask<TReply>> _handler;
    private readonly MessageValues _values;
    private readonly SubscribeOptions _options;
    private readonly HandlerFailures _failures;
    private readonly MeshMetrics _metrics;
    private readonly MessageQueue<InboundRequest> _queue;
    private readonly Task _running;

    public RequestHandler(
        NodeRequests requests, string topic, Func<TRequest, MeshMessage<TRequest>, CancellationToken, ValueTask<TReply>> handler, MessageValues values, SubscribeOptions options, LimitOptions limits, HandlerFailures failures, MeshMetrics metrics)
    {
        (_requests, Topic, _handler, _values, _options, _failures, _metrics) = (requests, topic, handler, values, options, failures, metrics);
        _queue = new MessageQueue<InboundRequest>(options.Capacity ?? limits.SubscriberQueue, MemoryShare.AtMost(limits.SubscriberQueueBytes));
        requests.Respond(topic, TryTake);
        _running = Task.Run(() => HandlerPump.RunAsync(_queue, options.Concurrency, HandleAsync, CancellationToken.None));
    }

    public string Topic { get; }

    public void Dispose()
    {
        // Only once, because the open requests may be those of a later handler of the topic.
        if (End())
        {
            _requests.End(Topic);
        }
    }

    public async ValueTask DisposeAsync()
    {
        End();
        await _running.ConfigureAwait(false);
    }

    /// <returns>Whether this call has ended the handler.</returns>
    private bool End()
    {
        if (!_queue.TryComplete())
        {
            return false;
        }

        _requests.Unrespond(Topic);
        return true;
    }

    // Called on a transport thread, so it must not wait.
    private bool TryTake(InboundRequest request) => _queue.TryWrite(request, request.Message.Bytes);

    private async ValueTask HandleAsync(InboundRequest request)
    {
        if (Environment.TickCount64 - request.ArrivedAt is var waited && waited >= LongWaitMilliseconds)
        {
            _failures.Queued(Topic, waited, _options.Concurrency);
        }

        if (request.Abandoned.IsCancellationRequested)
        {
            request.Answer(RequestKind.Refused, default);
            return;
        }

        var message = request.Message;
        using var span = MeshTracing.Enter(message);
        MeshMessage<TRequest> read;
        try
        {
            read = message.ToMessage(_values.Read<TRequest>(Topic, request.Body), Topic);
        }
        catch (Exception exception)
        {
            _failures.Report(message, Topic, request.Body, exception, HandlerFailure.Unreadable, _options.OnError);
            request.Answer(RequestKind.Unreadable, Encoding.UTF8.GetBytes(exception.Readable().Message));
            return;
        }

        EncodedValue answer;
        try
        {
            TReply reply;
            using (_metrics.TimeHandler(HandlerCall.Request))
            {
                reply = await _handler(read.Value, read, request.Abandoned).ConfigureAwait(false);
            }

            answer = _values.Write(Topic, reply);
        }
        catch (Exception exception)
        {
            // A handler that stops because the caller no longer waits has not failed.
            var isCanceled = exception is OperationCanceledException && request.Abandoned.IsCancellationRequested;
            if (isCanceled && !request.IsAwaited)
            {
                request.Dispose();
                return;
            }

            if (!isCanceled)
            {
                _failures.Report(message, Topic, request.Body, exception, HandlerFailure.Threw, _options.OnError);
            }

            request.Answer(RequestKind.Failed, Encoding.UTF8.GetBytes($"{exception.GetType().FullName}\n{exception.Readable().Message}"));
            return;
        }

        request.Answer(RequestKind.Answer, answer.Bytes);
        answer.Dispose();
    }
}
