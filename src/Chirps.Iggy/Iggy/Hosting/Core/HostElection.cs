using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node;

namespace Chirps.Iggy.Hosting.Core;

/// <summary>
/// Decides whether a node with stored messages hosts them for the mesh or hands them over to another host. Every host decides independently from what the members publish, and all
/// reach the same result. Does no I/O.
/// </summary>
/// <remarks>
/// <see cref="HostRanking"/> has the order, but a store on a lasting disk never goes to a temporary one. The result is announced only when it is known whether the other members use
/// a server, because <see cref="EarlyVersions"/> follow the oldest announced one.
/// </remarks>
internal sealed class HostElection
{
    /// <summary>How long to wait for information from a member, which earlier versions never publish. Also how long there must be no server before a node starts a new one.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(3);

    private readonly Dictionary<MemberId, MeshInstant> _unclearSince = [];
    private readonly EarlyVersions _early = new();

    /// <summary>The winner that would replace an announced host, and since when; <see langword="null"/> while there is none.</summary>
    private (MemberId Host, MeshInstant Since)? _challenger;

    /// <summary>The current role of this node.</summary>
    public HostRole Role { get; private set; } = HostRole.ServesItself;

    /// <summary>The server that this node hands its messages over to; <see langword="null"/> for other roles.</summary>
    public AnnouncedServer? Winner { get; private set; }

    /// <summary>Whether the winner is about to change.</summary>
    public bool IsChallenged => _challenger is not null;

    /// <summary>Decides again with the latest information.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="own">This node's server.</param>
    /// <param name="others">The servers and users among the other members.</param>
    /// <param name="answers">Whether a server can be reached, as far as it was tried.</param>
    /// <param name="statusOf">Returns the status of a member; <see langword="null"/> if it was forgotten.</param>
    /// <returns>The rank with which to announce the server.</returns>
    public ulong Decide(MeshInstant now, AnnouncedServer own, MeshHosting others, Func<AnnouncedServer, bool> answers, Func<MemberId, MemberStatus?> statusOf)
    {
        var unclear = FindUnclear(now, own, others, statusOf);
        _early.Observe(own, others, unclear);
        if (own.IsAnnounced && _early.HasHost && others.Users.Any(user => !user.HasPublished && unclear.Contains(user.Member)))
        {
            // These members may use that server. Change nothing until that is known.
            (Role, Winner) = (HostRole.ServesMesh, null);
            return own.Since!.Value;
        }

        AnnouncedServer[] rivals = [.. others.Servers.Where(server => server.IsOpen && answers(server))];
        var best = EarlyVersions.Overrule(own, rivals) ?? HostRanking.Best([.. rivals, own], server => others.Users.Any(user => user.Uses(server)) || _early.Use(server, own));
        var isChange = own.IsAnnounced ? best != own : best == own && others.Servers.Any(static server => server.IsAnnounced);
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
        return Role == HostRole.ServesMesh ? _early.RankToWin(own.Since!.Value) : own.Since!.Value;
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

    private static bool IsOpening(MemberId member, MeshHosting others) => others.Servers.Any(server => server.Host == member && !server.IsOpen);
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
