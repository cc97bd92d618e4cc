using System.Buffers.Binary;
using System.Diagnostics;
using System.Runtime.CompilerServices;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node.Links;
using Chirps.Node.Tracing;

namespace Chirps.Node;

/// <content>Sending: the checks before a backend is used, and messages to the node itself.</content>
public sealed partial class MeshNode
{
    /// <inheritdoc />
    public ValueTask<SendResult> SendAsync(MemberId target, ReadOnlyMemory<byte> payload, Profile profile, string topic, SendSettings options = default, CancellationToken cancellationToken = default)
    {
        CheckArguments(target, topic, options);
        return SendChecked(target, payload, profile, topic, options, cancellationToken);
    }

    /// <summary>Sends a Control message like <see cref="SendAsync"/>, and passes the result to a listener. Invalid arguments and a canceled token throw instead.</summary>
    [SkipLocalsInit]
    internal void Send(MemberId target, ReadOnlyMemory<byte> payload, string topic, in SendSettings options, ISendListener listener, CancellationToken cancellationToken)
    {
        CheckArguments(target, topic, options);
        var message = new ControlMessage(payload, topic, stackalloc byte[FrameCodec.TopicBytesMax], options, _connections.Settings, IsTraced(topic, options));
        SendToListener(target, link: null, Profile.Control, message, listener, index: 0, cancellationToken);
    }

    /// <summary>Puts a message directly on its lane if it can. Otherwise it takes the general path, which handles every case and is slower.</summary>
    private void SendToListener(MemberId target, PeerLink? link, Profile profile, in ControlMessage message, ISendListener listener, int index, CancellationToken cancellationToken)
    {
        var usesLane = profile == Profile.Control
            && !MeshTracing.Source.HasListeners()
            && target != _claim.Self
            && RefusalOf(target, message.Payload.Length, profile, message.Topic, message.Settings) == FailureReason.None;
        if (usesLane)
        {
            cancellationToken.ThrowIfCancellationRequested();
            (link ?? _connections.Link(target)).Send(message, listener, index, cancellationToken);
        }
        else
        {
            SendOnGeneralPath(target, profile, message, listener, index, cancellationToken);
        }
    }

    /// <summary>A separate method, so that a send on a lane does not pay for clearing the large structs of this one.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void SendOnGeneralPath(MemberId target, Profile profile, in ControlMessage message, ISendListener listener, int index, CancellationToken cancellationToken)
        => listener.Follow(index, SendChecked(target, message.Payload, profile, message.Topic, message.Settings with { BroadcastId = message.BroadcastId }, cancellationToken));

    /// <summary>Whether a message continues a trace or starts one. Messages between the nodes do only if they carry a call of the user.</summary>
    private static bool IsTraced(string topic, in SendSettings options)
        => (Activity.Current is not null || MeshTracing.Source.HasListeners()) && (options.TracedTopic is not null || !Topics.IsInternal(topic));

    private void CheckArguments(MemberId target, string topic, in SendSettings options)
    {
        if (target.IsDefault)
        {
            throw new ArgumentException("A message needs a target.", nameof(target));
        }

        CheckArguments(topic, options);
    }

    private void CheckArguments(string topic, in SendSettings options)
    {
        Topics.Check(topic);
        if (options.Lane is { } lane && (lane < 0 || lane >= MessageLanes.FirstData + _options.Backends.Quic.DataLanes))
        {
            throw new ArgumentOutOfRangeException(
                nameof(options), lane, $"The lanes are 0 (urgent), 1 (bulk) and {MessageLanes.FirstData} to {MessageLanes.FirstData + _options.Backends.Quic.DataLanes - 1} (data).");
        }
    }

    private ValueTask<SendResult> SendChecked(MemberId target, ReadOnlyMemory<byte> payload, Profile profile, string topic, in SendSettings options, CancellationToken cancellationToken)
    {
        if (cancellationToken.IsCancellationRequested)
        {
            return ValueTask.FromCanceled<SendResult>(cancellationToken);
        }

        if (!IsTraced(topic, options))
        {
            return Route(target, payload, profile, topic, options, cancellationToken);
        }

        return MeshTracing.Source.HasListeners()
            ? SendTraced(target, payload, profile, topic, options, cancellationToken)
            : Route(target, payload, profile, topic, options with { Trace = MeshTracing.Current }, cancellationToken);
    }

