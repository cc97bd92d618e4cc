using System.Diagnostics;
using System.Runtime.CompilerServices;
using Chirps.Engine.Interest;
using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node.Links;
using Chirps.Node.Tracing;

namespace Chirps.Node;

/// <content>Sending one message to several members: to all, or to those that have subscribed.</content>
public sealed partial class MeshNode
{
    private volatile Recipients? _recipients;

    /// <inheritdoc />
    public ValueTask<BroadcastResult> BroadcastAsync(ReadOnlyMemory<byte> payload, Profile profile, string topic, SendSettings options = default, CancellationToken cancellationToken = default)
        => profile == Profile.Durable
            ? BroadcastStoredAsync(payload, topic, options, cancellationToken)
            : BroadcastAsync(payload, profile, topic, options, static copies => new BroadcastResult(copies.Results), buffer: null, cancellationToken);

    /// <summary>Sends a Control or Ephemeral message to all other present members.</summary>
    /// <remarks>For <paramref name="summarize"/> and <paramref name="buffer"/>, see <see cref="FanOut.FinishAsync"/>. Exceptions are reported through the result.</remarks>
    internal ValueTask<T> BroadcastAsync<T>(
        ReadOnlyMemory<byte> payload, Profile profile, string topic, in SendSettings options, Func<FanOut, T> summarize, IDisposable? buffer, CancellationToken cancellationToken)
        => MeshTracing.Source.HasListeners() && !Topics.IsInternal(topic)
            ? FanOutTracedAsync(isEmit: false, payload, profile, topic, options, summarize, buffer, cancellationToken)
            : SendCopies(isEmit: false, payload, profile, topic, options, cancellationToken).FinishAsync(summarize, buffer);

    /// <summary>Sends a Control or Ephemeral message to the present members that may have a subscriber for its topic, this node included.</summary>
    /// <inheritdoc cref="BroadcastAsync{T}" />
    internal ValueTask<T> EmitAsync<T>(
        ReadOnlyMemory<byte> payload, Profile profile, string topic, in SendSettings options, Func<FanOut, T> summarize, IDisposable? buffer, CancellationToken cancellationToken)
        => MeshTracing.Source.HasListeners()
            ? FanOutTracedAsync(isEmit: true, payload, profile, topic, options, summarize, buffer, cancellationToken)
            : SendCopies(isEmit: true, payload, profile, topic, options, cancellationToken).FinishAsync(summarize, buffer);

    /// <summary>Whether another member receives what this node emits on a topic.</summary>
    internal bool EmitsTo(MemberId id, string topic)
        => Membership.TryGet(id, out var member) && member.IsPresent && _connections.Link(id).Wants(member, topic, InterestKey.Of(topic));

    /// <summary>Returns the number of present members whose subscriptions this node does not know.</summary>
    private long CountUnknownInterest()
    {
        var view = Membership;
        return view.Members.Count(member => member.IsPresent && member.Id != view.Self.Id && !(_connections.TryGetLink(member.Id, out var link) && link.IsInterestKnown(member)));
    }

    private async ValueTask<BroadcastResult> BroadcastStoredAsync(ReadOnlyMemory<byte> payload, string topic, SendSettings options, CancellationToken cancellationToken)
    {
        Topics.Check(topic);
        cancellationToken.ThrowIfCancellationRequested();
        return new BroadcastResult([], await StoreTraced(payload, topic, options, cancellationToken).ConfigureAwait(false));
    }

    private async ValueTask<T> FanOutTracedAsync<T>(
        bool isEmit, ReadOnlyMemory<byte> payload, Profile profile, string topic, SendSettings options, Func<FanOut, T> summarize, IDisposable? buffer, CancellationToken cancellationToken)
    {
        using var span = TraceSpan.Start(isEmit ? "chirps.emit" : "chirps.broadcast", ActivityKind.Internal);
        return await SendCopies(isEmit, payload, profile, topic, options, cancellationToken).FinishAsync(summarize, buffer).ConfigureAwait(false);
    }

