using System.Runtime.CompilerServices;

namespace Chirps;

/// <summary>
/// The cluster mesh as seen by the node in this process: members, messages, requests and key-values. <c>AddChirps</c> registers it in Orleans silos and in all other hosts. Thread-safe.
/// </summary>
/// <remarks>
/// A message can be any value. <see cref="string"/>, <see cref="byte"/> arrays and <see cref="ReadOnlyMemory{T}"/> of bytes are sent unchanged;
/// <see cref="IMeshSerializer"/> serializes other types, as JSON by default.
/// </remarks>
public interface IMesh
{
    /// <summary>This node.</summary>
    MemberInfo Self { get; }

    /// <summary>All known members, including this node: an immutable snapshot that is cheap to get.</summary>
    IReadOnlyList<MemberInfo> Members { get; }

    /// <summary>The current status of this node.</summary>
    MeshStatus Status { get; }

    /// <summary>Completes when this node has joined the mesh. Already completed if the node has no seeds.</summary>
    Task Joined { get; }

    /// <summary>
    /// Sends a message to one member, which can be this node.
    /// Receive it with <see cref="Subscribe"/> or <c>AddSubscriber</c>.
    /// </summary>
    /// <param name="target">The receiving member.</param>
    /// <param name="message">The message. If it is a buffer, do not modify it until the call has returned.</param>
    /// <param name="profile">The delivery guarantee.</param>
    /// <param name="topic">The topic: 1 to 255 bytes of UTF-8.</param>
    /// <param name="options">Options for this message; <see langword="null"/> for the defaults.</param>
    /// <param name="cancellationToken">Stops waiting. The message may still be delivered.</param>
    /// <returns>What is known about the delivery. Failures of the peer or the network are reported here and do not throw.</returns>
    /// <exception cref="ArgumentException">The target or the topic is not valid.</exception>
    /// <exception cref="OperationCanceledException">The call was canceled. The message may or may not have been delivered.</exception>
    ValueTask<SendReceipt> SendToAsync<T>(NodeId target, T message, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a message to all other members that are alive or suspect. A <see cref="MessageProfile.Durable"/> message is stored once for all members, including this node and members that are offline.
    /// Receive it with <see cref="Subscribe"/> or <c>AddSubscriber</c>.
    /// </summary>
    /// <inheritdoc cref="SendToAsync" />
    ValueTask<BroadcastReceipt> BroadcastAsync<T>(T message, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a <see cref="MessageProfile.Control"/> or <see cref="MessageProfile.Ephemeral"/> message to the members that have subscribed to its topic, including this node.
    /// Members without a subscription cost nothing and cause no delay.
    /// Receive it with <see cref="Subscribe"/>, <see cref="SubscribeMatching"/> or <c>AddSubscriber</c>. It does not reach <see cref="Consume"/>.
    /// </summary>
    /// <remarks>The copies are sent independently. The call completes when each one is acknowledged or has failed.</remarks>
    /// <exception cref="ArgumentException">The topic is not valid, or the profile is <see cref="MessageProfile.Durable"/>.</exception>
    /// <inheritdoc cref="SendToAsync" />
    ValueTask<EmitReceipt> EmitAsync<T>(T message, MessageProfile profile, string topic, SendOptions? options = null, CancellationToken cancellationToken = default)
        => throw new NotSupportedException();

    /// <summary>Subscribes a handler to the messages of a topic that reach this node.</summary>
    /// <param name="topic">The topic: 1 to 255 bytes of UTF-8.</param>
    /// <param name="handler">
    /// Receives the value, the message with its metadata, and a token that is canceled when the subscription is disposed. Runs for one message at a time, in the order of each sender, unless
    /// <paramref name="options"/> allow more. If it throws, the error is logged and the next message is handled. A <see cref="MessageProfile.Durable"/> message is retried first, and counts as
    /// processed only when the handler has returned.
    /// </param>
    /// <param name="options">Options of the subscription; <see langword="null"/> for the defaults.</param>
    /// <returns>The subscription. Dispose it to unsubscribe.</returns>
    IMeshSubscription Subscribe<T>(string topic, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, SubscribeOptions? options = null);

    /// <summary>Subscribes a handler to the <see cref="MessageProfile.Control"/> and <see cref="MessageProfile.Ephemeral"/> messages of all topics that match a pattern.</summary>
    /// <param name="pattern">
    /// Tokens that are separated by dots. The token <c>*</c> matches any one token, and <c>&gt;</c> at the end matches one or more: <c>orders.*.eu</c>, <c>orders.&gt;</c>.
    /// At most 32 tokens and 255 bytes of UTF-8.
    /// </param>
    /// <param name="handler">As for <see cref="Subscribe"/>. The messages of one sender keep their order within each topic.</param>
    /// <param name="options">Options of the subscription; <see langword="null"/> for the defaults.</param>
    /// <returns>The subscription. Dispose it to unsubscribe.</returns>
    /// <exception cref="ArgumentException">The pattern is not valid.</exception>
    IMeshSubscription SubscribeMatching<T>(string pattern, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, SubscribeOptions? options = null) => throw new NotSupportedException();

    /// <summary>
    /// Yields the messages of a topic as they arrive. The subscription starts with the enumeration.
    /// A message counts as processed when the next one is requested. Messages that cannot be deserialized are logged and skipped.
    /// </summary>
    /// <param name="topic">The topic: 1 to 255 bytes of UTF-8.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    IAsyncEnumerable<MeshMessage<T>> SubscribeAsync<T>(string topic, CancellationToken cancellationToken = default);

    /// <summary>
    /// Stores a message in a durable channel. Creates the channel if it does not exist.
    /// Receive it with <see cref="Consume"/>, <c>AddConsumer</c> or <see cref="ReplayAsync"/>. It does not reach <see cref="Subscribe"/>.
    /// </summary>
    /// <param name="channel">The channel: 1 to 255 bytes of UTF-8 that do not start with <c>chirps.</c></param>
    /// <param name="message">The message. If it is a buffer, do not modify it until the call has returned.</param>
    /// <param name="options">
    /// Messages with the same <see cref="SendOptions.OrderingKey"/> keep their order. Messages without a key are spread over the partitions and have no order.
    /// </param>
    /// <param name="cancellationToken">Stops waiting. The message may still be stored.</param>
    /// <returns>Whether the message was stored, as for <see cref="MessageProfile.Durable"/>.</returns>
    /// <exception cref="ArgumentException">The channel name or the key is not valid.</exception>
    ValueTask<SendReceipt> PublishAsync<T>(string channel, T message, SendOptions? options = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>
    /// Stores a message, and publishes it to a durable channel at a later time: at least once, and never early by the store's clock.
    /// Receive it with <see cref="Consume"/> or <c>AddConsumer</c>.
    /// </summary>
    /// <remarks>It does not use the outbox. If the store does not confirm it in time, the call throws a <c>ChannelException</c>, whose text says whether it may still arrive.</remarks>
    /// <param name="channel">The channel, as for <see cref="PublishAsync"/>.</param>
    /// <param name="message">The message.</param>
    /// <param name="dueAt">When to publish it, up to two years ahead. A time in the past means now.</param>
    /// <param name="options">Its key, id and headers, and how long the call may take.</param>
    /// <param name="cancellationToken">Stops waiting. The message may still be stored.</param>
    /// <returns>The handle for <see cref="CancelDelayedAsync"/>.</returns>
    /// <exception cref="ArgumentException">A name is not valid, the message is too large, or the time is too far ahead.</exception>
    Task<DelayedMessage> PublishAtAsync<T>(string channel, T message, DateTimeOffset dueAt, SendOptions? options = null, CancellationToken cancellationToken = default)
        => throw new NotSupportedException();

    /// <summary>Cancels a message of <see cref="PublishAtAsync"/>. If this returns before the message is due, it is never published. A later or repeated call does no harm.</summary>
    /// <remarks>If the store does not confirm the cancellation in time, the call throws a <c>ChannelException</c>.</remarks>
    /// <param name="message">The handle of the message.</param>
    /// <param name="cancellationToken">Stops waiting. The message may still be canceled.</param>
    /// <exception cref="ArgumentException">The id is not that of a delayed message.</exception>
    Task CancelDelayedAsync(DelayedMessage message, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>
    /// Handles messages of a durable channel as a member of a consumer group. Each message is handled by one member of the group, at least once. If a member fails, the others take over its messages.
    /// </summary>
    /// <param name="channel">The channel, which is created if it does not exist.</param>
    /// <param name="group">The name of the consumer group. Every group receives all messages; a new group starts with the oldest stored message.</param>
    /// <param name="handler">
    /// Receives the value, the message with its metadata, and a token that is canceled when this node stops. The message counts as processed when the handler has returned. If the handler throws,
    /// the message is retried and finally moved to the dead-letter channel <c>CHANNEL.dead</c>.
    /// </param>
    /// <param name="options">Options of the consumer; <see langword="null"/> for the defaults.</param>
    /// <returns>The consumer. Dispose it to leave the group.</returns>
    /// <exception cref="InvalidOperationException">This node is already a member of the group, or no backend for durable messages is configured.</exception>
    IMeshSubscription Consume<T>(string channel, string group, Func<T, MeshMessage<T>, CancellationToken, ValueTask> handler, ConsumeOptions? options = null) => throw new NotSupportedException();

    /// <summary>
    /// Reads the stored messages of a durable channel again, or follows new ones. The progress of consumers does not change. Messages that cannot be deserialized are logged and skipped.
    /// </summary>
    /// <param name="channel">The channel.</param>
    /// <param name="options">Which messages to read; <see langword="null"/> for all stored messages.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    IAsyncEnumerable<MeshMessage<T>> ReplayAsync<T>(string channel, ReplayOptions? options = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>
    /// Sends a request to one member and returns its reply.
    /// Answer it with <see cref="Respond"/> or <c>AddResponder</c>.
    /// </summary>
    /// <param name="target">The member, which can be this node.</param>
    /// <param name="request">The request.</param>
    /// <param name="topic">The topic, which the member answers with <see cref="Respond"/>.</param>
    /// <param name="deadline">How long to wait for the reply; <see langword="null"/> for 10 seconds.</param>
    /// <param name="cancellationToken">Stops waiting and cancels the handler.</param>
    /// <exception cref="MeshRequestException">No reply was received. The exception has the reason, and whether the request may have been handled.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The deadline is zero, negative or longer than 24 days.</exception>
    Task<TReply> RequestAsync<TRequest, TReply>(NodeId target, TRequest request, string topic, TimeSpan? deadline = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a request with options, such as headers, to one member and returns its reply.
    /// Answer it with <see cref="Respond"/> or <c>AddResponder</c>.
    /// </summary>
    /// <exception cref="MeshRequestException">No reply was received. The exception has the reason, and whether the request may have been handled.</exception>
    [OverloadResolutionPriority(-1)] // a call with null or default means the deadline
    Task<TReply> RequestAsync<TRequest, TReply>(NodeId target, TRequest request, string topic, MeshRequestOptions options, CancellationToken cancellationToken = default)
        => RequestAsync<TRequest, TReply>(target, request, topic, MeshRequestOptions.DeadlineOnly(options), cancellationToken);

    /// <summary>
    /// Sends a request to one of the live members that answer the topic, preferring ready ones, then those of this node's zone, then those with fewer open requests
    /// of this node, then near ones. If it is certain that the request was not handled, it is sent to the next member.
    /// Answer it with <see cref="Respond"/> or <c>AddResponder</c>.
    /// </summary>
    /// <inheritdoc cref="RequestAsync{TRequest, TReply}(NodeId, TRequest, string, TimeSpan?, CancellationToken)" />
    Task<TReply> RequestAnyAsync<TRequest, TReply>(string topic, TRequest request, TimeSpan? deadline = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Sends a request to one of the live members that answer the topic. With <see cref="MeshRequestOptions.IsIdempotent"/>, it is also sent to the next member if the first one dies.
    /// Answer it with <see cref="Respond"/> or <c>AddResponder</c>.
    /// </summary>
    /// <exception cref="MeshRequestException">No reply was received. The exception has the reason, and whether the request may have been handled.</exception>
    [OverloadResolutionPriority(-1)] // a call with null or default means the deadline
    Task<TReply> RequestAnyAsync<TRequest, TReply>(string topic, TRequest request, MeshRequestOptions options, CancellationToken cancellationToken = default)
        => RequestAnyAsync<TRequest, TReply>(topic, request, MeshRequestOptions.DeadlineOnly(options), cancellationToken);

    /// <summary>
    /// Sends a request to all members that answer the topic, including this node, and yields the replies as they arrive. Ends when each member has replied or failed, or when the deadline has passed.
    /// Answer it with <see cref="Respond"/> or <c>AddResponder</c>.
    /// </summary>
    /// <param name="topic">The topic, which the members answer with <see cref="Respond"/>.</param>
    /// <param name="request">The request. Do not modify it until the enumeration has ended.</param>
    /// <param name="deadline">How long to wait for replies; <see langword="null"/> for 10 seconds.</param>
    /// <param name="cancellationToken">Ends the enumeration and cancels the handlers.</param>
    /// <returns>One item for each member that answers the topic, with its reply or the reason why there is none.</returns>
    IAsyncEnumerable<MeshAnswer<TReply>> RequestAllAsync<TRequest, TReply>(string topic, TRequest request, TimeSpan? deadline = null, CancellationToken cancellationToken = default)
        => RequestAll.AskAsync<TRequest, TReply>(this, static _ => true, topic, request, new MeshRequestOptions { Deadline = deadline }, cancellationToken);

    /// <summary>
    /// Sends a request with options, such as headers, to all members that answer the topic, including this node, and yields the replies as they arrive.
    /// Answer it with <see cref="Respond"/> or <c>AddResponder</c>.
    /// </summary>
    [OverloadResolutionPriority(-1)]
    IAsyncEnumerable<MeshAnswer<TReply>> RequestAllAsync<TRequest, TReply>(string topic, TRequest request, MeshRequestOptions options, CancellationToken cancellationToken = default)
        => RequestAllAsync<TRequest, TReply>(topic, request, MeshRequestOptions.DeadlineOnly(options), cancellationToken);

    /// <summary>Answers the requests of a topic that reach this node, and announces to the other nodes that it does.</summary>
    /// <param name="topic">The topic: 1 to 200 bytes of UTF-8.</param>
    /// <param name="handler">
    /// Receives the request, the message with its metadata, and a token that is canceled when the caller stops waiting. Runs for one request at a time unless <paramref name="options"/> allow more.
    /// If it throws, the caller receives the type and the message of the exception.
    /// </param>
    /// <param name="options">Options of the handler; <see langword="null"/> for the defaults.</param>
    /// <returns>The subscription. Dispose it to stop answering.</returns>
    /// <exception cref="InvalidOperationException">This node already answers the topic.</exception>
    IMeshSubscription Respond<TRequest, TReply>(string topic, Func<TRequest, MeshMessage<TRequest>, CancellationToken, ValueTask<TReply>> handler, SubscribeOptions? options = null);

    /// <summary>
    /// Opens a byte stream to a member that accepts streams for the service. The member can be this node.
    /// Accept it with <see cref="AcceptStreams"/>.
    /// </summary>
    /// <param name="target">The member.</param>
    /// <param name="service">The name of the service: 1 to 255 bytes of UTF-8.</param>
    /// <param name="cancellationToken">Stops waiting for the member to accept.</param>
    /// <returns>The stream, which the member has accepted.</returns>
    /// <exception cref="MeshStreamException">The stream could not be opened. The exception has the reason.</exception>
    Task<MeshStream> OpenStreamAsync(NodeId target, string service, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>
    /// Opens a byte stream as <see cref="OpenStreamAsync"/> does, passes it to a function, and disposes of it.
    /// If the function throws, the member gets an error instead of a normal end, so it does not take a part for the whole.
    /// </summary>
    /// <param name="target">The member.</param>
    /// <param name="service">The name of the service.</param>
    /// <param name="use">Reads and writes. Its exception is passed on.</param>
    /// <param name="cancellationToken">Stops waiting for the member to accept.</param>
    /// <exception cref="MeshStreamException">The stream could not be opened. The exception has the reason.</exception>
    Task UseStreamAsync(NodeId target, string service, Func<MeshStream, Task> use, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Calls a handler for each stream that a member opens for a service. Handlers run concurrently.</summary>
    /// <param name="service">The name of the service: 1 to 255 bytes of UTF-8.</param>
    /// <param name="handler">
    /// Receives the stream, which is disposed when the handler returns, and a token that is canceled when the stream is lost: the other node aborted it, failed or became unreachable.
    /// </param>
    /// <returns>Dispose it to accept no more streams. Open streams stay open.</returns>
    /// <exception cref="InvalidOperationException">This node already accepts streams for the service.</exception>
    IDisposable AcceptStreams(string service, Func<MeshStream, CancellationToken, Task> handler) => throw new NotSupportedException();

    /// <summary>
    /// Writes one of this node's key-values, which are replicated to all nodes.
    /// Read it with <see cref="TryGetState"/> or <see cref="WatchStateAsync(string, bool, CancellationToken)"/>.
    /// </summary>
    /// <param name="key">The key: 1 to 255 bytes of UTF-8.</param>
    /// <param name="value">The value. Its serialized size is limited by <c>State:ValueBytesMax</c>, 64 KiB by default.</param>
    /// <param name="timeToLive">When the key expires unless it is written again; <see langword="null"/> for never.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="ArgumentException">The key, the value or the time to live exceeds a limit. Nothing was written.</exception>
    Task<StateOutcome> SetStateAsync<T>(string key, T value, TimeSpan? timeToLive = null, CancellationToken cancellationToken = default);

    /// <summary>Deletes one of this node's key-values.</summary>
    /// <param name="key">The key.</param>
    /// <param name="cancellationToken">Stops waiting. The deletion may still happen.</param>
    Task<StateOutcome> DeleteStateAsync(string key, CancellationToken cancellationToken = default);

    /// <summary>Returns the key-values of a node in the order in which they were written. Empty for an unknown node.</summary>
    IReadOnlyList<StateItem> StateOf(NodeId node);

    /// <summary>Reads one key-value of a node.</summary>
    /// <returns><see langword="false"/> if the node has no such key.</returns>
    /// <exception cref="FormatException">The value cannot be deserialized as <typeparamref name="T"/>.</exception>
    bool TryGetState<T>(NodeId node, string key, [System.Diagnostics.CodeAnalysis.MaybeNullWhen(false)] out T value);

    /// <summary>Yields the changes of the key-values of all nodes, from the start of the enumeration.</summary>
    /// <param name="prefix">Yields only changes of keys with this prefix, and each <see cref="StateEventKind.Reset"/>; empty for all keys.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    IAsyncEnumerable<StateEvent> WatchStateAsync(string prefix = "", CancellationToken cancellationToken = default);

    /// <summary>Yields the changes of the key-values of all nodes, on request after the present ones. None is missed in between; a value that is written in this moment may be yielded twice.</summary>
    /// <param name="prefix">Yields only keys with this prefix, and each <see cref="StateEventKind.Reset"/>; empty for all keys.</param>
    /// <param name="withCurrent">Whether to begin with the present key-values, each as <see cref="StateEventKind.Set"/> with the number 0.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    IAsyncEnumerable<StateEvent> WatchStateAsync(string prefix, bool withCurrent, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Yields the changes of the membership, from the start of the enumeration.</summary>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    IAsyncEnumerable<MembershipEvent> WatchMembershipAsync(CancellationToken cancellationToken = default);

    /// <summary>Yields the changes of the membership, on request after the present members. None is missed or repeated in between.</summary>
    /// <param name="withCurrent">Whether to begin with the present members, each as <see cref="MemberJoined"/>.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    IAsyncEnumerable<MembershipEvent> WatchMembershipAsync(bool withCurrent, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>
    /// Returns the members that are ready for work: they are alive or suspect, and have the key-value that <c>State:ReadyKey</c> names, if it names one. An immutable snapshot that is cheap to get.
    /// </summary>
    /// <param name="role">A role that the members must have; <see langword="null"/> for all.</param>
    IReadOnlyList<MemberInfo> ReadyMembers(string? role = null) => throw new NotSupportedException();

    /// <summary>Yields <see cref="ReadyMembers"/> at once, and again after each change. A slow reader skips to the latest list.</summary>
    /// <param name="role">A role that the members must have; <see langword="null"/> for all.</param>
    /// <param name="cancellationToken">Ends the enumeration.</param>
    IAsyncEnumerable<IReadOnlyList<MemberInfo>> WatchReadyMembersAsync(string? role = null, CancellationToken cancellationToken = default) => throw new NotSupportedException();

    /// <summary>Tries to join the mesh through additional seeds. Returns without waiting for the result, which <see cref="Status"/> shows.</summary>
    /// <param name="seeds">The seeds, each as <c>host:port</c>.</param>
    /// <param name="cancellationToken">Cancels the resolution of host names.</param>
    /// <exception cref="ArgumentException">A seed is not <c>host:port</c>, or its host name cannot be resolved.</exception>
    Task JoinAsync(IReadOnlyList<string> seeds, CancellationToken cancellationToken = default);

    /// <summary>Leaves the mesh: tells the other members, waits for a limited time until enough of them know, and then rejects all sends. The host keeps running.</summary>
    /// <remarks>The node cannot join again. Its consumers and leases end, and requests, new streams and agreed values fail. It can still publish to channels, and replay them.</remarks>
    /// <param name="cancellationToken">Stops waiting for the other members.</param>
    Task LeaveAsync(CancellationToken cancellationToken = default);
}