    private ValueTask<SendResult> Route(MemberId target, ReadOnlyMemory<byte> payload, Profile profile, string topic, in SendSettings options, CancellationToken cancellationToken)
    {
        // Durable comes first: a stored message may be for an offline or dead member, and messages
        // to this node are stored as well. The checks below are for the other profiles.
        if (profile == Profile.Durable)
        {
            return Store(target, payload, topic, options, cancellationToken);
        }

        var refusal = RefusalOf(target, payload.Length, profile, topic, options);
        if (refusal != FailureReason.None)
        {
            return Finished(profile, SendResult.Rejected(refusal));
        }

        if (target == _claim.Self)
        {
            return SendToSelf(payload.Span, profile, topic, options);
        }

        // A Control message to another node counts as finished once it settles, see SendLane.
        return profile == Profile.Control
            ? _connections.Link(target).Send(payload, topic, options, cancellationToken)
            : Finished(profile, _sending.SendBestEffort(target, payload.Span, topic, options));
    }

    /// <summary>Returns why a Control or Ephemeral message cannot be sent, if there is a reason.</summary>
    private FailureReason RefusalOf(MemberId target, int payloadBytes, Profile profile, string topic, in SendSettings options)
    {
        if (!_router.AllowsSending(profile))
        {
            return FailureReason.NoRoute;
        }

        if (_leaving)
        {
            return FailureReason.Stopping;
        }

        if (target != _claim.Self && !options.IsAnswer)
        {
            var isKnown = Membership.TryGet(target, out var member);
            if (!isKnown || !member.IsPresent)
            {
                return isKnown ? FailureReason.NodeDead : FailureReason.UnknownNode;
            }
        }

        if (payloadBytes + FrameCodec.BytesOfHeaders(options.Headers) > _options.Limits.PayloadBytesMax(profile, topic))
        {
            return FailureReason.TooLarge;
        }

        return options.Headers is not null && CannotReadHeaders(target) ? FailureReason.HeadersUnsupported : FailureReason.None;
    }

    /// <summary>Sends within a new activity, whose context the message carries to its receiver.</summary>
    private async ValueTask<SendResult> SendTraced(MemberId target, ReadOnlyMemory<byte> payload, Profile profile, string topic, SendSettings options, CancellationToken cancellationToken)
    {
        using var span = MeshTracing.StartSend(_claim.Self.ToString(), target.ToString(), profile, options.TracedTopic ?? topic);
        // Not inline: ending an activity runs the code of its listeners, which must not block the transport's thread.
        return MeshTracing.Finish(span, await Route(target, payload, profile, topic, options with { Trace = MeshTracing.Current, ContinuesInline = false }, cancellationToken).ConfigureAwait(false));
    }

