using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.State;
using Chirps.Node.Links;

namespace Chirps.Node.Requests;

/// <summary>
/// Requests and answers between nodes, as Control messages on two internal topics. The acknowledgement of a request's message tells whether the request was accepted, so only answers need another message.
/// </summary>
/// <remarks>Create one per node.</remarks>
internal sealed class NodeRequests : IAsyncDisposable
{
    /// <summary>Prefix of the keys that announce which topics a node answers. The key without a topic announces that the node supports requests, with the <see cref="MemberVersion"/> as its value.</summary>
    internal const string KeyPrefix = "chirps.answers/";

    /// <summary>How long a member counts as new: its key-values may arrive later than the member itself.</summary>
    private static readonly TimeSpan _newFor = TimeSpan.FromSeconds(5);

    /// <summary>The shortest wait for the key-values of new members.</summary>
    private static readonly TimeSpan _newsPatience = TimeSpan.FromSeconds(1);

    /// <summary>The longest wait that a timer supports.</summary>
    private static readonly TimeSpan _deadlineMax = TimeSpan.FromMilliseconds(int.MaxValue);

    private readonly MeshNode _node;

    /// <summary>Pending requests of this node, by their numbers.</summary>
    private readonly ConcurrentDictionary<ulong, AwaitedAnswer> _pending = new();

    private readonly ConcurrentDictionary<string, Func<InboundRequest, bool>> _responders = new(StringComparer.Ordinal);

    /// <summary>Requests of other nodes that this node has not answered yet.</summary>
    private readonly ConcurrentDictionary<(MemberId From, ulong Correlation), InboundRequest> _open = new();

    private readonly IDisposable _asks;
    private readonly IDisposable _answers;
    private readonly MembershipFeed _changes;
    private readonly Task _watching;

    // Starts at a random number: an answer to a request of this node's former process must not match a new one.
    private long _last = Random.Shared.NextInt64();

    public NodeRequests(MeshNode node)
    {
        _node = node;
        _asks = node.Subscribers.Take(RequestFrame.AskTopic, TakeAsk);
        _answers = node.Subscribers.Take(RequestFrame.AnswerTopic, TakeAnswer);
        _changes = node.WatchMembership();
        _watching = Task.Run(WatchAsync);
        _ = AnnounceAsync("", isAnswered: true);
    }

