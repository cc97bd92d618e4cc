using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Node;
using Chirps.Node.Requests;

namespace Chirps.Hosting;

/// <content>Requests.</content>
internal sealed partial class Mesh
{
    private static readonly TimeSpan _requestDeadline = TimeSpan.FromSeconds(10);

    public IMeshSubscription Respond<TRequest, TReply>(string topic, Func<TRequest, MeshMessage<TRequest>, CancellationToken, ValueTask<TReply>> handler, SubscribeOptions? options)
        => _handlers.StartDelegate(CreateResponder(topic, handler, reply => _values.WriteReply(topic, reply), options));

    /// <summary>Accepts the requests of a topic. They wait until the handler is started.</summary>
    internal RequestHandler<TRequest, TReply> CreateResponder<TRequest, TReply>(
        string topic, Func<TRequest, MeshMessage<TRequest>, CancellationToken, ValueTask<TReply>> handler, Func<TReply, EncodedValue?> write, SubscribeOptions? options)
    {
        CheckRequestTopic(topic);
        ThrowIfStopped();
        ArgumentNullException.ThrowIfNull(handler);
        var chosen = Check(options);
        _usage.Ignore(chosen.Retry, nameof(chosen.Retry), "responder", topic);
        _usage.Ignore(chosen.OnMissed, nameof(chosen.OnMissed), "responder", topic);
        return new RequestHandler<TRequest, TReply>(_requests, topic, handler, write, chosen, _handlerServices);
    }

    public Task<TReply> RequestAsync<TRequest, TReply>(NodeId target, TRequest request, string topic, TimeSpan? deadline, CancellationToken cancellationToken)
        => AskAsync<TRequest, TReply>(target, request, topic, deadline, options: null, cancellationToken);

    public Task<TReply> RequestAsync<TRequest, TReply>(NodeId target, TRequest request, string topic, MeshRequestOptions options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(options);
        return AskAsync<TRequest, TReply>(target, request, topic, options.Deadline, options, cancellationToken);
    }

    public Task<TReply> RequestAnyAsync<TRequest, TReply>(string topic, TRequest request, TimeSpan? deadline, CancellationToken cancellationToken)
        => RequestAnyAsync<TRequest, TReply>(topic, request, new MeshRequestOptions { Deadline = deadline }, cancellationToken);

    public async Task<TReply> RequestAnyAsync<TRequest, TReply>(string topic, TRequest request, MeshRequestOptions options, CancellationToken cancellationToken)
    {
        CheckRequestTopic(topic);
        ArgumentNullException.ThrowIfNull(options);
        options = WithAmbient(options);
        var (start, deadline) = (Stopwatch.GetTimestamp(), options.Deadline ?? _requestDeadline);
        NodeRequests.CheckDeadline(deadline);
        cancellationToken.ThrowIfCancellationRequested();
        using var encoded = _values.Write(topic, request);
        var responders = await _requests.RespondersAsync(topic, deadline, cancellationToken).ConfigureAwait(false);
        var left = deadline - Stopwatch.GetElapsedTime(start);
        if (responders.Count == 0 || left <= TimeSpan.Zero)
        {
            var message = _requests.HasEnded ? ExplainOwnEnd(topic) : $"No live member answers requests for topic '{topic}'.";
            throw new MeshRequestException(message, MeshRequestFailure.NoHandler, mayHaveBeenHandled: false, default, topic);
        }

        var members = new ResponderChoice(_node, _requests, _members).InTurn(topic, responders);
        return await RequestFailover.AskAsync<ReadOnlyMemory<byte>, TReply>(this, members, encoded.Bytes, topic, options with { Deadline = left }, cancellationToken).ConfigureAwait(false);
    }

    public IAsyncEnumerable<MeshAnswer<TReply>> RequestAllAsync<TRequest, TReply>(string topic, TRequest request, TimeSpan? deadline, CancellationToken cancellationToken)
        => RequestAllAsync<TRequest, TReply>(topic, request, new MeshRequestOptions { Deadline = deadline }, cancellationToken);

    public IAsyncEnumerable<MeshAnswer<TReply>> RequestAllAsync<TRequest, TReply>(string topic, TRequest request, MeshRequestOptions options, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(options);
        options = WithAmbient(options);
        return AskAllAsync(cancellationToken);

        async IAsyncEnumerable<MeshAnswer<TReply>> AskAllAsync([EnumeratorCancellation] CancellationToken stop)
        {
            using var encoded = WriteRequest(topic, request);
            var answers = RequestAll.AskAsync<ReadOnlyMemory<byte>, TReply>(this, member => _requests.Announces(member.ToMemberId(), topic), topic, encoded.Bytes, options, stop);
            await foreach (var answer in answers.ConfigureAwait(false))
            {
                yield return answer;
            }
        }
    }

    /// <summary>Serializes a request for several members. Serializing it for each one would read its sequences again.</summary>
    internal EncodedValue WriteRequest<TRequest>(string topic, TRequest request)
    {
        CheckRequestTopic(topic);
        return _values.Write(topic, request);
    }

