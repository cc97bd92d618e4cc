using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Iggy.Backend;

/// <summary>
/// Decides whether a node with stored messages hosts them for the mesh or hands them over to another host. Every host decides independently from what the members publish, and all
/// reach the same result. Does no I/O.
/// </summary>
/// <remarks>
/// A store on a temporary disk never wins against one on a lasting disk.
/// Otherwise, the server that others use wins. Among equals, the one with the lowest rank wins, which is the older store. The result is announced only when it is known whether the other members use
/// a server, because nodes of version 0.2.0 follow the oldest announced server, even if no other member uses it.
/// </remarks>
internal sealed class HostElection
{
    /// <summary>How long to wait for information from a member, which earlier versions never publish. Also how long there must be no server before a node starts a new one.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<MemberId, MeshInstant> _unclearSince = [];

    /// <summary>The winner that would replace an announced host, and since when; <see langword="null"/> while there is none.</summary>
    private (MemberId Host, MeshInstant Since)? _challenger;

    /// <summary>Members of earlier versions that used this node's server before another one was announced.</summary>
    private HashSet<MemberId> _formerUsers = [];

    /// <summary>The current role of this node.</summary>
    public HostRole Role { get; private set; } = HostRole.ServesItself;

    /// <summary>The server that this node hands its messages over to; <see langword="null"/> for other roles.</summary>
    public AnnouncedServer? Winner { get; private set; }

    /// <summary>Decides again with the latest information.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="own">This node's server.</param>
    /// <param name="others">The servers and users among the other members.</param>
    /// <param name="answers">Whether a server can be reached, as far as it was tried.</param>
    /// <param name="statusOf">Returns the status of a member; <see langword="null"/> if it was forgotten.</param>
    /// <returns>The rank with which to announce the server.</returns>
    public ulong Decide(MeshInstant now, AnnouncedServer own, MeshHosting others, Func<AnnouncedServer, bool> answers, Func<MemberId, MemberStatus?> statusOf)
    {
        var announced = others.Servers.Where(static server => server.IsAnnounced).ToArray();
        var unclear = FindUnclear(now, own, others, statusOf);
        var silent = others.Users.Where(user => !user.HasPublished && !unclear.Contains(user.Member)).Select(static user => user.Member).ToHashSet();
        if (announced.Length == 0)
        {
            _formerUsers = own.IsAnnounced ? silent : [];
        }

        if (own.IsAnnounced && announced.Any(static server => !server.IsOffered) && others.Users.Any(user => !user.HasPublished && unclear.Contains(user.Member)))
        {
            // These members may use that server. Change nothing until that is known.
            (Role, Winner) = (HostRole.ServesMesh, null);
            return own.Since!.Value;
        }

        var best = Best(own, others, [.. others.Servers.Where(server => server.Address.Length > 0 && answers(server))], announced, silent);
        var isChange = own.IsAnnounced ? best != own : best == own && announced.Length > 0;
        if (!isChange || _challenger?.Host != best.Host)
        {
            _challenger = isChange ? (best.Host, now) : null;
        }

        if (now - _challenger?.Since < Timeout)
        {
            // Information from members takes a moment to arrive, including which server they use. If hosts yielded or took over immediately, two of them could yield to each other.
            (Role, Winner) = (own.IsAnnounced ? HostRole.ServesMesh : HostRole.ServesItself, null);
            return own.Since!.Value;
        }

        if (own.Disk == DiskKind.Lasting && best.Disk == DiskKind.Temporary)
        {
            // A host of an earlier version takes part. This store wins as soon as that one has handed over.
            (Role, Winner) = (own.IsAnnounced ? HostRole.ServesMesh : HostRole.ServesItself, null);
            return own.Since!.Value;
        }

        Winner = best == own ? null : best;
        var isUnrivaled = others.Users.Count > 0 && unclear.Count == 0 && !others.Users.Any(user => IsBound(user, own, others, statusOf));
        var serving = own.IsAnnounced || others.Users.Any(user => user.Uses(own)) || isUnrivaled ? HostRole.ServesMesh : HostRole.ServesItself;
        Role = best == own ? serving : HostRole.Yields;

        // A host of version 0.2.0 yields only to a lower rank.
        var rank = own.Since!.Value;
        return Role == HostRole.ServesMesh && announced.Where(static server => !server.IsOffered).Min(static server => server.Since) is ulong released and > 0 && released <= rank
            ? released - 1
            : rank;
    }

    private AnnouncedServer Best(AnnouncedServer own, MeshHosting others, AnnouncedServer[] rivals, AnnouncedServer[] announced, HashSet<MemberId> silent)
    {
        // A host of version 0.1 never yields, and the other nodes of its version choose the lowest name.
        if (rivals.Any(static server => server.Since is null))
        {
            return rivals.Where(static server => server.IsAnnounced).Append(own).MinBy(static server => server.Host)!;
        }

        var oldest = AnnouncedServer.Choose(announced);

        // Hosts of earlier versions ignore disks. While one takes part, all must use its order, or two hosts could yield to each other.
        AnnouncedServer[] all = [.. rivals, own];
        var comparesDisks = all.All(static server => server.Disk is not null);
        return all.OrderBy(server => comparesDisks && server.Disk == DiskKind.Temporary)
            .ThenBy(server => IsUsed(server) ? 0 : 1).ThenBy(static server => server.Since).ThenBy(static server => server.Host).First();

        bool IsUsed(AnnouncedServer server)
            => others.Users.Any(user => user.Uses(server))
                || (server == own ? silent.Overlaps(_formerUsers) : server == oldest && silent.Any(member => member != server.Host && !_formerUsers.Contains(member)));
    }

    /// <summary>Returns the members that have not published which server they use, or will soon use another one. After <see cref="Timeout"/>, they are no longer waited for.</summary>
    private HashSet<MemberId> FindUnclear(MeshInstant now, AnnouncedServer own, MeshHosting others, Func<MemberId, MemberStatus?> statusOf)
    {
        var unclear = others.Users
            .Where(user => !user.HasPublished || IsOpening(user.Member, others) || (IsOther(user, own) && statusOf(user.Host) == MemberStatus.Alive))
            .Select(static user => user.Member)
            .ToHashSet();
        foreach (var clear in _unclearSince.Keys.Except(unclear).ToArray())
        {
            _unclearSince.Remove(clear);
        }

        foreach (var member in unclear)
        {
            _unclearSince.TryAdd(member, now);
        }

        unclear.RemoveWhere(member => now - _unclearSince[member] >= Timeout);
        return unclear;
    }

    /// <summary>Whether a member waits for the host that it used: that host will return with its messages, or only this node cannot reach it.</summary>
    private static bool IsBound(ServerUser user, AnnouncedServer own, MeshHosting others, Func<MemberId, MemberStatus?> statusOf)
        => IsOther(user, own) && (statusOf(user.Host) is not (null or MemberStatus.Alive) || IsOpening(user.Host, others) || others.Servers.Any(user.Uses));

    private static bool IsOther(ServerUser user, AnnouncedServer own) => !user.Host.IsDefault && user.Host != own.Host && user.Host != user.Member;

    private static bool IsOpening(MemberId member, MeshHosting others) => others.Servers.Any(server => server.Host == member && server.Address.Length == 0);
}

/// <summary>What a node does with its stored messages.</summary>
internal enum HostRole
{
    /// <summary>Serves them only to itself: it is alone, or does not know yet which server the other members use.</summary>
    ServesItself,

    /// <summary>Serves them to the mesh.</summary>
    ServesMesh,

    /// <summary>Hands them over to another host.</summary>
    Yields,
}
