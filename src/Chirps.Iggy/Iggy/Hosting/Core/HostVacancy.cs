using Chirps.Engine.Membership;
using Chirps.Engine.Time;

namespace Chirps.Iggy.Hosting.Core;

/// <summary>Decides when a node without stored messages, or that has handed them over, starts to host durable messages: when no other node does. Does no I/O.</summary>
/// <param name="former">The host that received this node's messages.</param>
/// <param name="timeout">How long there must be no host.</param>
/// <param name="isMoveUnconfirmed">See <see cref="HostDisk.IsMoveUnconfirmed"/>.</param>
internal sealed class HostVacancy(HostingRecord former, TimeSpan timeout, bool isMoveUnconfirmed = false)
{
    private bool _mayBeOnlyCopy = isMoveUnconfirmed;
    private MemberId _host = former.Host;
    private MeshInstant? _since;

    /// <summary>Decides again with the latest information.</summary>
    /// <param name="now">The current instant.</param>
    /// <param name="others">The servers and users among the other members.</param>
    /// <param name="statusOf">Returns the status of a member; <see langword="null"/> if it was forgotten.</param>
    /// <param name="mayHost">Whether this node is the one that would host. The timeout runs only while it is.</param>
    /// <returns>Whether this node should host.</returns>
    public bool ShouldHost(MeshInstant now, MeshHosting others, Func<MemberId, MemberStatus?> statusOf, bool mayHost = true)
    {
        // The host that received this node's messages has lost its disk, so only this node still has them.
        if (others.Servers.Any(server => server.Host == former.Host && server.IsOpen && server.Store != former.Store))
        {
            return mayHost;
        }

        // The mesh has gone on with another store, and the target of the move may never have got this one.
        _mayBeOnlyCopy &= !others.Servers.Any(ContinuesMove);
        if (_mayBeOnlyCopy && !others.HasServerOn(former.Host) && others.Servers.Any(static server => server.IsAnnounced))
        {
            return mayHost;
        }

        if (EarlyVersions.Choose(others.Servers) is { } present)
        {
            (_host, _since) = (present.Host, null);
            return false;
        }

        // A host that is away returns with its stored messages. No other store may replace it until the mesh has forgotten the host.
        var isAwaited = others.Users.Select(static user => user.Host).Append(_host).Any(host => !host.IsDefault && statusOf(host) is { } status and not MemberStatus.Alive);
        _since = isAwaited || !mayHost ? null : _since ?? now;

        // When a store moves, the withdrawal of one host can arrive before the offer of the next.
        var hasHadHost = !_host.IsDefault || others.Users.Any(static user => !user.Host.IsDefault);
        return now - _since >= timeout && (!hasHadHost || now - _since >= HostElection.Timeout);
    }

    /// <summary>Whether a server has what this node has sent. After a take-over, the former host can return with another copy of the same store, which lacks the rank of that take-over.</summary>
    private bool ContinuesMove(AnnouncedServer server)
    {
        var wasGivenUp = server.HasCurrentRules && former.Rank is { } rank && HostRanking.IsOfTakeOver(rank) && server.Since > rank;
        return server.Store == former.Store && (server.Host == former.Host || !wasGivenUp);
    }
}
