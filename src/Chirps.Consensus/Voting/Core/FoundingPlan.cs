using Chirps.Consensus.Replication;
using Chirps.Engine.Membership;

namespace Chirps.Consensus.Voting;

/// <summary>Decides whether a group is founded, and by which node.</summary>
/// <remarks>
/// The founder first stores a <see cref="GroupRecord.Claim"/> and sends it to all members. It starts the group when enough electors have stored the claim and no member has refused it.
/// A member accepts only one claim, so two nodes that see different parts of the mesh cannot both succeed.
/// </remarks>
internal static class FoundingPlan
{
    /// <summary>How long a member must be alive without publishing anything about voters until it counts as a node without the service.</summary>
    public static readonly TimeSpan ServiceTimeout = TimeSpan.FromSeconds(5);

    /// <summary>The advice for a node that <see cref="MeshSnapshot.IsAlone"/>. A bootstrap there could found a second group.</summary>
    public const string JoinFirst = "This node reaches no other member. Start them; if they run, check its seeds, certificate and network";

    /// <summary>Whether the mesh has no group that exists or can return, as far as this node knows.</summary>
    public static bool HasNoGroup(MeshSnapshot mesh)
        => !mesh.Replicas.Any() && (mesh.Group is not { } group || group.IsClaimOf(mesh.Own.Self) || mesh.IsLost(group));

    /// <summary>Returns the origin for a group that this node founds. It ranks above a group that it replaces, so that an old disk that returns does not end it.</summary>
    public static Origin NewOrigin(MeshSnapshot mesh, DateTimeOffset now, ulong chance) => mesh.Group switch
    {
        null => Origin.Found(now, chance),
        { } claim when claim.IsClaimOf(mesh.Own.Self) => claim.Origin,
        { } former => former.Origin.Recover(chance),
    };

    /// <summary>Returns what this node waits for before it claims a group.</summary>
    /// <param name="mesh">A mesh that <see cref="HasNoGroup"/>.</param>
    /// <param name="electorate">The electorate of this node.</param>
    /// <returns>A message for operators; <see langword="null"/> if this node is the founder.</returns>
    public static string? WaitBeforeClaim(MeshSnapshot mesh, Electorate electorate)
    {
        if (WaitForElectors(mesh, electorate, static member => member.View is not null) is { } waiting)
        {
            return waiting;
        }

        if (mesh.Group?.IsClaimOf(mesh.Own.Self) == true)
        {
            return null;
        }

        var founder = Founder(mesh, electorate);
        if (founder is null)
        {
            return "no group of voters exists, and none of the named voters can found it. Call AddChirpsConsensus on them, and upgrade those of version 0.3.0";
        }

        return founder == mesh.Self || BreaksCycle(mesh, founder) ? null : $"waiting for {founder.Node} to found the group of voters. Its log says what it waits for. {Advice(mesh)}";
    }

    /// <summary>Returns the founder if this node waits for nothing else; otherwise the default value.</summary>
    public static MemberId Awaited(MeshSnapshot mesh, Electorate electorate)
        => WaitForElectors(mesh, electorate, static member => member.View is not null) is null ? Founder(mesh, electorate)?.Node ?? default : default;

    /// <summary>Returns what the founder still waits for after it has sent its claim.</summary>
    /// <param name="mesh">The mesh.</param>
    /// <param name="electorate">The electorate of this node.</param>
    /// <param name="answers">For each other member that has answered, whether it has accepted.</param>
    /// <returns>A message for operators; <see langword="null"/> if the group can start.</returns>
    public static string? WaitAfterClaim(MeshSnapshot mesh, Electorate electorate, IReadOnlyDictionary<MemberId, bool> answers)
    {
        var refusing = mesh.Members.Where(member => !answers.GetValueOrDefault(member.Node, true)).ToArray();
        return refusing.Length > 0
            ? $"waiting for the group of voters that is known to {MeshSnapshot.Names(refusing)}. {Advice(mesh)}"
            : WaitForElectors(mesh, electorate, member => member == mesh.Self || answers.ContainsKey(member.Node));
    }

