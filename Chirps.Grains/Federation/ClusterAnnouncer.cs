using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.Federation;

/// <summary>Publishes that this silo accepts calls from other clusters, and detects other Orleans clusters with the same name.</summary>
internal sealed partial class ClusterAnnouncer(
    INodeContext node, ClusterDirectory directory, OpenInterfaces open, IClusterMembershipService orleans, ILocalSiloDetails silo, ILogger<ClusterAnnouncer> log)
{
    private const int CardBytesMax = 48 * 1024;

    /// <summary>How long to wait until the node has joined, and then for the key-values of all nodes. Those of dead nodes show who used the name before.</summary>
    private static readonly TimeSpan _startTime = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan _pollPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How many checks a returned node gets to publish its cluster, before it no longer counts as a former user of the name. Its key-values arrive after the member, and its silo starts even later.
    /// </summary>
    private const int ChecksAfterReturn = 60;

    /// <summary>Nodes that used the name before this silo started and that may belong to another cluster, with the number of checks since they returned.</summary>
    private readonly Dictionary<MemberId, int> _former = [];

    private string _reported = "";

    /// <summary>Runs until the silo stops.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        await WaitForStatesAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        byte[] published = [];
        NameStatus status = NameStatus.Undecided;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                var use = await CheckNameAsync(status is NameStatus.Undecided or NameStatus.Waiting, stopping);
                var next = Decide(status, use);
                if (next == NameStatus.Waiting && status != next)
                {
                    LogRemembered(log, directory.Self, use.Remembered);
                }

                status = next;
                directory.IsRefused = status is NameStatus.Waiting or NameStatus.Refused;
                var card = new ClusterCard(directory.Self, StateOf(status), silo.SiloAddress.ToParsableString(), open.Classes()) { Peers = use.Peers }
                    .Write(Math.Min(CardBytesMax, node.Options.State.ValueBytesMax));
                if (!card.AsSpan().SequenceEqual(published))
                {
                    if (await node.SetStateAsync(ClusterCard.KeyPrefix + directory.Self, card, null, stopping) == StateWriteResult.OverQuota)
                    {
                        LogNoRoom(log, directory.Self);
                    }

                    published = card;
                }
            }
            catch (Exception exception) when (!SiloShutdown.Explains(exception))
            {
                LogFailed(log, exception);
            }

            await Task.Delay(_period, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _ = await node.DeleteStateAsync(ClusterCard.KeyPrefix + directory.Self, cancellationToken: CancellationToken.None);
    }

    private static ClusterCardState StateOf(NameStatus status) => status switch
    {
        NameStatus.Own => ClusterCardState.Open,
        NameStatus.Shared => ClusterCardState.Ambiguous,
        NameStatus.Waiting => ClusterCardState.Waiting,
        _ => ClusterCardState.Refused,
    };

    /// <summary>
    /// Decides whether this cluster may use its name. If another cluster used it first, this one is refused until it is restarted. Otherwise, it would get the calls of the first one whenever that
    /// is away. If both clusters were accepting calls before they met, the name is ambiguous.
    /// </summary>
    private static NameStatus Decide(NameStatus status, in NameUse use) => status switch
    {
        NameStatus.Refused => NameStatus.Refused,
        NameStatus.Own or NameStatus.Shared => use.IsTaken ? NameStatus.Shared : NameStatus.Own,
        _ when use.IsOwnedHere => use.IsTaken ? NameStatus.Shared : NameStatus.Own,
        _ when use.IsTaken => NameStatus.Refused,
        _ when use.Remembered.Length > 0 => NameStatus.Waiting,
        _ => use.IsRefusedHere ? NameStatus.Refused : NameStatus.Own,
    };

    private async Task WaitForStatesAsync(CancellationToken stopping)
    {
        await node.Joined.WaitAsync(_startTime, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        for (var waited = TimeSpan.Zero; waited < _startTime && await MayMissUserOfNameAsync(stopping); waited += _pollPause)
        {
            await Task.Delay(_pollPause, stopping);
        }
    }

    /// <summary>Returns whether key-values that decide about the name may still arrive.</summary>
    /// <remarks>Those of non-members matter only while the name seems free. So a rolling update does not wait for an unrelated suspect.</remarks>
    private async Task<bool> MayMissUserOfNameAsync(CancellationToken stopping)
    {
        var awaitsNonMembers = await node.AwaitsStatesAsync(stopping);
        var seemsFree = !directory.Cards().Any(one => one.Card.Cluster == directory.Self && one.Card.TakesCalls);
        return (awaitsNonMembers && seemsFree) || node.Membership.Members.Any(IsStateMissing);
    }

    /// <summary>Returns whether the key-values of a member have not arrived yet.</summary>
    private bool IsStateMissing(Member member)
        => node.ClusterState.Of(member.Id) is null
            && (member.Status == MemberStatus.Alive || (member.Status == MemberStatus.Dead && DateTimeOffset.UtcNow - node.Membership.Since(member) < node.Options.State.DeadGrace));

    /// <summary>Finds the other nodes that use the name, and logs those of other clusters.</summary>
    private async Task<NameUse> CheckNameAsync(bool isUndecided, CancellationToken stopping)
    {
        var (own, others) = FindUsersOfName();
        if (others.Count > 0)
        {
            // A silo is in Orleans' membership table before it accepts calls. So after a refresh, the table shows which silos belong to this cluster.
            await orleans.Refresh(cancellationToken: stopping);
            (own, others) = FindUsersOfName();
        }

        var present = others.Where(static one => one.IsPresent).ToList();
        var names = string.Join(", ", present.Select(static one => one.Node));
        if (names.Length > 0 && names != _reported)
        {
            LogRivals(log, directory.Self, names);
        }

        _reported = names;
        return new NameUse(
            present.Exists(static one => one.Card.TakesCalls),
            isUndecided ? Remember(own, others) : "",
            own.Exists(static one => one.IsPresent && one.Card.TakesCalls),
            own.Exists(static one => one.IsPresent && one.Card.State == ClusterCardState.Refused),
            [.. own.Select(static one => one.Node.ToString())]);
    }

    /// <summary>Returns the nodes that used the name before and may return with it.</summary>
    private string Remember(List<NameUser> own, List<NameUser> others)
    {
        foreach (var user in others.Where(static one => !one.IsPresent && one.Card.TakesCalls))
        {
            _ = _former.TryAdd(user.Node, 0);
        }

        foreach (var id in _former.Keys.ToList())
        {
            // A dead node that last had this one in its membership table belonged to this cluster, even if that table is lost.
            var isOwn = own.Exists(one => one.Node == id) || others.Exists(one => one.Node == id && !one.IsPresent && one.Card.Peers.Contains(node.Self.ToString()));
            if (!isOwn && others.Exists(one => one.Node == id))
            {
                continue;
            }

            var isPresent = node.Membership.TryGet(id, out var member) && member.IsPresent;
            _former[id]++;
            if (isOwn || !isPresent || _former[id] > ChecksAfterReturn)
            {
                _ = _former.Remove(id);
            }
        }

        return string.Join(", ", _former.Keys.Order());
    }

    /// <summary>Returns the other nodes that use the name: those of this Orleans cluster, and those that do not belong to it.</summary>
    private (List<NameUser> Own, List<NameUser> Others) FindUsersOfName()
    {
        var users = directory.Cards()
            .Where(one => one.Card.Cluster == directory.Self && one.Node != node.Self)
            .Select(one => new NameUser(one.Node, one.Card, node.Membership.TryGet(one.Node, out var member) && member.IsPresent))
            .OrderBy(static one => one.Node)
            // Not with GetSiloStatus, which also considers other silos with the same IP address and port. These may belong to another cluster.
            .ToLookup(one => orleans.CurrentSnapshot.Members.ContainsKey(SiloAddress.FromParsableString(one.Card.Silo)));
        return ([.. users[true]], [.. users[false]]);
    }

    [LoggerMessage(
        4130,
        LogLevel.Error,
        "Another Orleans cluster is also named '{Cluster}': nodes {Nodes}. The cluster that started later does not accept calls from other clusters. Give it another name and restart it")]
    private static partial void LogRivals(ILogger logger, string cluster, string nodes);

    [LoggerMessage(
        4133,
        LogLevel.Warning,
        "Cluster '{Cluster}' does not accept calls from other clusters yet, because nodes {Nodes} used this name and are away. Start them again, or wait until the mesh has forgotten them")]
    private static partial void LogRemembered(ILogger logger, string cluster, string nodes);

    [LoggerMessage(4131, LogLevel.Error, "Other clusters cannot find cluster '{Cluster}', because this node has no space left for key-values")]
    private static partial void LogNoRoom(ILogger logger, string cluster);

    [LoggerMessage(4132, LogLevel.Error, "Unexpected error while looking for other clusters; trying again")]
    private static partial void LogFailed(ILogger logger, Exception exception);

    /// <summary>Whether this cluster may use its name.</summary>
    private enum NameStatus
    {
        /// <summary>Not decided yet: the silo has just started.</summary>
        Undecided,

        /// <summary>Not decided yet: nodes that are away used the name. They may belong to this cluster, if its membership table was lost with them.</summary>
        Waiting,

        /// <summary>The name belongs to this cluster.</summary>
        Own,

        /// <summary>Two clusters were accepting calls under the name before they met.</summary>
        Shared,

        /// <summary>Another cluster used the name first.</summary>
        Refused,
    }

    private sealed record NameUser(MemberId Node, ClusterCard Card, bool IsPresent);

    /// <summary>How other nodes use the name.</summary>
    /// <param name="IsTaken">Whether present nodes of another cluster accept calls under the name.</param>
    /// <param name="Remembered">The nodes that accepted calls under the name and are away, and whose silos are not in Orleans' membership table.</param>
    /// <param name="IsOwnedHere">Whether other silos of this cluster accept calls.</param>
    /// <param name="IsRefusedHere">Whether other silos of this cluster were refused the name.</param>
    /// <param name="Peers">See <see cref="ClusterCard.Peers"/>.</param>
    private readonly record struct NameUse(bool IsTaken, string Remembered, bool IsOwnedHere, bool IsRefusedHere, string[] Peers);
}