    /// <exception cref="ArgumentOutOfRangeException">The deadline is not positive, or longer than a timer supports.</exception>
    public static void CheckDeadline(TimeSpan deadline)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(deadline, TimeSpan.Zero);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(deadline, _deadlineMax);
    }

    /// <summary>Starts answering a topic.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="take">Takes over a request on the transport's thread, or returns <see langword="false"/> if there is no room.</param>
    /// <param name="isAnnounced">Whether to announce it to the other nodes, so that <see cref="RespondersAsync"/> finds this one.</param>
    /// <exception cref="InvalidOperationException">The topic is already answered.</exception>
    public void Respond(string topic, Func<InboundRequest, bool> take, bool isAnnounced = true)
    {
        if (!_responders.TryAdd(topic, take))
        {
            throw new InvalidOperationException($"This node already answers requests of topic '{topic}'.");
        }

        _ = isAnnounced ? AnnounceAsync(topic, isAnswered: true) : Task.CompletedTask;
    }

    /// <summary>Stops answering a topic.</summary>
    public void Unrespond(string topic)
    {
        if (_responders.TryRemove(topic, out _))
        {
            _ = AnnounceAsync(topic, isAnswered: false);
        }
    }

    /// <summary>Cancels the handlers of a topic.</summary>
    public void End(string topic)
    {
        foreach (var request in _open.Values.Where(request => request.Topic == topic))
        {
            request.End();
        }
    }

    /// <summary>Whether a member is known to answer a topic; with an empty topic, to support requests.</summary>
    public bool Announces(MemberId member, string topic)
        => member == _node.Membership.Self.Id
            ? topic.Length == 0 || _responders.ContainsKey(topic)
            : _node.ClusterState.Of(member)?.Find(KeyPrefix + topic) is not null;

    /// <summary>Returns the present members that are known to answer a topic, including this node.</summary>
    public IReadOnlyList<MemberId> Responders(string topic) => [.. _node.Membership.Members.Where(member => member.IsPresent && Announces(member.Id, topic)).Select(static member => member.Id)];

    /// <summary>Returns the alive members that answer a topic. Waits for a moment if members are new, because their key-values may still be on the way.</summary>
    public async ValueTask<IReadOnlyList<MemberId>> RespondersAsync(string topic, TimeSpan deadline, CancellationToken cancellationToken)
    {
        IReadOnlyList<MemberId> Find() => [.. _node.Membership.Members.Where(member => member.Status is MemberStatus.Alive && Announces(member.Id, topic)).Select(static member => member.Id)];

        if (Find() is { Count: > 0 } known)
        {
            return known;
        }

        await WaitForNewsAsync(() => Find().Count > 0, _node.Membership.Members, deadline, cancellationToken).ConfigureAwait(false);
        return Find();
    }

    /// <summary>Sends a request and waits for the answer.</summary>
    /// <exception cref="OperationCanceledException">Canceled; the handler is notified.</exception>
    public async Task<RequestAnswer> AskAsync(MemberId target, string topic, ReadOnlyMemory<byte> body, TimeSpan deadline, CancellationToken cancellationToken)
    {
        CheckDeadline(deadline);
        cancellationToken.ThrowIfCancellationRequested();
        if (body.Length > _node.Options.Limits.PayloadBytesMax(Profile.Control))
        {
            return new RequestAnswer(RequestOutcome.NotSent, false, FailureReason.TooLarge);
        }

        if (!Announces(target, ""))
        {
            // A node of an older version would deliver the request to subscribers of all topics, and never answer.
            var start = Stopwatch.GetTimestamp();
            await WaitForNewsAsync(() => Announces(target, ""), _node.Membership.Members.Where(member => member.Id == target), deadline, cancellationToken).ConfigureAwait(false);
            deadline -= TimeSpan.FromTicks(Math.Min(Stopwatch.GetElapsedTime(start).Ticks, deadline.Ticks / 2));
            if (!Announces(target, ""))
            {
                return !_node.Membership.TryGet(target, out var member) ? new RequestAnswer(RequestOutcome.UnknownNode, false, FailureReason.UnknownNode)
                    : member.IsPresent ? new RequestAnswer(RequestOutcome.NoHandler, false, FailureReason.NoSubscriber)
                    : new RequestAnswer(RequestOutcome.NodeDead, false, FailureReason.NodeDead);
            }
        }

        // Four events can end the wait, in any order. The first one counts:
        //   the answer                               TakeAnswer
        //   the request was refused, or not sent     FollowAsync
        //   the target's process is gone             WatchAsync
        //   the deadline                             AwaitedAnswer
        var correlation = (ulong)Interlocked.Increment(ref _last);

        // The generation is read before the send: once another process has replaced the target's, no answer will come, see WatchAsync.
        var pending = new AwaitedAnswer(target, GenerationOf(target));
        var isTaken = false;
        _pending[correlation] = pending;
        try
        {
            // Waits for the answer only: the acknowledgement of the request adds nothing, and one wait costs half of two.
            var sending = FollowAsync(SendAsync(target, RequestFrame.AskTopic, new RequestFrame(RequestKind.Ask, correlation, deadline, topic, body), topic, deadline, cancellationToken), pending);
            var answer = await pending.WaitAsync(sending, deadline, cancellationToken).ConfigureAwait(false);
            isTaken = true;
            return answer;
        }
        catch (OperationCanceledException)
        {
            _ = SendAsync(target, RequestFrame.AskTopic, new RequestFrame(RequestKind.Cancel, correlation, default, "", default), topic, deadline: null, CancellationToken.None).AsTask();
            throw;
        }
        finally
        {
            _pending.TryRemove(correlation, out _);
            if (!isTaken && !pending.TrySetCanceled(CancellationToken.None))
            {
                pending.Task.Result.Dispose(); // it arrived after the wait had ended
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        _asks.Dispose();
        _answers.Dispose();
        _changes.Dispose();
        await _watching.ConfigureAwait(false);
        foreach (var request in _open.Values)
        {
            request.End();
        }
    }

    /// <summary>Sends an answer, and disposes of the request. The body is copied before this returns. Does not wait for delivery.</summary>
    internal void Answer(InboundRequest request, RequestKind kind, ReadOnlyMemory<byte> body)
    {
        var longest = _node.Options.Limits.PayloadBytesMax(Profile.Control);
        if (body.Length > longest)
        {
            (kind, body) = (RequestKind.Failed, Encoding.UTF8.GetBytes($"{typeof(InvalidOperationException).FullName}\nThe answer has {body.Length} bytes; Limits:ControlBytes allows {longest}."));
        }

        _ = SendAsync(request.Message.From, RequestFrame.AnswerTopic, new RequestFrame(kind, request.Key.Correlation, default, "", body), request.Topic, deadline: null, CancellationToken.None).AsTask();
        request.Dispose();
    }

    /// <summary>Removes a finished request.</summary>
    internal void Forget(InboundRequest request) => _open.TryRemove(new(request.Key, request));

    /// <summary>Ends the wait if the request was not delivered. The answer may arrive before the acknowledgement of the request.</summary>
    /// <remarks>Continues on the transport's thread, where the acknowledgement arrives, and must not block it. Add nothing here; the requester's code runs elsewhere.</remarks>
    private static async Task FollowAsync(ValueTask<SendResult> sending, AwaitedAnswer pending)
    {
        try
        {
            if (Explain(await sending.ConfigureAwait(false)) is { } failure)
            {
                pending.TrySetResult(failure);
            }
        }
        catch (OperationCanceledException)
        {
            // The requester has canceled the request itself.
        }
    }

    private static RequestAnswer? Explain(in SendResult sent) => sent switch
    {
        { Outcome: Outcome.Delivered } => null,
        { Outcome: Outcome.Rejected, Reason: FailureReason.NoSubscriber } => new RequestAnswer(RequestOutcome.NoHandler, false, sent.Reason),
        { Outcome: Outcome.Rejected, Reason: FailureReason.UnknownNode } => new RequestAnswer(RequestOutcome.UnknownNode, false, sent.Reason),
        { Outcome: Outcome.Rejected, Reason: FailureReason.NodeDead } => new RequestAnswer(RequestOutcome.NodeDead, false, sent.Reason),
        { Outcome: Outcome.Rejected, Reason: FailureReason.DeadlinePassed } => new RequestAnswer(RequestOutcome.DeadlinePassed, false, sent.Reason),
        { Outcome: Outcome.Rejected } => new RequestAnswer(RequestOutcome.NotSent, false, sent.Reason),
        { Reason: FailureReason.NodeDead or FailureReason.PeerRestarted } => new RequestAnswer(RequestOutcome.NodeDead, true, sent.Reason),
        { Reason: FailureReason.DeadlinePassed } => new RequestAnswer(RequestOutcome.DeadlinePassed, true, sent.Reason),
        _ => new RequestAnswer(RequestOutcome.NotSent, true, sent.Reason),
    };

    /// <summary>Sends a frame on the lane of the user's topic, so that requests of one topic do not wait for those of another.</summary>
    private async ValueTask<SendResult> SendAsync(MemberId target, string messageTopic, RequestFrame frame, string topic, TimeSpan? deadline, CancellationToken cancellationToken)
    {
        var bytes = ArrayPool<byte>.Shared.Rent(RequestFrame.HeaderBytesMax + frame.Body.Length);
        var header = frame.WriteHeader(bytes);
        frame.Body.CopyTo(bytes.AsMemory(header));
        var settings = new SendSettings(deadline, Lane: MessageLanes.OfTopic(topic, _node.Options.Backends.Quic.DataLanes)) { ContinuesInline = true, TracedTopic = frame.TracedTopic };
        var result = await _node.SendAsync(target, bytes.AsMemory(0, header + frame.Body.Length), Profile.Control, messageTopic, settings, cancellationToken).ConfigureAwait(false);

        // Not returned if the send throws: the transport may still read the buffer.
        ArrayPool<byte>.Shared.Return(bytes);
        return result;
    }

    private async Task AnnounceAsync(string topic, bool isAnswered)
    {
        try
        {
            var result = isAnswered
                ? await _node.SetStateAsync(KeyPrefix + topic, topic.Length == 0 ? Encoding.UTF8.GetBytes(MemberVersion.Own) : default).ConfigureAwait(false)
                : await _node.DeleteStateAsync(KeyPrefix + topic).ConfigureAwait(false);
            if (result == StateWriteResult.OverQuota)
            {
                _node.LogUnannounced(topic);
            }
        }
        catch (ObjectDisposedException)
        {
        }
    }

    /// <summary>Waits for key-values that may be on the way, unless all of these members have been known for a while. On a busy machine they take seconds, so the wait may use half of the request's deadline.</summary>
    private async Task WaitForNewsAsync(Func<bool> isKnown, IEnumerable<Member> members, TimeSpan deadline, CancellationToken cancellationToken)
    {
        var view = _node.Membership;
        if (!members.Any(member => member.IsPresent && _node.WallClock.GetUtcNow() - view.Since(member) < _newFor))
        {
            return;
        }

        using var feed = _node.WatchState(KeyPrefix);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(TimeSpan.FromTicks(Math.Clamp(deadline.Ticks / 2, _newsPatience.Ticks, _newFor.Ticks)));
        try
        {
            while (!isKnown() && await feed.Changes.WaitToReadAsync(patience.Token).ConfigureAwait(false))
            {
                _ = feed.Changes.TryRead(out _);
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
        }
    }

    private ulong GenerationOf(MemberId id) => _node.Membership.TryGet(id, out var member) ? member.Generation.Value : 0;

    private RefusalReason? TakeAsk(InboundMessage message)
    {
        if (!RequestFrame.TryRead(message.Payload, out var frame))
        {
            message.Dispose();
            return RefusalReason.NoSubscriber;
        }

        if (frame.Kind == RequestKind.Cancel)
        {
            if (_open.TryGetValue((message.From, frame.Correlation), out var abandoned))
            {
                abandoned.Abandon();
            }

            message.Dispose();
            return null;
        }

        if (frame.Kind != RequestKind.Ask || !_responders.TryGetValue(frame.Topic, out var take))
        {
            message.Dispose();
            return RefusalReason.NoSubscriber;
        }

        var request = new InboundRequest(this, message, frame);

        // Added before the request is handed over: when take returns, the handler may already have answered and removed it.
        _open[request.Key] = request;
        if (take(request))
        {
            return null;
        }

        request.Dispose();
        return RefusalReason.SubscriberFull;
    }

    private RefusalReason? TakeAnswer(InboundMessage message)
    {
        // Accepted only from the node that was asked, because numbers can be guessed.
        if (RequestFrame.TryRead(message.Payload, out var frame) && frame.Kind is RequestKind.Answer or RequestKind.Failed or RequestKind.Unreadable or RequestKind.Refused && _pending.TryGetValue(frame.Correlation, out var pending) && pending.Target == message.From
            && pending.TrySetResult(AnswerOf(message, frame)))
        {
            return null;
        }

        message.Dispose(); // too late, not for this node, or of a kind that only newer nodes know
        return null;
    }

    private static RequestAnswer AnswerOf(InboundMessage message, in RequestFrame frame) => frame.Kind switch
    {
        RequestKind.Answer => new RequestAnswer(RequestOutcome.Answered, true, FailureReason.None, message, frame.Body),
        RequestKind.Unreadable => new RequestAnswer(RequestOutcome.Unreadable, false, FailureReason.None, message, frame.Body),
        RequestKind.Refused => new RequestAnswer(RequestOutcome.NotSent, false, FailureReason.Stopping, message),
        _ => new RequestAnswer(RequestOutcome.Failed, true, FailureReason.None, message, frame.Body),
    };

    /// <summary>Ends requests to processes that are gone. Checks all pending requests after each change, since changes may be lost while this is slow.</summary>
    private async Task WatchAsync()
    {
        while (await _changes.Changes.WaitToReadAsync().ConfigureAwait(false))
        {
            while (_changes.Changes.TryRead(out _))
            {
            }

            var view = _node.Membership;
            foreach (var pending in _pending.Values)
            {
                if (!view.TryGet(pending.Target, out var member) || member.Status is MemberStatus.Dead or MemberStatus.Left || member.Generation.Value != pending.Generation)
                {
                    pending.TrySetResult(new RequestAnswer(RequestOutcome.NodeDead, true, FailureReason.NodeDead));
                }
            }
        }
    }
}
