using System.Runtime.CompilerServices;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

public sealed partial class IggyClient
{
    /// <summary>The partition in responses to polls of a partition that the group member no longer owns (VSR).</summary>
    private const uint NotOwned = uint.MaxValue;

    /// <summary>How long a server may take to recognize a new group member.</summary>
    private static readonly TimeSpan _joinPatience = TimeSpan.FromSeconds(5);

    /// <summary>Extra time for the response to a waiting poll.</summary>
    private static readonly TimeSpan _waitMargin = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan _joinPause = TimeSpan.FromMilliseconds(20);

    /// <summary>Sends one message.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partitioning">How the partition is chosen.</param>
    /// <param name="message">The message. Its memory must not change until the send has completed.</param>
    /// <param name="cancellationToken">Stops waiting for the response; the message may still be stored.</param>
    /// <returns>The position of the message, or <see langword="null"/> if the server does not report it (classic servers).</returns>
    /// <exception cref="IggyException">The server rejected the request or did not respond; see <see cref="IggyException.MayHaveTakenEffect"/>.</exception>
    public ValueTask<SendPlace?> SendAsync(IggyIdentifier stream, IggyIdentifier topic, Partitioning partitioning, IggyMessage message, CancellationToken cancellationToken = default)
        => SendAsync(new SendBody(stream, topic, partitioning, message, Now()), cancellationToken);

    /// <summary>Sends several messages to one partition, atomically.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partitioning">How the partition is chosen.</param>
    /// <param name="messages">At least one message. Their memory must not change until the send has completed.</param>
    /// <param name="cancellationToken">Stops waiting for the response; the messages may still be stored.</param>
    /// <returns>The position of the first message, or <see langword="null"/> if the server does not report it (classic servers).</returns>
    /// <exception cref="IggyException">The server rejected the request or did not respond; see <see cref="IggyException.MayHaveTakenEffect"/>.</exception>
    public ValueTask<SendPlace?> SendAsync(IggyIdentifier stream, IggyIdentifier topic, Partitioning partitioning, ReadOnlyMemory<IggyMessage> messages, CancellationToken cancellationToken = default)
        => SendAsync(new SendBody(stream, topic, partitioning, messages, Now()), cancellationToken);

    /// <summary>Polls messages. Returns immediately, with an empty result if there are none.</summary>
    /// <param name="consumer">The consumer or group that polls.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition; <see langword="null"/> for partition 0, or for a group member the next partition that it owns.</param>
    /// <param name="strategy">Where to start.</param>
    /// <param name="count">Maximum number of messages.</param>
    /// <param name="autoCommit">Whether the server stores the last returned offset before it responds.</param>
    /// <param name="cancellationToken">Stops waiting for the response.</param>
    /// <returns>The messages; dispose them after use.</returns>
    /// <exception cref="IggyException">The server rejected the request, did not respond, or returned a message with a wrong checksum.</exception>
    public ValueTask<PolledMessages> PollAsync(
        IggyConsumer consumer,
        IggyIdentifier stream,
        IggyIdentifier topic,
        uint? partition,
        PollingStrategy strategy,
        int count,
        bool autoCommit = false,
        CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        var request = new PollRequest(consumer, stream, topic, partition, strategy, (uint)count, autoCommit);
        return consumer.IsGroup && partition is null ? PollOwnAsync(request, cancellationToken) : PollAsync(request, _core.DeadlineIn(_timeout), cancellationToken);
    }

    /// <summary>Writes the messages of a partition that the server holds in memory to disk.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="topic">The topic.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="fsync">Whether the server responds only after the data is on stable storage.</param>
    /// <param name="cancellationToken">Stops waiting for the response.</param>
    /// <exception cref="IggyException"><see cref="IggyStatus.FeatureUnavailable"/> from servers that speak VSR.</exception>
    public ValueTask FlushAsync(IggyIdentifier stream, IggyIdentifier topic, uint partition, bool fsync, CancellationToken cancellationToken = default)
        => CallRetiredAsync(IggyCommand.FlushUnsavedBuffer, new FlushRequest(stream, topic, partition, fsync), cancellationToken);

