using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Engine.State;
using Chirps.Node.Links;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Requests;

/// <summary>
/// Requests and answers between nodes, as Control messages on two internal topics.
/// The acknowledgement of a request's message tells whether the request was accepted, so only answers need another message.
/// </summary>
/// <remarks>A node has one: <see cref="INodeContext.Requests"/>.</remarks>
internal sealed class NodeRequests : IAsyncDisposable
{
    /// <summary>
    /// Prefix of the keys that announce which topics a node answers. The key without a topic announces that the node supports requests, with the <see cref="MemberVersion"/> as its value.
    /// </summary>
    internal const string KeyPrefix = "chirps.answers/";

    /// <summary>How long a member counts as new: its key-values may arrive later than the member itself.</summary>
    private static readonly TimeSpan _newFor = TimeSpan.FromSeconds(5);

    /// <summary>The shortest wait for the key-values of new members.</summary>
    private static readonly TimeSpan _announcementWaitMin = TimeSpan.FromSeconds(1);

    /// <summary>The longest wait that a timer supports.</summary>
    private static readonly TimeSpan _deadlineMax = TimeSpan.FromMilliseconds(int.MaxValue);

    private readonly MeshNode _node;
    private readonly RequestTable<PendingRequest> _pending;
    private readonly OpenRequests _open;
    private readonly RequestCycles _cycles;
    private readonly ConcurrentDictionary<string, Func<InboundRequest, bool>> _responders = new(StringComparer.Ordinal);

    /// <summary>Whether a topic is announced, or its announcement was withdrawn. One that was never announced has no entry.</summary>
    private readonly ConcurrentDictionary<string, bool> _offers = new(StringComparer.Ordinal);

    private readonly ConcurrentDictionary<MemberId, AskedMember> _asked = new();
    private readonly IDisposable _asks;
    private readonly IDisposable _answers;
    private readonly MembershipFeed _changes;
    private readonly Task _watching;

    public NodeRequests(MeshNode node)
    {
        (_node, _open) = (node, new OpenRequests(node.Log));
        _pending = new(
            RequestTable<PendingRequest>.CapacityMax,
            expired: static request => request.Complete(new RequestAnswer(RequestOutcome.DeadlinePassed, true)),
            stopped: static request => request.Complete(new RequestAnswer(RequestOutcome.NotSent, true, FailureReason.Stopping)),
            node.Log)
        {
            SendResultMilliseconds = 200,
        };
        _cycles = new RequestCycles(node, this, _open);
        node.Ended.UnsafeRegister(_ => _pending.Dispose(), null);
        _asks = node.Subscribers.Take(RequestFrame.AskTopic, TakeAsk);
        _answers = node.Subscribers.Take(RequestFrame.AnswerTopic, TakeAnswer);
        _changes = node.WatchMembership();
        _watching = Task.Run(() => LoopGuard.RunAsync("Ending requests to dead members", _ => WatchAsync(), _node.Log, TimeProvider.System, CancellationToken.None));
        _ = AnnounceAsync("", isAnswered: true);
    }

    public ILogger Log => _node.Log;

    /// <summary>Whether no more answers can arrive, because the node has left or stops.</summary>
    public bool HasEnded => _pending.IsDisposed || _node.Ended.IsCancellationRequested;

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