    /// <summary>Whether this node accepts the claim of another one. It then has to store it.</summary>
    public static bool Accepts(GroupRecord claim, MeshSnapshot mesh)
    {
        if (mesh.Replicas.Any())
        {
            return false;
        }

        if (mesh.Own.Group is not { } known || known.Origin == claim.Origin)
        {
            return true;
        }

        return claim.Origin.CompareTo(known.Origin) > 0 && (known.IsClaimOf(mesh.Own.Self) || IsWithdrawn(known, mesh) || mesh.IsLost(known));
    }

    /// <summary>Whether a record is a claim whose founder has accepted a higher one, and so never starts its group.</summary>
    private static bool IsWithdrawn(GroupRecord record, MeshSnapshot mesh)
        => mesh.Find(record.Voters[0].Node)?.View is { Group: { } group } founder && record.IsClaimOf(founder.Self) && group.Origin.CompareTo(record.Origin) > 0;

    private static string? WaitForElectors(MeshSnapshot mesh, Electorate electorate, Func<Participant, bool> hasAnswered)
    {
        if (electorate.Electors.Count == 0)
        {
            return "no group of voters is known, and a node with seeds from the store founds none by itself. Name the voters in Chirps:Consensus:Voters. " + Advice(mesh);
        }

        bool IsMissing(Elector elector) => mesh.Find(elector.Node) is not { IsAlive: true } member || !(hasAnswered(member) || LacksService(member));
        if (electorate.Signer is { } signer && IsMissing(signer))
        {
            return $"waiting for {signer.Name}, which has signed the certificate of this node, to answer whether a group of voters exists. {Advice(mesh)}";
        }

        var missing = electorate.Electors.Where(IsMissing).ToArray();
        if (electorate.Electors.Count - missing.Length >= electorate.Needed)
        {
            return null;
        }

        var rule = electorate.IsNamed ? "all named voters" : $"{electorate.Needed} of the {electorate.Electors.Count} seeds";
        return $"waiting for {string.Join(", ", missing.Select(static elector => elector.Name))}: a group of voters is founded when {rule} have answered that they know of none. {Advice(mesh)}";
    }

    private static string Advice(MeshSnapshot mesh) => mesh.IsAlone ? JoinFirst : "If there is no group, run chirps leases bootstrap";

    private static bool LacksService(Participant member) => member is { View: null, IsStarting: false } && member.StatusFor >= ServiceTimeout;

    /// <summary>Whether nodes leave the founding to each other, as seeds do that list each other first, and this one has the lowest name among them.</summary>
    private static bool BreaksCycle(MeshSnapshot mesh, Participant founder)
    {
        var visited = new HashSet<MemberId>();
        var next = founder;
        while (next is { IsAlive: true, View: { } view } && next.Node.CompareTo(mesh.Self.Node) > 0 && visited.Add(next.Node))
        {
            next = mesh.Find(view.Founder);
        }

        return next == mesh.Self;
    }

    /// <summary>The founder is the first voter, so a temporary member leaves it to a qualified one.</summary>
    private static Participant? Founder(MeshSnapshot mesh, Electorate electorate)
    {
        var first = FirstCandidate(mesh, electorate);
        var lasting = mesh.Members.FirstOrDefault(static member => member is { IsLasting: true, MayRunService: true });
        return first is { IsTemporary: true } && !electorate.IsNamed ? lasting ?? first : first;
    }

    private static Participant? FirstCandidate(MeshSnapshot mesh, Electorate electorate)
    {
        var electors = electorate.Electors.Select(elector => mesh.Find(elector.Node)).ToArray();

        // The first one founds a group by itself if it runs 0.3.0.
        if (electors[0] is { IsAlive: true, View: not null } first)
        {
            return first;
        }

        var candidates = electorate.IsNamed ? electors : [.. electors, .. mesh.Members];
        return Array.Find(candidates, static member => member is { IsAlive: true, View.IsLegacy: false });
    }
}
