using System.Globalization;
using System.Text;
using Chirps.Channels.Stores;
using Chirps.Engine.Membership;
using Chirps.Iggy.Hosting.Core;
using Chirps.Node;

namespace Chirps.Iggy.Hosting;

/// <summary>The durable servers and their users, as published by the live members. Immutable.</summary>
/// <param name="Servers">The servers.</param>
/// <param name="Users">All members except this node.</param>
internal sealed record MeshHosting(IReadOnlyList<AnnouncedServer> Servers, IReadOnlyList<ServerUser> Users)
{
    /// <summary>The other members that may host, as far as they publish that.</summary>
    public IReadOnlyList<HostCandidate> Candidates { get; init; } = [];

    /// <summary>One of the other members whose store is configured, also one that is away; <see langword="null"/> if there is none. No node then creates an embedded store.</summary>
    public ConfiguredMember? Configured { get; init; }

    /// <summary>Whether a member has offered a server.</summary>
    public bool HasServerOn(MemberId member) => Servers.Any(server => server.Host == member);

    /// <summary>Returns what a node currently knows about the other members.</summary>
    public static MeshHosting Of(INodeContext node)
    {
        var view = node.Membership;
        var servers = new List<AnnouncedServer>();
        var users = view.Members
            .Where(member => member.Id != view.Self.Id && member.IsPresent)
            .ToDictionary(static member => member.Id, static member => new ServerUser(member.Id, HasPublished: false));
        var states = node.LiveStates().Where(state => state.Owner != view.Self.Id).ToArray();
        foreach (var state in states)
        {
            var server = AnnouncedServer.Read(state);
            if (server is not null)
            {
                servers.Add(server);
            }

            users[state.Owner] = state.Find(ServerUser.Key) is { } published
                ? ServerUser.Parse(state.Owner, Encoding.UTF8.GetString(published.Value.Span))
                : new ServerUser(state.Owner, HasPublished: server is not null);
        }

        return new MeshHosting(servers, [.. users.Values])
        {
            Candidates = [.. states.Select(HostCandidate.Read).OfType<HostCandidate>()],
            Configured = ConfiguredMember.Find(node),
        };
    }

    /// <summary>Whether a node is still looking for its former members, or lacks the key-values of one that it has just found.</summary>
    public static bool IsJoining(INodeContext node, DateTimeOffset now)
    {
        var view = node.Membership;
        var newcomers = view.Members.Where(member => member.IsPresent && member.Id != node.Self && now - view.Since(member) < HostElection.Timeout);
        return !node.Joined.IsCompleted || newcomers.Any(member => node.ClusterState.Of(member.Id) is not { } state || !view.IsLive(state));
    }
}

/// <summary>A member whose settings name its store.</summary>
/// <param name="Member">The member.</param>
/// <param name="Setting">The key of that setting.</param>
/// <param name="IsLive">Whether the member runs.</param>
internal sealed record ConfiguredMember(MemberId Member, string Setting, bool IsLive)
{
    /// <summary>Returns one among the other members, and prefers a live one. One that restarts must count, because a store that is created meanwhile would stay.</summary>
    public static ConfiguredMember? Find(INodeContext node)
    {
        var view = node.Membership;
        var configured =
            from state in node.ClusterState
            where state.Owner != node.Self && view.TryGet(state.Owner, out _)
            let setting = SharedSettings.StoreSettingOf(state)
            where setting is not null
            select new ConfiguredMember(state.Owner, setting, view.IsLive(state));
        return configured.MaxBy(static member => member.IsLive);
    }
}

/// <summary>A member and the server that it uses.</summary>
/// <param name="Member">The member.</param>
/// <param name="HasPublished">Whether the member has published it. Nodes of versions 0.1 and 0.2.0 do not.</param>
/// <param name="Host">The host of the server; the default value if the member uses none.</param>
/// <param name="Store">The server's <see cref="AnnouncedServer.Store"/>; 0 if its host does not publish it.</param>
internal readonly record struct ServerUser(MemberId Member, bool HasPublished, MemberId Host = default, ulong Store = 0)
{
    /// <summary>The key in which a node publishes which server it uses.</summary>
    public const string Key = "chirps/iggy/used";

    /// <summary>The value of the key if the node uses no server.</summary>
    public const string None = "-";

    /// <summary>The value of the key if the node needs a server but knows none.</summary>
    public const string Wanted = "+";

    /// <summary>Returns the value of the key for a node that uses a server.</summary>
    public static string Of(MemberId host, ulong store) => string.Create(CultureInfo.InvariantCulture, $"{host} {store}");

    public static ServerUser Parse(MemberId member, string published)
        => published.Split(' ') is [var name, var begun] && MemberId.TryParse(name, out var host) && ulong.TryParse(begun, NumberStyles.None, CultureInfo.InvariantCulture, out var store)
            ? new ServerUser(member, HasPublished: true, host, store)
            : new ServerUser(member, HasPublished: true);

    /// <summary>Whether the member uses a server that another node hosts.</summary>
    public bool Uses(AnnouncedServer server) => Member != server.Host && Host == server.Host && (Store == server.Store || Store == 0);
}