    private FanOut SendCopies(bool isEmit, ReadOnlyMemory<byte> payload, Profile profile, string topic, in SendSettings options, CancellationToken cancellationToken)
    {
        var others = OtherMembers();
        var copies = FanOut.Rent(options.MessageId ?? NextId(), others.Ids, keepsResults: !isEmit);
        try
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (isEmit)
            {
                SendToSubscribers(copies, others, payload, profile, topic, options, cancellationToken);
            }
            else if (others.Present.Length > 0)
            {
                CheckArguments(topic, options);
                SendToOthers(copies, others, interest: null, payload, profile, topic, options, cancellationToken);
            }
        }
        catch (Exception exception)
        {
            copies.Fail(exception);
        }

        return copies;
    }

    private void SendToSubscribers(
        FanOut copies, Recipients others, ReadOnlyMemory<byte> payload, Profile profile, string topic, in SendSettings options, CancellationToken cancellationToken)
    {
        // Checked here, so that a mistake does not go unnoticed while the topic has no subscriber.
        CheckArguments(topic, options);
        if (profile is not (Profile.Control or Profile.Ephemeral))
        {
            throw new ArgumentException("Only Control and Ephemeral messages can be emitted. Broadcast a Durable message, or publish it to a channel.", nameof(profile));
        }

        if (Topics.IsInternal(topic))
        {
            throw new ArgumentException($"The topic '{topic}' is reserved for the nodes.", nameof(topic));
        }

        var (self, selfIndex) = (_claim.Self, others.Present.Length);
        var refusal = RefusalOf(self, payload.Length, profile, topic, options);
        if (refusal != FailureReason.None)
        {
            copies.Add(selfIndex, Finished(profile, SendResult.Rejected(refusal, copies.Id)));
            return;
        }

        _missedEmits.Emitting(others.View);
        copies.Missed = profile == Profile.Control ? _missedEmits : null;
        SendToOthers(copies, others, InterestKey.Of(topic), payload, profile, topic, options, cancellationToken);
        if (_subscribers.HasSubscriber(topic))
        {
            copies.Add(selfIndex, SendChecked(self, payload, profile, topic, options with { BroadcastId = copies.Id }, cancellationToken));
        }

        _metrics.Emitted(hasRecipient: copies.Count > 0);
    }

    /// <summary>Sends a copy to each other member, or with <paramref name="interest"/> to those that want it.</summary>
    [SkipLocalsInit]
    private void SendToOthers(
        FanOut copies, Recipients others, InterestKey? interest, ReadOnlyMemory<byte> payload, Profile profile, string topic, in SendSettings options, CancellationToken cancellationToken)
    {
        var message = new ControlMessage(payload, topic, stackalloc byte[FrameCodec.TopicBytesMax], options, _connections.Settings, IsTraced(topic, options), copies.Id);
        for (var index = 0; index < others.Present.Length; index++)
        {
            var (member, link) = others.Present[index];
            if (interest is { } key && !link.Wants(member, topic, key))
            {
                continue;
            }

            SendToListener(member.Id, link, profile, message, copies, index, cancellationToken);
            copies.CountSent();
        }
    }

    /// <summary>Returns the other members. The link of a member is not removed while the membership has it.</summary>
    private Recipients OtherMembers()
    {
        var view = Membership;
        var recipients = _recipients;
        if (recipients?.View != view)
        {
            _recipients = recipients = new Recipients(view, _connections);
        }

        return recipients;
    }

    private sealed class Recipients
    {
        public Recipients(MembershipView view, PeerConnections connections)
        {
            View = view;
            Present = [.. view.Members.Where(member => member.IsPresent && member.Id != view.Self.Id).Select(member => (member, connections.Link(member.Id)))];
            Ids = [.. Present.Select(static one => one.Member.Id), view.Self.Id];
        }

        public MembershipView View { get; }

        public (Member Member, PeerLink Link)[] Present { get; }

        /// <summary>The ids of <see cref="Present"/>, followed by that of this node.</summary>
        public MemberId[] Ids { get; }
    }
}
