using Chirps.Engine.Membership;

namespace Chirps.Iggy.Hosting.Core;

/// <summary>What one election needs to know about members of versions 0.1 and 0.2.0.</summary>
/// <remarks>
/// They offer no server before they announce it, and do not publish which one they use. Nodes of 0.2.0 follow the announced server with the lowest rank. Nodes of 0.1 have no ranks: they
/// follow the lowest node name, and their hosts never yield.
/// </remarks>
internal sealed class EarlyVersions
{
    /// <summary>The members that have published nothing for so long that they run one of these versions.</summary>
    private HashSet<MemberId> _silent = [];

    /// <summary>Those that used this node's server before another one was announced.</summary>
    private HashSet<MemberId> _ownUsers = [];

    private AnnouncedServer[] _announced = [];

    /// <summary>Whether a host of these versions is announced.</summary>
    public bool HasHost => _announced.Any(static server => !server.IsOffered);

    /// <summary>Whether the host of a server runs version 0.1.</summary>
    public static bool IsFirst(AnnouncedServer server) => server.Since is null;

    public static bool HasFirst(IEnumerable<AnnouncedServer> servers) => servers.Any(IsFirst);

    /// <summary>Returns the server that these versions choose. While a node of 0.1 hosts one, all nodes follow its rule.</summary>
    public static AnnouncedServer? Choose(IReadOnlyList<AnnouncedServer> announced)
        => HasFirst(announced) ? announced.MinBy(static server => server.Host) : announced.OrderBy(static server => server.Since).ThenBy(static server => server.Host).FirstOrDefault();

    /// <summary>Returns the winner if a host of 0.1 competes; otherwise <see langword="null"/>.</summary>
    public static AnnouncedServer? Overrule(AnnouncedServer own, IReadOnlyList<AnnouncedServer> rivals)
        => HasFirst(rivals) ? Choose([.. rivals.Where(static server => server.IsAnnounced), own]) : null;

    /// <summary>Takes the latest information.</summary>
    /// <param name="own">This node's server.</param>
    /// <param name="others">The other members.</param>
    /// <param name="unclear">Those whose key-values may only be late.</param>
    public void Observe(AnnouncedServer own, MeshHosting others, IReadOnlySet<MemberId> unclear)
    {
        _announced = [.. others.Servers.Where(static server => server.IsAnnounced)];
        _silent = [.. others.Users.Where(user => !user.HasPublished && !unclear.Contains(user.Member)).Select(static user => user.Member)];
        if (_announced.Length == 0)
        {
            _ownUsers = own.IsAnnounced ? _silent : [];
        }
    }

    /// <summary>Whether such a member must be using a server.</summary>
    public bool Use(AnnouncedServer server, AnnouncedServer own)
        => server == own ? _silent.Overlaps(_ownUsers) : server == Choose(_announced) && _silent.Any(member => member != server.Host && !_ownUsers.Contains(member));

    /// <summary>Returns the rank that a winner needs, because a host of 0.2.0 yields only to a lower one.</summary>
    public ulong RankToWin(ulong rank)
        => _announced.Where(static server => !server.IsOffered).Min(static server => server.Since) is ulong released and > 0 && released <= rank ? released - 1 : rank;
}
