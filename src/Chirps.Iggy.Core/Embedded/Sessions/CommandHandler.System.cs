using System.Diagnostics;
using System.Runtime.InteropServices;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol;
using Chirps.Iggy.Protocol.Dialects;
using Chirps.Iggy.Protocol.Records;
using Chirps.Iggy.Protocol.Requests;

namespace Chirps.Iggy.Embedded.Sessions;

/// <summary>Commands for logins, clients and the server itself.</summary>
internal sealed partial class CommandHandler
{
    /// <summary>A login context that starts with this text requests the positions of stored messages.</summary>
    private const string PlacesContext = "chirps";

    private async ValueTask<IggyStatus> LogInAsync(Request request, IggyCommand command)
    {
        var isVsr = request.Client.Dialect.Kind == IggyDialect.Vsr;
        if (isVsr && VsrBodies.TryReadVersion(request.Payload.Span, out var version))
        {
            // The version comes first and determines the layout of the rest.
            if (VsrDialect.Of(version) is not { } spoken)
            {
                server.VersionRefused?.Invoke(request.Client.Remote, VsrDialect.Text(version));
                return IggyStatus.IncompatibleProtocol;
            }

            request.Client.UseDialect(spoken);
        }

        var bodies = request.Client.Dialect.Bodies;
        if (!bodies.TryReadLogin(command, request.Payload.Span, out var login))
        {
            return IggyStatus.InvalidCommand;
        }

        var (status, user) = await server.Accounts.CheckAsync(login).ConfigureAwait(false);
        if (status == IggyStatus.Ok)
        {
            // Chirps clients can read a separate position for each message, which is needed if duplicates make them non-consecutive.
            var isOurs = login.SdkName == LoginFactory.SdkName || login.Context.StartsWith(PlacesContext, StringComparison.Ordinal);
            request.Client.LogIn(user, wantsPlaces: isVsr || isOurs, wantsEachPlace: isOurs);
            bodies.WriteLoginReply(
                request.Reply, isVsr ? new LoginReply(user, request.Client.Id, request.Client.Dialect.Version, request.Client.Dialect.ServerVersion) : new LoginReply(user, 0, 0, ""));
        }

        return status;
    }

    private IggyStatus LogOut(Request request)
    {
        request.Client.LogOut();
        foreach (var (_, topic) in Storage.Topics)
        {
            topic.Leave(request.Client.Id);
        }

        return IggyStatus.Ok;
    }

    private IggyStatus GetSnapshot(Request request)
    {
        if (ServerSnapshot.Make(request.Payload.Span, server.Options, Storage) is not { } archive)
        {
            return IggyStatus.InvalidCommand;
        }

        request.Reply.WriteBytes(archive);
        return IggyStatus.Ok;
    }

    private IggyStatus GetMe(Request request)
    {
        Write(request.Reply, request.Client);
        return IggyStatus.Ok;
    }

    private IggyStatus GetClient(Request request)
    {
        if (!request.TryRead(out ClientTarget target))
        {
            return IggyStatus.InvalidCommand;
        }

        if (target.Client == 0)
        {
            return IggyStatus.InvalidClientId;
        }

        if (server.Clients.TryGetValue(target.Client, out var client))
        {
            Write(request.Reply, client);
        }

        return IggyStatus.Ok;
    }

    private IggyStatus GetClients(Request request)
    {
        foreach (var client in server.Clients.Values.OrderBy(client => client.Id))
        {
            Describe(client, MembershipsOf(client).Length).Write(request.Reply);
        }

        return IggyStatus.Ok;
    }

    private void Write(WireBuffer reply, ClientSession client)
    {
        var memberships = MembershipsOf(client);
        Describe(client, memberships.Length).Write(reply);
        foreach (var membership in memberships)
        {
            membership.Write(reply);
        }
    }

    private static ClientInfo Describe(ClientSession client, int memberships)
        => new(client.Id, client.IsLoggedIn ? client.User : null, ClientTransport.Tcp, client.Remote.ToString(), (uint)memberships);

    private GroupMembership[] MembershipsOf(ClientSession client) =>
    [
        .. from stream in Storage.State.Streams.Values
           from topic in stream.Topics.Values
           from @group in Storage.Find(topic)?.GroupsOf(client.Id) ?? []
           select new GroupMembership(stream.Id, topic.Id, topic.Groups.First(known => known.Key == @group).Id),
    ];

    /// <summary>Returns a cluster of this server only, at the address that the client connected to.</summary>
    private static IggyStatus GetCluster(Request request)
    {
        var local = request.Client.Local;
        var address = local.Address.IsIPv4MappedToIPv6 ? local.Address.MapToIPv4() : local.Address;
        new ClusterInfo(ClusterInfo.EmbeddedName, [new ClusterNode(ClusterInfo.EmbeddedName, address.ToString(), (ushort)local.Port, 0, 0, 0, 0, 0)])
            .Write(request.Reply, request.Client.Dialect.Bodies);
        return IggyStatus.Ok;
    }

    private IggyStatus GetStats(Request request)
    {
        var catalog = Storage.State;
        var topics = catalog.Topics.ToArray();
        var partitions = Storage.Topics.SelectMany(topic => topic.Value.Partitions).ToArray();
        var memory = GC.GetGCMemoryInfo();
        using var process = Process.GetCurrentProcess();
        var disk = new DriveInfo(Path.GetFullPath(server.Options.DataDirectory));
        var version = Version.Parse(request.Client.Dialect.ServerVersion);
        new ServerStats
        {
            ProcessId = (uint)Environment.ProcessId,
            MemoryBytes = (ulong)process.WorkingSet64,
            TotalMemoryBytes = (ulong)memory.TotalAvailableMemoryBytes,
            AvailableMemoryBytes = (ulong)Math.Max(0, memory.TotalAvailableMemoryBytes - memory.MemoryLoadBytes),
            RunMicroseconds = Storage.Now() - Math.Min(Storage.Now(), server.StartMicroseconds),
            StartMicroseconds = server.StartMicroseconds,
            MessagesBytes = Sum(partitions, partition => (ulong)partition.Extent.SizeBytes),
            Streams = (uint)catalog.Streams.Count,
            Topics = (uint)topics.Length,
            Partitions = (uint)partitions.Length,
            Segments = (uint)partitions.Sum(partition => partition.Extent.Segments),
            Messages = Sum(partitions, partition => partition.Messages),
            Clients = (uint)server.Clients.Count,
            Groups = (uint)topics.Sum(topic => topic.Groups.Length),
            HostName = Environment.MachineName,
            OsName = RuntimeInformation.RuntimeIdentifier,
            OsVersion = Environment.OSVersion.VersionString,
            KernelVersion = Environment.OSVersion.Version.ToString(),
            ServerVersion = version.ToString(),
            ServerVersionNumber = (uint)((version.Major * 1_000_000) + (version.Minor * 1000) + version.Build),
            Threads = (uint)ThreadPool.ThreadCount,
            FreeDiskBytes = (ulong)disk.AvailableFreeSpace,
            TotalDiskBytes = (ulong)disk.TotalSize,
        }.Write(request.Reply);
        request.Client.Dialect.Bodies.WriteFiles(request.Reply, (ulong)process.HandleCount, 0);
        return IggyStatus.Ok;
    }
}