    private async ValueTask<SendResult> StoreTraced(ReadOnlyMemory<byte> payload, string topic, SendSettings options, CancellationToken cancellationToken)
    {
        using var span = MeshTracing.StartSend(_claim.Self.ToString(), target: null, Profile.Durable, topic);
        return MeshTracing.Finish(span, await Store(target: null, payload, topic, options with { Trace = MeshTracing.Current }, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Stores a message for one member, which may be offline or this node, or for all members if <paramref name="target"/> is <see langword="null"/>.</summary>
    private ValueTask<SendResult> Store(MemberId? target, ReadOnlyMemory<byte> payload, string topic, in SendSettings options, CancellationToken cancellationToken)
    {
        var storing = _router.DurableRoute;
        var refusal = storing is null ? FailureReason.NoRoute : StoreRefusalOf(storing, target, payload.Length, options);
        if (refusal != FailureReason.None)
        {
            return Finished(Profile.Durable, SendResult.Rejected(refusal));
        }

        return Finished(Profile.Durable, target is { } id ? storing!.SendAsync(id, payload, topic, options, cancellationToken) : storing!.BroadcastAsync(payload, topic, options, cancellationToken));
    }

    /// <summary>Returns why a message cannot be stored, if there is a reason.</summary>
    private FailureReason StoreRefusalOf(IStoringBackend storing, MemberId? target, int payloadBytes, in SendSettings options)
    {
        if (storing.HasOutbox ? _refusesDurable : _leaving)
        {
            return FailureReason.Stopping;
        }

        if (payloadBytes + FrameCodec.BytesOfHeaders(options.Headers) > _options.Limits.PayloadBytesMax(Profile.Durable))
        {
            return FailureReason.TooLarge;
        }

        if (target is { } member && !storing.KnowsFormerMembers && !Membership.TryGet(member, out _))
        {
            return FailureReason.UnknownNode;
        }

        return options.Headers is not null && CannotReadHeaders(target) ? FailureReason.HeadersUnsupported : FailureReason.None;
    }

    private ValueTask<SendResult> Finished(Profile profile, SendResult result)
    {
        _metrics.SendFinished(profile, result.Outcome, result.Reason);
        return ValueTask.FromResult(result);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<SendResult> Finished(Profile profile, ValueTask<SendResult> sending) => await Finished(profile, await sending.ConfigureAwait(false)).ConfigureAwait(false);

    private ValueTask<SendResult> SendToSelf(ReadOnlySpan<byte> payload, Profile profile, string topic, in SendSettings options)
    {
        var id = options.MessageId ?? options.BroadcastId ?? NextId();
        var isRepeatable = options.MessageId is not null && profile == Profile.Control;
        var encoded = Topics.Encode(topic, stackalloc byte[FrameCodec.TopicBytesMax]);
        if (isRepeatable && WasDelivered(id, encoded))
        {
            _metrics.DuplicateReceived();
            return Finished(profile, ResultOf(profile, id, refusal: null));
        }

        _metrics.MessageSent(profile, payload.Length);
        var refusal = _subscribers.Deliver(_claim.Self, profile, id, encoded, payload, options.Trace, isBroadcast: options.BroadcastId is not null, frames: null, options.Headers, out var isWanted);
        if (isRepeatable && refusal is null && isWanted is null)
        {
            RecordDelivered(id, encoded);
        }

        return isWanted is null ? Finished(profile, ResultOf(profile, id, refusal)) : Finished(profile, DecideAsync(profile, id, isWanted));
    }

    private bool WasDelivered(Guid id, ReadOnlySpan<byte> topic)
    {
        lock (_ownIds)
        {
            return _ownIds.Contains(id, topic);
        }
    }

    private void RecordDelivered(Guid id, ReadOnlySpan<byte> topic)
    {
        lock (_ownIds)
        {
            _ownIds.Add(id, topic);
        }
    }

    /// <summary>Waits until it is known whether a message to this node has a subscriber.</summary>
    private static async ValueTask<SendResult> DecideAsync(Profile profile, Guid id, Task<bool?> isWanted) => await isWanted.ConfigureAwait(false) switch
    {
        true => ResultOf(profile, id, refusal: null),
        null when profile == Profile.Control => ResultOf(profile, id, RefusalReason.Undecided),
        _ => ResultOf(profile, id, RefusalReason.NoSubscriber),
    };

    private static SendResult ResultOf(Profile profile, Guid id, RefusalReason? refusal) => (profile, refusal) switch
    {
        (Profile.Control, null) => new SendResult(Outcome.Delivered, id),
        (Profile.Control, { } reason) => Failure.Result(reason, id),
        (_, null) => new SendResult(Outcome.Sent, id),
        (_, { } reason) => SendResult.Dropped(Failure.Of(reason), id),
    };

    /// <summary>Returns an id for a message that belongs to no link: a broadcast, or a message to the node itself.</summary>
    private Guid NextId()
    {
        Span<byte> bytes = stackalloc byte[16];
        _localIds.CopyTo(bytes);
        BinaryPrimitives.WriteInt64BigEndian(bytes[8..], Interlocked.Increment(ref _localMessages));
        return new Guid(bytes, bigEndian: true);
    }
}
