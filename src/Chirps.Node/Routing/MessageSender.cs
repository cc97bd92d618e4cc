using Chirps.Engine.Membership;
using Chirps.Engine.Messaging;
using Chirps.Node.Links;
using Chirps.Quic;

namespace Chirps.Node;

/// <summary>Sends Ephemeral messages as datagrams, over the connections of the node.</summary>
/// <remarks>The node has checked the length of the payload, and that the target is a member that is neither dead nor this node.</remarks>
internal sealed class MessageSender(PeerConnections connections, MeshMetrics metrics)
{
    /// <summary>The name of this backend in the routes.</summary>
    public const string BackendName = "quic";

    /// <summary>Sends a message without an acknowledgement.</summary>
    public SendResult SendBestEffort(MemberId target, ReadOnlySpan<byte> payload, string topic, in SendSettings settings)
    {
        var encoded = Topics.Encode(topic, stackalloc byte[FrameCodec.TopicBytesMax]);
        var link = connections.Link(target);
        var id = settings.BroadcastId ?? link.NextId();
        Span<byte> header = stackalloc byte[FrameCodec.HeaderBytesMax + FrameCodec.BytesOfHeaders(settings.Headers)];
        var connection = link.Connection;
        var session = connection?.State as PeerSession;
        var trace = session?.Fit(settings.Trace) ?? default;
        var broadcast = session?.Fit(settings.BroadcastId is not null) ?? false;
        if (settings.Headers is not null && session is { RefusesHeaders: true })
        {
            return SendResult.Rejected(FailureReason.HeadersUnsupported, id);
        }

        var datagram = FrameCodec.AddDatagramHeaders(header, FrameCodec.WriteDatagramHeader(header, id, encoded, trace, broadcast).Length, settings.Headers);
        // Three ways:
        //   no connection    the peer is dialed, and a small message waits for the connection
        //   it fits          a datagram
        //   it does not      a short stream for this message alone
        if (connection is not { IsOpen: true })
        {
            if (!connections.TrySendWhenConnected(link, datagram, payload))
            {
                metrics.EphemeralUnsent(topic);
                return SendResult.Dropped(FailureReason.NotConnected, id);
            }
        }
        else if (datagram.Length + payload.Length <= connection.MaxDatagramSize)
        {
            if (!connection.TrySendDatagram(datagram, payload, DatagramClass.Data))
            {
                metrics.EphemeralUnsent(topic);
                return SendResult.Dropped(FailureReason.NotConnected, id);
            }
        }
        else if (settings.Headers is not null && session is { TakesHeaders: false })
        {
            // The peer's hello is still on its way. An older node drops a datagram that it cannot read, but closes the connection for such a frame.
            metrics.EphemeralUnsent(topic);
            return SendResult.Dropped(FailureReason.NotConnected, id);
        }
        else if (session is not null)
        {
            var written = FrameCodec.WriteEphemeralHeader(header, id, encoded, payload.Length, trace, broadcast).Length;
            var sent = session.SendSingle(FrameCodec.AddHeaders(header, written, settings.Headers), payload);
            if (sent != SingleSend.Sent)
            {
                metrics.MessageDropped(LossReason.QueueFull);
            }

            if (sent == SingleSend.Dropped)
            {
                return SendResult.Dropped(FailureReason.QueueFull, id);
            }
        }

        metrics.MessageSent(Profile.Ephemeral, payload.Length);
        return new SendResult(Outcome.Sent, id);
    }
}