        if (isAnnounced)
        {
            Offer(topic, isOffered: true);
        }
    }

    /// <summary>Announces a topic that this node answers, or withdraws the announcement. Direct requests are accepted either way. Calls for one topic must not overlap.</summary>
    public void Offer(string topic, bool isOffered)
    {
        var wasOffered = _offers.GetValueOrDefault(topic);
        _offers[topic] = isOffered;
        if (isOffered != wasOffered)
        {
            _ = AnnounceAsync(topic, isOffered);
        }
    }

    /// <summary>Stops answering a topic.</summary>
    public void Unrespond(string topic)
    {
        Offer(topic, isOffered: false);
        _offers.TryRemove(topic, out _);
        _responders.TryRemove(topic, out _);
    }

    /// <summary>Whether a member is known to answer a topic; with an empty topic, to support requests.</summary>
    public bool Announces(MemberId member, string topic) => Announces(member, topic, KeyPrefix + topic);

    /// <summary>Returns the number of this node's requests, of all topics, that wait for the answer of a member.</summary>
    public int OpenAt(MemberId member) => _asked.TryGetValue(member, out var asked) ? asked.Open : 0;

    /// <inheritdoc cref="AskedMember.IsFailing"/>
    public bool IsFailing(MemberId member, string topic) => _asked.TryGetValue(member, out var asked) && asked.IsFailing(topic, Environment.TickCount64);

    /// <summary>Returns the alive and suspect members that answer a topic.</summary>
    public List<MemberId> Responders(string topic)
    {
        var (key, responders) = (KeyPrefix + topic, new List<MemberId>());
        foreach (var member in _node.Membership.Members)
        {
            if (member.IsPresent && Announces(member.Id, topic, key))
            {
                responders.Add(member.Id);
            }
        }

        // The work that a stopping node finishes may need its own responder.
        if (responders.Count == 0 && _offers.ContainsKey(topic))
        {
            responders.Add(_node.Membership.Self.Id);
        }

        return responders;
    }

    /// <summary>The same, but waits for a moment if there are none and members are new, because their key-values may still be on the way.</summary>
    public async ValueTask<List<MemberId>> RespondersAsync(string topic, TimeSpan deadline, CancellationToken cancellationToken)
    {
        var known = Responders(topic);
        if (known.Count > 0)
        {
            return known;
        }

        await WaitForResponderAsync(topic, deadline, cancellationToken).ConfigureAwait(false);
        return Responders(topic);
    }

    /// <summary>Sends a request without headers, and waits for the answer.</summary>
    /// <exception cref="OperationCanceledException">Canceled; the handler is notified.</exception>
    public async Task<RequestAnswer> AskAsync(MemberId target, string topic, ReadOnlyMemory<byte> body, TimeSpan deadline, CancellationToken cancellationToken)
    {
        var request = Ask(target, topic, body, headers: null, deadline, cancellationToken);
        await request.Completion.ConfigureAwait(false);
        return request.TakeAnswer();
    }

    /// <summary>Sends a request. Its body is copied before this returns.</summary>
    /// <exception cref="OperationCanceledException">The token is already canceled.</exception>
    public PendingRequest Ask(MemberId target, string topic, ReadOnlyMemory<byte> body, byte[]? headers, TimeSpan deadline, CancellationToken cancellationToken)
    {
        CheckDeadline(deadline);
        cancellationToken.ThrowIfCancellationRequested();
        var request = PendingRequest.Rent(target, topic);
        if (body.Length + FrameCodec.BytesOfHeaders(headers) > _node.Options.Limits.PayloadBytesMax(Profile.Control))
        {
            request.Complete(new RequestAnswer(RequestOutcome.NotSent, false, FailureReason.TooLarge));
            return request;
        }

        if (FindSupporting(target) is { } asked)
        {
            request.CountAt(asked);
            SendAsk(request, body, headers, deadline, cancellationToken);
        }
        else
        {
            _ = SendWhenSupportedAsync(request, body.ToArray(), headers, deadline, cancellationToken);
        }

        request.CancelWith(this, cancellationToken);
        return request;
    }

    public async ValueTask DisposeAsync()
    {
        _asks.Dispose();
        _answers.Dispose();
        _changes.Dispose();
        await _watching.ConfigureAwait(false);
        _open.Dispose();
        _pending.Dispose();
        _responders.Clear(); // a stopped node must not keep the services of its host alive
    }

    /// <summary>Ends a request that its requester has canceled, and notifies the handler.</summary>
    internal void Cancel(ulong number)
    {
        if (_pending.Take(number) is { } request)
        {
            OutgoingFrame.Send(_node, request.Target, new RequestFrame(RequestKind.Cancel, number, default, "", default), SettingsFor(request.Topic), requester: null, CancellationToken.None);
            request.Complete(answer: null);
        }
    }

    /// <summary>Processes the result of a request's message. The answer may have arrived before it.</summary>
    internal void EndSend(ulong number, in SendResult result)
    {
        if (RequestAnswer.OfFailedSend(result) is { } failure)
        {
            _pending.Take(number)?.Complete(failure);
        }
        else
        {
            _pending.MarkDelivered(number);
        }
    }

    /// <summary>Sends an answer, and disposes of the request. The body is copied before this returns. Does not wait for delivery.</summary>
    internal void Answer(InboundRequest request, RequestKind kind, ReadOnlyMemory<byte> body, string detail)
    {
        var own = _node.Options.Limits.ControlBytes;
        var longest = _node.Connections.TryGetLink(request.Message.From, out var link) ? Math.Min(own, link.PayloadBytesMax) : own;
        if (body.Length > longest)
        {
            var limit = longest < own ? $"Limits:ControlBytes of {request.Message.From}" : "Limits:ControlBytes";
            (kind, body) = (RequestKind.Failed, Encoding.UTF8.GetBytes($"{typeof(InvalidOperationException).FullName}\nThe answer has {body.Length} bytes; {limit} allows {longest}."));
        }

        var frame = new RequestFrame(kind, request.Key.Correlation, default, detail, body);
        OutgoingFrame.Send(_node, request.Message.From, frame, SettingsFor(request.Topic) with { IsAnswer = true }, requester: null, CancellationToken.None);
        request.Dispose();
    }

    /// <summary>Fails a request that still waits in the queue of its responder.</summary>
    internal void FailInCycle(MemberId from, ulong number, string topic, string cycle)
    {
        var frame = new RequestFrame(RequestKind.Failed, number, default, RequestFrame.CycleDetail, Encoding.UTF8.GetBytes(cycle));
        OutgoingFrame.Send(_node, from, frame, SettingsFor(topic) with { IsAnswer = true }, requester: null, CancellationToken.None);
    }

    /// <summary>Returns whether a request of this node still waits for its answer.</summary>
    internal bool IsPending(ulong number, MemberId target) => _pending.Find(number, target) is not null;

    /// <summary>Removes a finished request.</summary>
    internal void Forget(InboundRequest request) => _open.Remove(request);

    private bool Announces(MemberId member, string topic, string key)
    {
        if (member == _node.Membership.Self.Id)
        {
            return topic.Length == 0 || _offers.GetValueOrDefault(topic);
        }

        return _node.ClusterState.Of(member)?.Find(key) is not null;
    }

    private Task WaitForResponderAsync(string topic, TimeSpan deadline, CancellationToken cancellationToken)
        => WaitForAnnouncementAsync(() => Responders(topic).Count > 0, _node.Membership.Members, deadline, cancellationToken);

    /// <summary>Returns a member if it supports requests. A node of an older version would deliver a request to the subscribers of all topics, and never answer.</summary>
    private AskedMember? FindSupporting(MemberId target)
    {
        if (_asked.TryGetValue(target, out var asked) && asked.Generation == GenerationOf(target))
        {
            return asked;
        }

        var state = _node.ClusterState.Of(target);
        if (state?.Find(KeyPrefix) is null && target != _node.Membership.Self.Id)
        {
            return null;
        }

        asked = _asked.GetOrAdd(target, static _ => new AskedMember());
        asked.Generation = state?.Generation.Value ?? 0;
        return asked;
    }

    /// <returns>The number of the request; 0 if it was not sent.</returns>
    private ulong SendAsk(PendingRequest request, ReadOnlyMemory<byte> body, byte[]? headers, TimeSpan timeout, CancellationToken cancellationToken)
    {
        // Read first: a request that is in the table can end, and its pooled object can be reused.
        var (target, topic) = (request.Target, request.Topic);
        var number = _pending.Add(request, target, DeadlineTimer.After(timeout), GenerationOf(target));
        if (number == 0)
        {
            request.Complete(new RequestAnswer(RequestOutcome.NotSent, false, _pending.IsDisposed ? FailureReason.Stopping : FailureReason.QueueFull));
            return 0;
        }

        var frame = new RequestFrame(RequestKind.Ask, number, timeout, topic, body);
        if (InboundRequest.HandledBy(this) is { } handling && frame.TracedTopic is not null)
        {
            _cycles.Add(handling, target, topic, number);
        }

        OutgoingFrame.Send(_node, target, frame, SettingsFor(topic) with { Deadline = timeout, Headers = headers }, this, cancellationToken);
        return number;
    }

    /// <summary>Sends a request to a member that is not known to support requests, if its key-values show in time that it does.</summary>
    private async Task SendWhenSupportedAsync(PendingRequest request, byte[] body, byte[]? headers, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var (start, target) = (Stopwatch.GetTimestamp(), request.Target);
        try
        {
            var members = _node.Membership.Members.Where(member => member.Id == target);
            await WaitForAnnouncementAsync(() => FindSupporting(target) is not null, members, timeout, cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            request.Complete(answer: null);
            return;
        }

        if (FindSupporting(target) is { } asked)
        {
            request.CountAt(asked);
            var waited = TimeSpan.FromTicks(Math.Min(Stopwatch.GetElapsedTime(start).Ticks, timeout.Ticks / 2));
            var number = SendAsk(request, body, headers, timeout - waited, cancellationToken);
            if (cancellationToken.IsCancellationRequested)
            {
                Cancel(number); // the token's callback may have run before the request had a number
            }

            return;
        }

        var reason = FailureReason.UnknownNode;
        if (_node.Membership.TryGet(target, out var member))
        {
            reason = member.IsPresent ? FailureReason.NoSubscriber : FailureReason.NodeDead;
        }

        request.Complete(RequestAnswer.OfFailedSend(SendResult.Rejected(HasEnded ? FailureReason.Stopping : reason)));
    }

    /// <summary>Frames use the lane of the user's topic, so that requests of one topic do not wait for those of another.</summary>
    private SendSettings SettingsFor(string topic) => new(Lane: MessageLanes.OfTopic(topic, _node.Options.Backends.Quic.DataLanes));

    private async Task AnnounceAsync(string topic, bool isAnswered)
    {
        try
        {
            var value = topic.Length == 0 ? Encoding.UTF8.GetBytes(MemberVersion.Own) : [];
            var result = isAnswered
                ? await _node.SetStateAsync(KeyPrefix + topic, value).ConfigureAwait(false)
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

    /// <summary>
    /// Waits for key-values that may be on the way, unless all of these members have been known for a while. On a busy machine they take seconds, so the wait may use half of the request's deadline.
    /// </summary>
    private async Task WaitForAnnouncementAsync(Func<bool> isKnown, IEnumerable<Member> members, TimeSpan deadline, CancellationToken cancellationToken)
    {
        var view = _node.Membership;
        if (HasEnded || !members.Any(member => member.IsPresent && _node.WallClock.GetUtcNow() - view.Since(member) < _newFor))
        {
            return;
        }

        using var feed = _node.WatchState(KeyPrefix);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(TimeSpan.FromTicks(Math.Clamp(deadline.Ticks / 2, _announcementWaitMin.Ticks, _newFor.Ticks)));
        try
        {
            while (!isKnown() && await feed.Changes.WaitToReadAsync(timeout.Token).ConfigureAwait(false))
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
            _open.Abandon(message.From, frame.Correlation);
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
        _open.Add(request);
        if (take(request))
        {
            return null;
        }

        request.Dispose();
        return RefusalReason.SubscriberFull;
    }

    private RefusalReason? TakeAnswer(InboundMessage message)
    {
        var answer = RequestFrame.TryRead(message.Payload, out var frame) ? RequestAnswer.Of(message, frame) : null;
        if (answer is not null && _pending.Take(frame.Correlation, message.From) is { } request)
        {
            request.Complete(answer);
        }
        else
        {
            message.Dispose(); // too late, not for this node, or of a kind that only newer nodes know
        }

        return null;
    }

    /// <summary>Ends requests to processes that are gone. Checks all pending requests after each change, since changes may be lost while this is slow.</summary>
    private async Task WatchAsync()
    {
        while (await _changes.Changes.WaitToReadAsync().ConfigureAwait(false))
        {
            while (_changes.Changes.TryRead(out _))
            {
            }

            _pending.TakeLost(_node, static request => request.Complete(new RequestAnswer(RequestOutcome.NodeDead, true, FailureReason.NodeDead)));
            _asked.RemoveForgotten(_node.Membership);
        }
    }
}
