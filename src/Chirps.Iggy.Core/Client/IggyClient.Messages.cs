using System.Runtime.CompilerServices;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Messages;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Client;

public sealed partial class IggyClient
{
    /// <summary>The partition in responses to polls of a partition that the group member no longer owns (VSR).</summary>
    private const uint NotOwned = uint.MaxValue;

    /// <summary>The size of the response to a waiting poll. Servers reserve it while they wait.</summary>
    private const uint WaitedBytesMax = 64 * 1024;

    /// <summary>How long a server may take to recognize a new group member.</summary>
    private static readonly TimeSpan _joinTimeout = TimeSpan.FromSeconds(5);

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
        return consumer.IsGroup && partition is null ? PollOwnAsync(request, cancellationToken) : PollAsync(request, cancellationToken);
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
        try
        {
            var call = ConsumerCall(IggyCommand.GetConsumerOffset, stream, topic, partition);
            var response = await _core.CallAsync(call, new RequestBody<GetOffsetRequest>(new GetOffsetRequest(consumer, stream, topic, partition)), cancellationToken).ConfigureAwait(false);
            return response.Read<OffsetInfo?>(call.Command, Answers.OffsetOrNone);
        }
        catch (IggyException exception) when (exception.Status is IggyStatus.StreamNotFound or IggyStatus.TopicNotFound or IggyStatus.PartitionNotFound or IggyStatus.GroupNotFound)
        {
            // Servers 0.10 return an error instead of an empty response.
            return null;
        }
    }

    /// <summary>Stores the last processed offset of a consumer. <see cref="PollingStrategy.Next"/> continues after it.</summary>
    /// <exception cref="IggyException"><see cref="IggyStatus.InvalidOffset"/> if the offset is above the newest message.</exception>
    public ValueTask StoreOffsetAsync(IggyConsumer consumer, IggyIdentifier stream, IggyIdentifier topic, uint? partition, ulong offset, CancellationToken cancellationToken = default)
        => StoreOffsetAsync(new StoreOffsetRequest(consumer, stream, topic, partition, offset), cancellationToken);

    internal async ValueTask StoreOffsetAsync(StoreOffsetRequest store, CancellationToken cancellationToken)
        => (await CallAsAsync(store.Consumer, ConsumerCall(IggyCommand.StoreConsumerOffset, store.Stream, store.Topic, store.Partition), store, cancellationToken).ConfigureAwait(false)).Return();

    /// <summary>Deletes the stored offset of a consumer.</summary>
    /// <exception cref="IggyException"><see cref="IggyStatus.ConsumerOffsetNotFound"/> if none is stored.</exception>
    public async ValueTask DeleteOffsetAsync(IggyConsumer consumer, IggyIdentifier stream, IggyIdentifier topic, uint? partition, CancellationToken cancellationToken = default)
        => (await CallAsAsync(
            consumer, ConsumerCall(IggyCommand.DeleteConsumerOffset, stream, topic, partition),
            new DeleteOffsetRequest(consumer, stream, topic, partition), cancellationToken).ConfigureAwait(false)).Return();

    /// <summary>Returns the partitions that a group member may poll (VSR).</summary>
    internal async ValueTask<GroupAssignment?> SyncGroupAsync(GroupTarget group, CancellationToken cancellationToken)
    {
        // On servers 0.9, only the member's own connection knows its partitions.
        var call = new IggyCall(IggyCommand.SyncGroup, Deadline()) { IsOfMember = ProtocolVersion == VsrDialect.ProtocolVersion };
        var response = await _core.CallAsync(call, new RequestBody<GroupTarget>(group), cancellationToken).ConfigureAwait(false);
        return response.Read<GroupAssignment?>(call.Command, Answers.AssignmentOrNone);
    }

    /// <summary>Whether the server supports polls that wait for messages.</summary>
    internal bool CanWait => Servers.Current?.Dialect.Messages.HasContext ?? false;

    /// <summary>Polls, and lets the server wait until the partition has a message at or after the offset, or the time is up. Requires <see cref="CanWait"/>.</summary>
    internal async Task<PolledMessages> PollAndWaitAsync(IggyConsumer consumer, IggyIdentifier stream, IggyIdentifier topic, uint partition, ulong from, int count, TimeSpan wait)
    {
        var poll = new PollRequest(consumer, stream, topic, partition, PollingStrategy.FromOffset(from), (uint)count, AutoCommit: false);
        var limits = new WaitLimits((ulong)wait.TotalMicroseconds, (ulong)(wait + _waitMargin).TotalMicroseconds, 1, WaitedBytesMax);
        var call = ConsumerCall(IggyCommand.PollAndWait, stream, topic, partition) with { Deadline = _core.Options.Time.DeadlineIn(wait + _waitMargin) };
        return ReadPoll(await CallAsAsync(consumer, call, new WaitingPollRequest(poll, limits), CancellationToken.None).ConfigureAwait(false));
    }

    /// <summary>Whether the server can report any change of its data.</summary>
    internal bool CanWaitForChange => CanWait && _core.Options.IsEmbedded;

    /// <summary>
    /// Returns the change number of the server as soon as it differs from <paramref name="seen"/>, or when the time is up.
    /// Requires <see cref="CanWaitForChange"/>.
    /// </summary>
    internal ValueTask<ulong> WaitForChangeAsync(ulong seen, TimeSpan wait)
        => WithTimeout(wait + _waitMargin).CallAsync<ChangeRequest, ulong>(IggyCommand.WaitForChange, new ChangeRequest(seen, (ulong)wait.TotalMicroseconds), Answers.Number, CancellationToken.None);

    /// <summary>Sends a command that protocol 0.12 removed. The embedded server still supports it; other servers are not asked.</summary>
    private async ValueTask CallRetiredAsync<T>(IggyCommand command, T request, CancellationToken cancellationToken)
        where T : IRequest<T>
    {
        var connection = await ConnectionAsync(cancellationToken).ConfigureAwait(false);
        if (!connection.Dialect.Frames.Knows(command) && !IsEmbedded)
        {
            throw IggyException.Refused(command, IggyStatus.FeatureUnavailable);
        }

        await CallAsync(command, request, cancellationToken).ConfigureAwait(false);
    }

    private IggyCall ConsumerCall(IggyCommand command, IggyIdentifier stream, IggyIdentifier topic, uint? partition)
        => new(command, Deadline()) { Partition = new RouteRequest(stream, topic, partition ?? 0) };

    /// <summary>Sends a request about a partition for a consumer. For a group, the client must be a member.</summary>
    private ValueTask<ResponseLease> CallAsAsync<T>(IggyConsumer consumer, in IggyCall call, T request, CancellationToken cancellationToken)
        where T : IRequest<T>
        => consumer.IsGroup ? CallAsMemberAsync(consumer.Id, call, request, cancellationToken) : _core.CallAsync(call, new RequestBody<T>(request), cancellationToken);

    private async ValueTask<ResponseLease> CallAsMemberAsync<T>(IggyIdentifier group, IggyCall call, T request, CancellationToken cancellationToken)
        where T : IRequest<T>
    {
        var partition = call.Partition!.Value;
        await EnsureMemberAsync(new GroupTarget(partition.Stream, partition.Topic, group), cancellationToken).ConfigureAwait(false);
        return await _core.CallAsync(call with { IsOfMember = true }, new RequestBody<T>(request), cancellationToken).ConfigureAwait(false);
    }

    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    private async ValueTask<SendPlace?> SendAsync(SendBody body, CancellationToken cancellationToken)
    {
        var deadline = Deadline();

        // Needs the connection first, even if that means waiting for it: the dialect determines who chooses the partition.
        var connection = await Servers.ConnectionAsync(deadline, _failsAtOnce, cancellationToken).ConfigureAwait(false);
        if (body.Partitioning.Kind != PartitioningKind.Partition && connection.Dialect.Messages.RoutesAtClient)
        {
            body = body.To(await _router.PartitionAsync(body.Stream, body.Topic, body.Partitioning, cancellationToken).ConfigureAwait(false));
        }

        var call = new IggyCall(IggyCommand.SendMessages, deadline) { Partition = new RouteRequest(body.Stream, body.Topic, body.Partitioning.Partition), FailsAtOnce = _failsAtOnce };
        var response = await _core.CallAsync(call, body, cancellationToken).ConfigureAwait(false);
        var read = SendPlace.TryRead(response.Payload, out var place);
        response.Return();
        return read ? place : throw IggyException.Malformed(IggyCommand.SendMessages);
    }

    [AsyncMethodBuilder(typeof(SharedPoolBuilder<>))]
    private async ValueTask<PolledMessages> PollAsync(PollRequest request, CancellationToken cancellationToken)
    {
        var call = ConsumerCall(IggyCommand.PollMessages, request.Stream, request.Topic, request.Partition) with { Commits = request.AutoCommit };
        return ReadPoll(await CallAsAsync(request.Consumer, call, request, cancellationToken).ConfigureAwait(false));
    }

    private PolledMessages ReadPoll(ResponseLease response)
    {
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
        var deadline = _core.Options.Time.DeadlineIn(_timeout < _joinTimeout ? _timeout : _joinTimeout);
        while (true)
        {
            try
            {
                return await PollOwnOnceAsync(request, group, cancellationToken).ConfigureAwait(false);
            }
            catch (IggyException exception) when (exception.Status == IggyStatus.NotAMember && Servers.Groups.Contains(group) && _core.Options.Time.GetTimestamp() < deadline)
            {
                _router.Forget(group);
                await Task.Delay(_joinPause, _core.Options.Time, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Polls one of the member's partitions. If the server does not choose it, the client does.</summary>
    private async ValueTask<PolledMessages> PollOwnOnceAsync(PollRequest request, GroupTarget group, CancellationToken cancellationToken)
    {
        var connection = await ConnectionAsync(cancellationToken).ConfigureAwait(false);
        if (!connection.Dialect.Messages.RoutesAtClient)
        {
            return await PollAsync(request, cancellationToken).ConfigureAwait(false);
        }

        await EnsureMemberAsync(group, cancellationToken).ConfigureAwait(false);
        if (await _router.OwnAsync(group, Logins, cancellationToken).ConfigureAwait(false) is not { } partition)
        {
            return PolledMessages.None(NotOwned);
        }

        try
        {
            var polled = await PollAsync(request with { Partition = partition }, cancellationToken).ConfigureAwait(false);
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
            ? await PollAsync(request with { Partition = next }, cancellationToken).ConfigureAwait(false)
            : PolledMessages.None(NotOwned);
    }

    private ulong Now() => IggyTime.ToMicroseconds(_core.Options.Time.GetUtcNow());
}
