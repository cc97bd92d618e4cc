using System.Collections.Concurrent;
using Chirps.Engine.Membership;
using Microsoft.Extensions.Logging;

namespace Chirps.Node.Interest;

/// <summary>Reports a gap to subscriptions that began while a member was considered dead, when that member returns. Thread-safe.</summary>
/// <remarks>An announcement does not wait for a dead member. If that one was only paused or cut off, it emits by the subscriptions that it knew, and cannot tell that it skips others.</remarks>
internal sealed partial class StaleSenders(MeshNode node, MissedEmits missedEmits, ILogger logger)
{
    private readonly ConcurrentDictionary<MemberId, Stale> _members = new();

    /// <summary>Records the death of a member, and what it has acknowledged until then.</summary>
    public void DeclaredDead(Member member)
    {
        var known = node.Connections.TryGetLink(member.Id, out var link) ? link.AnnouncedVersion : 0;
        var stale = new Stale(member.Generation, member.Incarnation, known);
        _members.AddOrUpdate(member.Id, stale, (_, earlier) => earlier.Generation == member.Generation ? stale with { Known = earlier.Known } : stale);
    }

    /// <summary>Reports the gaps that have ended. Called periodically.</summary>
    public void Tick()
    {
        foreach (var (id, stale) in _members)
        {
            if (!node.Membership.TryGet(id, out var member) || member.Generation != stale.Generation)
            {
                _members.TryRemove(new(id, stale));
            }
            else if (stale.AtReturn is not { } wanted)
            {
                var hasReturned = member.IsPresent && member.Incarnation > stale.Incarnation;
                _members.TryUpdate(id, hasReturned ? stale with { AtReturn = node.Interest.Version } : stale, stale);
            }
            else if (node.Connections.Link(id).AnnouncedVersion >= wanted && _members.TryRemove(new(id, stale)) && wanted > stale.Known)
            {
                // Only now, so that what a subscriber reloads is not outdated by another skipped message.
                missedEmits.Notify(id, LogMissed, announcedAfter: stale.Known);
            }
        }
    }

    [LoggerMessage(2114, LogLevel.Information, "Subscriptions here changed while {Sender} was considered dead, so new ones may have missed messages that it emitted")]
    private partial void LogMissed(string sender);

    /// <param name="Generation">The process that was declared dead.</param>
    /// <param name="Incarnation">Its incarnation then.</param>
    /// <param name="Known">The version of this node's interest that it had acknowledged.</param>
    /// <param name="AtReturn">The version when it was a member again.</param>
    private sealed record Stale(Generation Generation, Incarnation Incarnation, ulong Known, ulong? AtReturn = null);
}
