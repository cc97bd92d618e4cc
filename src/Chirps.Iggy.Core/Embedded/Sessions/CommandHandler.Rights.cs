using Chirps.Iggy.Embedded.Catalog;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded.Sessions;

/// <content>Checks the permissions of users. The root user may do everything.</content>
internal sealed partial class CommandHandler
{
    private const Rights Servers = Rights.ManageServers | Rights.ReadServers;
    private const Rights Users = Rights.ManageUsers | Rights.ReadUsers;
    private const Rights Streams = Rights.ManageStreams | Rights.ReadStreams;
    private const Rights Topics = Streams | Rights.ManageTopics | Rights.ReadTopics;
    private const Rights ManagedTopics = Rights.ManageStreams | Rights.ManageTopics;
    private const Rights Polling = Topics | Rights.Poll;
    private const Rights Sending = ManagedTopics | Rights.Send;

    /// <summary>Checks whether the user may execute a command. Without the right to see a stream or topic, the result does not reveal whether it exists.</summary>
    private IggyStatus CheckRights(Request request, IggyCommand command)
    {
        var client = request.Client;
        if (!client.IsLoggedIn || client.User == UserState.RootId)
        {
            return IggyStatus.Ok;
        }

        if (Storage.State.Users.Find(client.User) is not { IsActive: true } user)
        {
            return IggyStatus.Unauthenticated;
        }

        // Polls, offsets and sends are checked after their topic has been found.
        return command switch
        {
            IggyCommand.GetStats or IggyCommand.GetClients or IggyCommand.GetClient or IggyCommand.GetSnapshot => Needs(Servers),
            IggyCommand.GetUsers => Needs(Users),
            IggyCommand.GetUser => IsSelf() ? IggyStatus.Ok : Needs(Users),
            IggyCommand.ChangePassword => IsSelf() ? IggyStatus.Ok : Needs(Rights.ManageUsers),
            IggyCommand.CreateUser or IggyCommand.DeleteUser or IggyCommand.UpdateUser or IggyCommand.UpdatePermissions => Needs(Rights.ManageUsers),
            IggyCommand.GetStreams => Needs(Streams),
            IggyCommand.CreateStream => Needs(Rights.ManageStreams),
            IggyCommand.GetStream => NeedsAt(Streams, hasTopic: false),
            IggyCommand.UpdateStream or IggyCommand.DeleteStream or IggyCommand.PurgeStream => NeedsAt(Rights.ManageStreams, hasTopic: false),
            IggyCommand.GetTopics => NeedsAt(Topics, hasTopic: false),
            IggyCommand.CreateTopic => NeedsAt(ManagedTopics, hasTopic: false),
            IggyCommand.GetTopic or IggyCommand.GetGroup or IggyCommand.GetGroups or IggyCommand.CreateGroup or IggyCommand.DeleteGroup or IggyCommand.JoinGroup or IggyCommand.LeaveGroup
                => NeedsAt(Topics, hasTopic: true),
            IggyCommand.UpdateTopic or IggyCommand.DeleteTopic or IggyCommand.PurgeTopic or IggyCommand.CreatePartitions or IggyCommand.DeletePartitions or IggyCommand.DeleteSegments
                => NeedsAt(ManagedTopics, hasTopic: true),
            IggyCommand.UpdateResource => CheckUpdate(request, user),
            _ => IggyStatus.Ok,
        };

        bool IsSelf()
        {
            var reader = new WireReader(request.Payload.Span);
            return IggyIdentifier.TryRead(ref reader, out var target) && Storage.State.FindUser(target, RootName)?.Id == user.Id;
        }

        IggyStatus Needs(Rights one) => Has(user, one, null, null);

        // All these requests start with the stream, followed by the topic.
        IggyStatus NeedsAt(Rights one, bool hasTopic)
        {
            var reader = new WireReader(request.Payload.Span);
            var stream = IggyIdentifier.TryRead(ref reader, out var streamId) ? Storage.State.Find(streamId) : null;
            var topic = hasTopic && stream is not null && IggyIdentifier.TryRead(ref reader, out var topicId) ? stream.Topics.Find(topicId) : null;
            return Has(user, one, stream?.Id, topic?.Id);
        }
    }

    private static IggyStatus Has(UserState user, Rights one, uint? stream, uint? topic) => (Permissions.Of(user.Permissions).At(stream, topic) & one) != 0 ? IggyStatus.Ok : IggyStatus.Unauthorized;

    private IggyStatus CheckUpdate(Request request, UserState user)
    {
        if (UpdateResourceRequest.TryRead(request.Payload.Span, request.Client.Dialect.Version, out var update) != IggyStatus.Ok)
        {
            return IggyStatus.Ok;
        }

        var stream = update.Scope == UpdateResourceRequest.UserScope ? null : Storage.State.Find(update.Owner);
        return update.Scope switch
        {
            UpdateResourceRequest.UserScope => Has(user, Rights.ManageUsers, null, null),
            UpdateResourceRequest.StreamScope => Has(user, Rights.ManageStreams, stream?.Id, null),
            _ => Has(user, ManagedTopics, stream?.Id, stream?.Topics.Find(update.Topic)?.Id),
        };
    }

    /// <summary>Whether the user has one of the rights for a topic.</summary>
    private bool May(ClientSession client, Rights one, StreamState stream, TopicState topic)
        => client.User == UserState.RootId || (Storage.State.Users.Find(client.User) is { } user && Has(user, one, stream.Id, topic.Id) == IggyStatus.Ok);
}
