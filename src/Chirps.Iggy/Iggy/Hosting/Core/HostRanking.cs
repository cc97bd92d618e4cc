using Chirps.Engine.Membership;
using Chirps.Node;

namespace Chirps.Iggy.Hosting.Core;

/// <summary>The order of several servers: by disk, then by the latest take-over, then by whether members use them, then by <see cref="AnnouncedServer.Since"/>.</summary>
/// <remarks>A criterion counts only if all competing hosts know it. Otherwise two of them could yield to each other.</remarks>
internal static class HostRanking
{
    /// <summary>Take-overs count down from this rank in milliseconds. As the age of a store, it would be in 1973, so hosts of earlier versions take those stores for the oldest ones.</summary>
    private const ulong TakeOverBase = 100_000_000_000_000;

    /// <summary>The rank of an offer without an address is 0.</summary>
    public static bool IsOfTakeOver(ulong rank) => rank is > 0 and <= TakeOverBase;

    /// <summary>Returns the rank of a take-over. It is below the lowest known one, also if a clock is wrong.</summary>
    public static ulong OfTakeOver(DateTimeOffset now, ulong lowest) => Math.Max(1, Math.Min(TakeOverBase - (ulong)Math.Clamp(now.ToUnixTimeMilliseconds(), 0, (long)TakeOverBase), lowest - 1));

    /// <summary>Returns the server that remains.</summary>
    public static AnnouncedServer Best(IReadOnlyList<AnnouncedServer> servers, Func<AnnouncedServer, bool> isUsed)
    {
        var comparesDisks = servers.All(static server => server.Disk is not null);
        var comparesTakeOvers = servers.All(static server => server.HasCurrentRules);
        return servers.OrderBy(server => comparesDisks && server.Disk == DiskKind.Temporary)
            .ThenBy(server => comparesTakeOvers && HasTakenOver(server) ? server.Since : ulong.MaxValue)
            .ThenByDescending(isUsed)
            .ThenBy(static server => server.Since)
            .ThenBy(static server => server.Host)
            .First();
    }

    /// <summary>Returns the server that a member uses. While several are announced, their hosts decide which one remains; until the others withdraw, the member does not switch.</summary>
    /// <param name="announced">The servers of the other members.</param>
    /// <param name="current">The host that the member uses.</param>
    /// <param name="isLost">Whether that one has been unreachable for a long time.</param>
    public static AnnouncedServer? ToUse(IReadOnlyList<AnnouncedServer> announced, MemberId current, bool isLost)
    {
        var present = announced.FirstOrDefault(server => server.Host == current);
        if (present is null || EarlyVersions.HasFirst(announced))
        {
            return EarlyVersions.Choose(announced);
        }

        return isLost ? EarlyVersions.Choose([.. announced.Where(server => server != present)]) ?? present : present;
    }

    public static string ExplainWinner(AnnouncedServer winner, AnnouncedServer own) => winner switch
    {
        _ when EarlyVersions.IsFirst(winner) => "its version goes by the lower name",
        { Disk: DiskKind.Lasting } when own.Disk == DiskKind.Temporary => "its disk lasts",
        _ when HasTakenOver(winner) => "an operator has let it take over",
        _ => "the mesh uses it, or its store is older",
    };

    public static string ExplainLoser(AnnouncedServer rival, AnnouncedServer own, bool answers) => rival switch
    {
        _ when EarlyVersions.IsFirst(rival) => "that node runs version 0.1, which chooses the lowest node name. Until it is upgraded, its stored messages can be read only there",
        _ when !answers => "that server does not answer",
        { Disk: DiskKind.Temporary } when own.Disk != DiskKind.Temporary => "that node has a temporary disk, and hands over its stored messages",
        _ when HasTakenOver(own) => "an operator has let it take over. The other host hands over its stored messages",
        _ => "the mesh uses it, or its store is older. The other host hands over its stored messages",
    };

    private static bool HasTakenOver(AnnouncedServer server) => server.Since is { } rank && IsOfTakeOver(rank);
}
