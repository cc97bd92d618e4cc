using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded.Sessions;

/// <content>
/// Protects the data that belongs to one node of a mesh: its inbox and its read position. Besides the node, only the host of the
/// server may change them; it empties and deletes inboxes. The certificate proves which node a client is, because all nodes use
/// the same password. Any node may send to an inbox and read it, so that operators can start a replay on any node.
/// </content>
internal sealed partial class CommandHandler
{
    /// <summary>Whether a command would change the inbox of another node, or a stream that contains one.</summary>
    private bool IsForbidden(Request request, IggyCommand command)
    {
        // Every command that changes existing items or stored data belongs here, except:
        //   CreateTopic                    senders create the inbox of a node that has never started
        //   SendMessages                   inboxes exist to receive messages
        //   polls and consumer offsets     TryPlace checks them, including the name of the consumer
        var client = request.Client;
        return command switch
        {
            IggyCommand.UpdateStream => request.TryRead(out UpdateStreamRequest update) && HasForeignInbox(client, update.Stream),
            IggyCommand.DeleteStream or IggyCommand.PurgeStream => request.TryRead(out StreamTarget target) && HasForeignInbox(client, target.Stream),
            IggyCommand.UpdateTopic => request.TryRead(out UpdateTopicRequest update) && IsForeign(client, update.Stream, update.Topic), // a short expiry would empty the inbox
            IggyCommand.DeleteTopic or IggyCommand.PurgeTopic => request.TryRead(out TopicTarget target) && IsForeign(client, target.Stream, target.Topic),
            IggyCommand.UpdateResource => IsForbidden(request),
            IggyCommand.CreatePartitions or IggyCommand.DeletePartitions => request.TryRead(out PartitionsRequest change) && IsForeign(client, change.Stream, change.Topic),
            IggyCommand.DeleteSegments => request.TryRead(out SegmentsRequest delete) && IsForeign(client, delete.Stream, delete.Topic),
            IggyCommand.CreateGroup => request.TryRead(out CreateGroupRequest create) && IsForeign(client, create.Stream, create.Topic),
            // A group member would get messages instead of the owner.
            IggyCommand.DeleteGroup or IggyCommand.JoinGroup => request.TryRead(out GroupTarget target) && IsForeign(client, target.Stream, target.Topic),
            _ => false,
        };
    }

    /// <summary>The same check for UpdateResource, which 0.12 clients send instead of UpdateStream and UpdateTopic.</summary>
    private bool IsForbidden(Request request)
        => UpdateResourceRequest.TryRead(request.Payload.Span, request.Client.Dialect.Version, out var update) == IggyStatus.Ok && update.Scope switch
        {
            UpdateResourceRequest.TopicScope => IsForeign(request.Client, update.Owner, update.Topic),
            UpdateResourceRequest.StreamScope => HasForeignInbox(request.Client, update.Owner),
            _ => false,
        };

    /// <summary>Whether a consumer name belongs to another node than the client.</summary>
    private bool IsForeign(ClientSession client, IggyConsumer consumer, string topic) => !consumer.IsGroup && IsForeign(client, server.Options.Ownership?.OwnerOf(consumer), topic);

    /// <summary>Whether a topic is the inbox of another node than the client.</summary>
    private bool IsForeign(ClientSession client, string topic) => IsForeign(client, server.Options.Ownership?.OwnerOf(topic), topic);

    private bool IsForeign(ClientSession client, in IggyIdentifier streamId, in IggyIdentifier topicId)
        => TryFind(streamId, topicId, out _, out var topic, out _) == IggyStatus.Ok && IsForeign(client, topic.Name);

    private bool HasForeignInbox(ClientSession client, in IggyIdentifier streamId)
        => Storage.State.Find(streamId) is { } stream && stream.Topics.Values.Any(topic => IsForeign(client, topic.Name));

    private bool IsForeign(ClientSession client, string? owner, string topic)
    {
        // Without client certificates, the password is sufficient.
        if (client.Node is not { } node || owner is null || owner == node || server.Options.Ownership!.IsHost(node))
        {
            return false;
        }

        if (client.IsFirstRefusal)
        {
            server.AccessRefused?.Invoke(node, owner, topic);
        }

        return true;
    }
}