    /// <summary>Returns the position of a consumer.</summary>
    /// <returns>The offset, or <see langword="null"/> if none is stored or the stream, topic, partition or group does not exist.</returns>
    public async ValueTask<OffsetInfo?> GetOffsetAsync(IggyConsumer consumer, IggyIdentifier stream, IggyIdentifier topic, uint? partition, CancellationToken cancellationToken = default)
    {
        ResponseLease response;
        try
        {
            response = await CallAboutAsync(IggyCommand.GetConsumerOffset, new GetOffsetRequest(consumer, stream, topic, partition), new RouteRequest(stream, topic, partition ?? 0), cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status is IggyStatus.StreamNotFound or IggyStatus.TopicNotFound or IggyStatus.PartitionNotFound or IggyStatus.GroupNotFound)
        {
            // Servers 0.10 return an error instead of an empty response.
            return null;
        }

        var reader = new WireReader(response.Payload);
        var read = Answers.OffsetOrNone(ref reader, response.Dialect.Bodies, out var offset) && reader.IsEmpty;
        response.Return();
        return read ? offset : throw IggyException.Malformed(IggyCommand.GetConsumerOffset);
    }

    /// <summary>Stores the last processed offset of a consumer. <see cref="PollingStrategy.Next"/> continues after it.</summary>
    /// <exception cref="IggyException"><see cref="IggyStatus.InvalidOffset"/> if the offset is above the newest message.</exception>
    public async ValueTask StoreOffsetAsync(IggyConsumer consumer, IggyIdentifier stream, IggyIdentifier topic, uint? partition, ulong offset, CancellationToken cancellationToken = default)
        => (await CallAboutAsync(IggyCommand.StoreConsumerOffset, new StoreOffsetRequest(consumer, stream, topic, partition, offset), new RouteRequest(stream, topic, partition ?? 0), cancellationToken).ConfigureAwait(false)).Return();

    /// <summary>Deletes the stored offset of a consumer.</summary>
    /// <exception cref="IggyException"><see cref="IggyStatus.ConsumerOffsetNotFound"/> if none is stored.</exception>
    public async ValueTask DeleteOffsetAsync(IggyConsumer consumer, IggyIdentifier stream, IggyIdentifier topic, uint? partition, CancellationToken cancellationToken = default)
        => (await CallAboutAsync(IggyCommand.DeleteConsumerOffset, new DeleteOffsetRequest(consumer, stream, topic, partition), new RouteRequest(stream, topic, partition ?? 0), cancellationToken).ConfigureAwait(false)).Return();

    /// <summary>Returns the partitions that a group member may poll (VSR).</summary>
    internal ValueTask<GroupAssignment?> SyncGroupAsync(GroupTarget group, CancellationToken cancellationToken)
        => CallAsync<GroupTarget, GroupAssignment?>(IggyCommand.SyncGroup, group, Answers.AssignmentOrNone, cancellationToken);

    /// <summary>Whether the server supports polls that wait for messages.</summary>
    internal bool CanWait => _core.Current?.Dialect.Messages.HasContext ?? false;

    /// <summary>Waits until a partition has a message at or after an offset, or the time is up. Requires <see cref="CanWait"/>.</summary>
    internal async Task WaitAsync(IggyConsumer consumer, IggyIdentifier stream, IggyIdentifier topic, uint partition, ulong from, TimeSpan wait, CancellationToken cancellationToken)
    {
        var poll = new PollRequest(consumer, stream, topic, partition, PollingStrategy.FromOffset(from), 1, AutoCommit: false);
        var patience = new Patience((ulong)wait.TotalMicroseconds, (ulong)(wait + _waitMargin).TotalMicroseconds, 1, Patience.BytesMin);
        var body = new RequestBody<WaitingPollRequest>(new WaitingPollRequest(poll, patience));
        var response = await CallAboutAsync(IggyCommand.PollAndWait, body, new RouteRequest(stream, topic, partition), _core.DeadlineIn(wait + _waitMargin), cancellationToken).ConfigureAwait(false);
        response.Return();
    }

    /// <summary>Whether the server can report any change of its data.</summary>
    internal bool CanWaitForChange => CanWait && _core.Options.IsEmbedded;

    /// <summary>
    /// Returns the change number of the server as soon as it differs from <paramref name="seen"/>, or when the time is up.
    /// Requires <see cref="CanWaitForChange"/>.
    /// </summary>
    internal ValueTask<ulong> WaitForChangeAsync(ulong seen, TimeSpan wait)
        => WithTimeout(wait + _waitMargin).CallAsync<ChangeRequest, ulong>(IggyCommand.WaitForChange, new ChangeRequest(seen, (ulong)wait.TotalMicroseconds), Answers.Number, CancellationToken.None);

    /// <summary>Returns the current incarnation of a partition (0.12).</summary>
    internal ValueTask<PartitionRoute> GetRouteAsync(RouteRequest target, CancellationToken cancellationToken)
        => CallAsync<RouteRequest, PartitionRoute>(IggyCommand.GetRoute, target, Answers.Route, cancellationToken);

    /// <summary>Sends a command that protocol 0.12 removed. The embedded server still supports it; other servers are not asked.</summary>
    private async ValueTask CallRetiredAsync<T>(IggyCommand command, T request, CancellationToken cancellationToken)
        where T : IRequest<T>
    {
        var connection = await _core.ConnectionAsync(_core.DeadlineIn(_timeout), cancellationToken).ConfigureAwait(false);
        if (!connection.Dialect.Frames.Knows(command) && (await GetClusterAsync(cancellationToken).ConfigureAwait(false)).Name != ClusterInfo.EmbeddedName)
        {
            throw IggyException.Refused(command, IggyStatus.FeatureUnavailable);
        }

        await CallAsync(command, request, cancellationToken).ConfigureAwait(false);
    }

    private ValueTask<ResponseLease> CallAboutAsync<T>(IggyCommand command, T request, RouteRequest partition, CancellationToken cancellationToken)
        where T : IRequest<T>
        => CallAboutAsync(command, new RequestBody<T>(request), partition, _core.DeadlineIn(_timeout), cancellationToken);

    /// <summary>
    /// Sends a request about one partition. In dialects with incarnations, the request names the expected one. If it is outdated,
    /// the request had no effect and is repeated with the current one.
    /// </summary>
    private async ValueTask<ResponseLease> CallAboutAsync<TBody>(IggyCommand command, TBody body, RouteRequest partition, long deadline, CancellationToken cancellationToken)
        where TBody : struct, IRequestBody
    {
        var connection = _failsAtOnce && _core.Current is null ? null : await _core.ConnectionAsync(deadline, cancellationToken).ConfigureAwait(false);
        if (connection?.Dialect.Messages.HasContext != true)
        {
            return await _core.CallAsync(command, body, deadline, cancellationToken, _failsAtOnce).ConfigureAwait(false);
        }

        try
        {
            return await CallRoutedAsync(command, body, partition, deadline, cancellationToken).ConfigureAwait(false);
        }
        catch (IggyException exception) when (exception.Status is IggyStatus.PartitionReplaced or IggyStatus.NotPrimary)
        {
            return await CallRoutedAsync(command, body, partition, deadline, cancellationToken).ConfigureAwait(false);
        }
    }

    private async ValueTask<ResponseLease> CallRoutedAsync<TBody>(IggyCommand command, TBody body, RouteRequest partition, long deadline, CancellationToken cancellationToken)
        where TBody : struct, IRequestBody
    {
        try
        {
            var call = await _router.BeginAsync(partition, Logins, context => _core.CallAsync(command, new RoutedBody<TBody>(body, context), deadline, cancellationToken, _failsAtOnce), cancellationToken).ConfigureAwait(false);
            return await call.ConfigureAwait(false);
        }
        catch (IggyException)
        {
            _router.Forget(partition);
            throw;
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<SendPlace?> SendAsync(SendBody body, CancellationToken cancellationToken)
    {
        var deadline = _core.DeadlineIn(_timeout);

        // Needs the connection first, even if that means waiting for it: the dialect determines how a message is sent.
        var messages = (_failsAtOnce ? _core.Current ?? throw _core.NotConnected() : await _core.ConnectionAsync(deadline, cancellationToken).ConfigureAwait(false)).Dialect.Messages;
        if (body.Partitioning.Kind != PartitioningKind.Partition && messages.RoutesAtClient)
        {
            body = body.To(await _router.PartitionAsync(body.Stream, body.Topic, body.Partitioning, cancellationToken).ConfigureAwait(false));
        }

        var response = messages.HasContext
            ? await CallAboutAsync(IggyCommand.SendMessages, body, new RouteRequest(body.Stream, body.Topic, body.Partitioning.Partition), deadline, cancellationToken).ConfigureAwait(false)
            : messages.SendsInTurn
            ? await SendInTurnAsync(body, deadline, cancellationToken).ConfigureAwait(false)
            : await _core.CallAsync(IggyCommand.SendMessages, body, deadline, cancellationToken, _failsAtOnce).ConfigureAwait(false);
        var read = SendPlace.TryRead(response.Payload, out var place);
        response.Return();
        return read ? place : throw IggyException.Malformed(IggyCommand.SendMessages);
    }

    /// <summary>
    /// Sends to servers 0.9, one at a time. These servers omit responses to sends in quick succession and give all of them the
    /// same number: with two outstanding sends, the client could confirm the wrong one. If a response does not arrive, the
    /// connection is closed, so that a late response is not matched to the next send.
    /// </summary>
    private async ValueTask<ResponseLease> SendInTurnAsync(SendBody body, long deadline, CancellationToken cancellationToken)
    {
        if (!await _core.SendTurn.WaitAsync(_core.TimeLeft(deadline), cancellationToken).ConfigureAwait(false))
        {
            throw IggyException.Late(IggyCommand.SendMessages, written: false);
        }

        // The connection that the send will most likely use. If a reconnect intervenes, this one has already ended.
        var connection = _core.Current;
        try
        {
            return await _core.CallAsync(IggyCommand.SendMessages, body, deadline, cancellationToken, _failsAtOnce).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is OperationCanceledException or IggyException { Failure: IggyFailure.DeadlinePassed, MayHaveTakenEffect: true })
        {
            connection?.Fail(new TimeoutException("A send was not answered, and a late response could be matched to the next send."));
            throw;
        }
        finally
        {
            _core.SendTurn.Release();
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<PolledMessages> PollAsync(PollRequest request, long deadline, CancellationToken cancellationToken)
    {
        var body = new RequestBody<PollRequest>(request);
        var response = HasContext
            ? await CallAboutAsync(IggyCommand.PollMessages, body, new RouteRequest(request.Stream, request.Topic, request.Partition ?? 0), deadline, cancellationToken).ConfigureAwait(false)
            : await _core.CallAsync(IggyCommand.PollMessages, body, deadline, cancellationToken).ConfigureAwait(false);
        var status = response.Dialect.Messages.TryReadPoll(response.Payload, _core.Options.VerifyChecksums, out var reply);
        if (status == IggyStatus.Ok)
        {
            return new PolledMessages(response, reply);
        }

        response.Return();
        throw IggyException.Malformed(IggyCommand.PollMessages, status);
    }

    /// <summary>
    /// Polls for a group member without naming a partition. Retries for a moment after a join, because servers 0.9 confirm it
    /// before they recognize the member.
    /// </summary>
    private async ValueTask<PolledMessages> PollOwnAsync(PollRequest request, CancellationToken cancellationToken)
    {
        var group = new GroupTarget(request.Stream, request.Topic, request.Consumer.Id);
        var deadline = _core.DeadlineIn(_timeout < _joinPatience ? _timeout : _joinPatience);
        while (true)
        {
            try
            {
                return await PollOwnOnceAsync(request, group, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException exception) when (exception.Status == IggyStatus.NotAMember && _core.Remembers(group) && _core.Options.Time.GetTimestamp() < deadline)
            {
                _router.Forget(group);
                await Task.Delay(_joinPause, _core.Options.Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Polls one of the member's partitions. If the server does not choose it, the client does.</summary>
    private async ValueTask<PolledMessages> PollOwnOnceAsync(PollRequest request, GroupTarget group, CancellationToken cancellationToken)
    {
        var deadline = _core.DeadlineIn(_timeout);
        var connection = await _core.ConnectionAsync(deadline, cancellationToken).ConfigureAwait(false);
        if (!connection.Dialect.Messages.RoutesAtClient)
        {
            return await PollAsync(request, deadline, cancellationToken).ConfigureAwait(false);
        }

        if (await _router.OwnAsync(group, Logins, cancellationToken).ConfigureAwait(false) is not { } partition)
        {
            return PolledMessages.None(NotOwned);
        }

        try
        {
            var polled = await PollAsync(request with { Partition = partition }, deadline, cancellationToken).ConfigureAwait(false);
            if (polled.Partition != NotOwned)
            {
                return polled;
            }

            polled.Dispose();
        }
        catch (IggyException exception) when (exception.Status == IggyStatus.PartitionNotOwned)
        {
            // Servers 0.10 return this error instead of an empty response.
        }

        _router.Forget(group);
        return await _router.OwnAsync(group, Logins, cancellationToken).ConfigureAwait(false) is { } next
            ? await PollAsync(request with { Partition = next }, deadline, cancellationToken).ConfigureAwait(false)
            : PolledMessages.None(NotOwned);
    }

    /// <summary>Whether polls use the path with incarnations. Also true without a connection: that path waits for one and then checks the dialect.</summary>
    private bool HasContext => _core.Current?.Dialect.Messages.HasContext ?? true;

    private ulong Now() => IggyTime.ToMicroseconds(_core.Options.Time.GetUtcNow());
}
