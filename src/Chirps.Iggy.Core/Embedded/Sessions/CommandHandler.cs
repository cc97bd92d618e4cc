using Chirps.Iggy.Embedded.Log;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>Executes requests. Each method reads the payload, executes the command, and appends the payload of the response.</summary>
internal sealed partial class CommandHandler(ServerContext server)
{
    private Storage Storage => server.Storage;

    /// <summary>Executes a request.</summary>
    /// <param name="client">The client.</param>
    /// <param name="command">The command.</param>
    /// <param name="payload">The payload of the request; may be modified.</param>
    /// <param name="reply">Receives the payload of the response, which is used only if the status is Ok.</param>
    /// <param name="incarnation">The partition incarnation that the client expects; 0 if it names none.</param>
    public async ValueTask<IggyStatus> HandleAsync(ClientSession client, IggyCommand command, Memory<byte> payload, WireBuffer reply, ulong incarnation = 0)
    {
        if (command == IggyCommand.BindSession && client.Dialect.Kind == IggyDialect.Vsr)
        {
            // Sessions end with their connection, so the client must log in again.
            return IggyStatus.SessionExpired;
        }

        if (!client.IsLoggedIn && command is not (IggyCommand.Ping or IggyCommand.LoginUser or IggyCommand.LoginWithToken or IggyCommand.LoginRegister or IggyCommand.LoginRegisterWithToken))
        {
            return command == IggyCommand.None ? IggyStatus.InvalidCommand : IggyStatus.Unauthenticated;
        }

        try
        {
            var request = new Request(client, payload, reply, incarnation);
            var rights = IsForbidden(request, command) ? IggyStatus.Unauthorized : CheckRights(request, command);
            return rights == IggyStatus.Ok ? await DispatchAsync(request, command).ConfigureAwait(false) : rights;
        }
        catch (LogCorruptException)
        {
            return IggyStatus.InvalidMessageChecksum;
        }
        catch (DiskFullException)
        {
            // Nothing was stored: the client may repeat the request.
            return IggyStatus.TransientNotAccepted;
        }
        catch (ObjectDisposedException)
        {
            // The target was removed, or the server stopped, during the request. Nothing has changed.
            return IggyStatus.TransientNotAccepted;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            Storage.Report(exception);
            return IggyStatus.TransientNotCommitted;
        }
    }

    private ValueTask<IggyStatus> DispatchAsync(Request request, IggyCommand command) => command switch
    {
        IggyCommand.SendMessages => SendAsync(request),
        IggyCommand.PollMessages => PollAsync(request),
        IggyCommand.PollAndWait => PollWaitedAsync(request),
        IggyCommand.Fetch => FetchAsync(request),
        IggyCommand.UpdateResource => UpdateResourceAsync(request),
        IggyCommand.StoreConsumerOffset => StoreOffsetAsync(request),
        IggyCommand.DeleteConsumerOffset => DeleteOffsetAsync(request),
        IggyCommand.FlushUnsavedBuffer => FlushAsync(request),
        IggyCommand.LoginUser or IggyCommand.LoginWithToken or IggyCommand.LoginRegister or IggyCommand.LoginRegisterWithToken => LogInAsync(request, command),
        IggyCommand.CreateUser => CreateUserAsync(request),
        IggyCommand.DeleteUser => DeleteUserAsync(request),
        IggyCommand.UpdateUser => UpdateUserAsync(request),
        IggyCommand.UpdatePermissions => UpdatePermissionsAsync(request),
        IggyCommand.ChangePassword => ChangePasswordAsync(request),
        IggyCommand.CreateToken => CreateTokenAsync(request),
        IggyCommand.DeleteToken => DeleteTokenAsync(request),
        IggyCommand.CreateStream => CreateStreamAsync(request),
        IggyCommand.UpdateStream => UpdateStreamAsync(request),
        IggyCommand.DeleteStream => DeleteStreamAsync(request),
        IggyCommand.PurgeStream => PurgeStreamAsync(request),
        IggyCommand.CreateTopic => CreateTopicAsync(request),
        IggyCommand.UpdateTopic => UpdateTopicAsync(request),
        IggyCommand.DeleteTopic => DeleteTopicAsync(request),
        IggyCommand.PurgeTopic => PurgeTopicAsync(request),
        IggyCommand.CreatePartitions => CreatePartitionsAsync(request),
        IggyCommand.DeletePartitions => DeletePartitionsAsync(request),
        IggyCommand.DeleteSegments => DeleteSegmentsAsync(request),
        IggyCommand.CreateGroup => CreateGroupAsync(request),
        IggyCommand.DeleteGroup => DeleteGroupAsync(request),
        _ => new(Query(request, command)),
    };

    /// <summary>Executes commands that neither change stored data nor wait.</summary>
    private IggyStatus Query(Request request, IggyCommand command) => command switch
    {
        IggyCommand.Ping => IggyStatus.Ok,
        IggyCommand.GetRoute => GetRoute(request),
        IggyCommand.WaitForMessages => ListReady(request),
        IggyCommand.WaitForChange => CountChanges(request),
        IggyCommand.DescribeOptions => DescribeOptions(request),
        IggyCommand.GetConsumerOffset => GetOffset(request),
        IggyCommand.GetStream => GetStream(request),
        IggyCommand.GetStreams => GetStreams(request),
        IggyCommand.GetTopic => GetTopic(request),
        IggyCommand.GetTopics => GetTopics(request),
        IggyCommand.GetGroup => GetGroup(request),
        IggyCommand.GetGroups => GetGroups(request),
        IggyCommand.JoinGroup => JoinGroup(request),
        IggyCommand.LeaveGroup => LeaveGroup(request),
        IggyCommand.SyncGroup => SyncGroup(request),
        IggyCommand.LogoutUser => LogOut(request),
        IggyCommand.GetMe => GetMe(request),
        IggyCommand.GetClient => GetClient(request),
        IggyCommand.GetClients => GetClients(request),
        IggyCommand.GetUser => GetUser(request),
        IggyCommand.GetUsers => GetUsers(request),
        IggyCommand.GetTokens => GetTokens(request),
        IggyCommand.GetStats => GetStats(request),
        IggyCommand.GetClusterMetadata => GetCluster(request),
        IggyCommand.GetSnapshot => GetSnapshot(request),
        IggyCommand.GetChanges => IggyStatus.FeatureUnavailable,
        _ => IggyStatus.InvalidCommand,
    };

    /// <summary>A request with its client and response.</summary>
    private readonly record struct Request(ClientSession Client, Memory<byte> Payload, WireBuffer Reply, ulong Incarnation)
    {
        /// <summary>Whether the client expects another incarnation of a partition.</summary>
        public bool IsOutdated(in PartitionContext context) => Incarnation != 0 && Incarnation != context.Incarnation;

        public bool TryRead<T>(out T request)
            where T : IRequest<T>
            => T.TryRead(Payload.Span, Client.Dialect.Bodies, out request);
    }
}