    /// <summary>Adds the headers of <c>AddMeshHeaders</c> to a request for several members.</summary>
    internal MeshRequestOptions WithAmbient(MeshRequestOptions options) => _ambient?.AddTo(options) ?? options;

    private static void CheckRequestTopic(string topic)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        if (Encoding.UTF8.GetByteCount(topic) > RequestFrame.TopicBytesMax)
        {
            throw new ArgumentException($"The topic of a request must have 1 to {RequestFrame.TopicBytesMax} bytes of UTF-8.", nameof(topic));
        }
    }

    private static string ExplainOwnEnd(string topic) => $"This node has stopped or left the mesh, so it gets no answer to a request for topic '{topic}'.";

    private MeshRequestException Explain(in RequestAnswer answer, MemberId target, string topic)
    {
        var text = Encoding.UTF8.GetString(answer.Body.Span);
        var (failure, message) = answer.Outcome switch
        {
            RequestOutcome.NoHandler => (MeshRequestFailure.NoHandler, $"{target} does not answer requests for topic '{topic}'."),
            RequestOutcome.DeadlinePassed => (MeshRequestFailure.DeadlinePassed, $"{target} did not answer a request for topic '{topic}' in time."),
            RequestOutcome.Cycle => (MeshRequestFailure.DeadlinePassed,
                $"{target} cannot answer a request for topic '{topic}', because these responders wait for each other: {text}. Ask on another topic, or raise SubscribeOptions.Concurrency."),
            RequestOutcome.NodeDead => (MeshRequestFailure.NodeDead, $"{target} failed or left before it answered a request for topic '{topic}'."),
            RequestOutcome.Stopped => (MeshRequestFailure.NodeDead, $"{target} stopped its responder before it answered a request for topic '{topic}'."),
            RequestOutcome.Null => (MeshRequestFailure.Unreadable, $"The answer of {target} to a request for topic '{topic}' is null, which the type of the reply cannot hold."),
            RequestOutcome.UnknownNode => (MeshRequestFailure.UnknownNode, $"There is no node {target}, so a request for topic '{topic}' was not sent."),
            RequestOutcome.Unreadable => (MeshRequestFailure.Unreadable, $"{target} cannot deserialize the request for topic '{topic}': {text}"),
            RequestOutcome.Failed => (MeshRequestFailure.HandlerFailed, text[(text.IndexOf('\n', StringComparison.Ordinal) + 1)..]),
            _ => (MeshRequestFailure.NotSent, $"{target} did not accept a request for topic '{topic}': {answer.Reason}."),
        };
        return new MeshRequestException(
            answer.Reason == FailureReason.Stopping && _requests.HasEnded ? ExplainOwnEnd(topic) : message,
            failure,
            answer.MayHaveBeenHandled,
            target.ToNodeId(),
            topic,
            answer.Reason.ToFailure(),
            answer.Outcome is RequestOutcome.Failed or RequestOutcome.Stopped ? text.Split('\n')[0] : null);
    }

    /// <summary>Sends a request. The wait is in another method, so that its task does not grow by these arguments. Exceptions are in the task, as with an async method.</summary>
    private Task<TReply> AskAsync<TRequest, TReply>(NodeId target, TRequest request, string topic, TimeSpan? deadline, MeshRequestOptions? options, CancellationToken cancellationToken)
    {
        try
        {
            CheckRequestTopic(topic);
            var headers = _ambient is null || options?.HasAllHeaders == true ? options?.Headers : _ambient.AddTo(options?.Headers);
            using var encoded = _values.Write(topic, request);
            return ReplyAsync<TReply>(_requests.Ask(target.ToMemberId(), topic, encoded.Bytes, headers.ToBlock(), deadline ?? _requestDeadline, cancellationToken));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return Task.FromCanceled<TReply>(cancellationToken);
        }
        catch (Exception exception)
        {
            return Task.FromException<TReply>(exception);
        }
    }

    private async Task<TReply> ReplyAsync<TReply>(PendingRequest request)
    {
        await request.Completion.ConfigureAwait(false);
        var (target, topic) = (request.Target, request.Topic);
        using var answer = request.TakeAnswer();
        if (answer.Outcome == RequestOutcome.Null && default(TReply) is null)
        {
            return default!;
        }

        if (answer.Outcome != RequestOutcome.Answered)
        {
            throw Explain(answer, target, topic);
        }

        try
        {
            return _values.Read<TReply>(topic, answer.Body);
        }
        catch (Exception exception)
        {
            throw new MeshRequestException(
                $"The answer of {target} to a request for topic '{topic}' cannot be deserialized as {typeof(TReply).Name}: {exception.Message}",
                MeshRequestFailure.Unreadable,
                mayHaveBeenHandled: true,
                target.ToNodeId(),
                topic);
        }
    }
}
