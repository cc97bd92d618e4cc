using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Chirps.Engine.Membership;
using Chirps.Engine.State;
using Chirps.Node;

namespace Chirps.Hosting;

/// <summary>The lists of members that <see cref="IMesh"/>, grains and HTTP return. A list is replaced only when its content changes, so callers can compare references. Thread-safe.</summary>
internal sealed class MemberLists
{
    private const int CachedRolesMax = 64;

    private static readonly ConditionalWeakTable<IMeshNode, MemberLists> _ofNodes = [];

    private readonly IMeshNode _node;

    /// <summary>The rule that the engine uses, too; <see langword="null"/> if all present members are ready.</summary>
    private readonly Func<NodeStateView, bool>? _isReady;

    private volatile Snapshot _latest = new(null, [], [], []);

    private MemberLists(IMeshNode node) => (_node, _isReady) = (node, (node as MeshNode)?.Options.State.ToSettings().IsReady);

    public IReadOnlyList<MemberInfo> All => Current().All;

    /// <summary>Returns the lists of a node, which all its users share.</summary>
    public static MemberLists Of(IMeshNode node) => _ofNodes.GetValue(node, static node => new MemberLists(node));

    /// <summary>Returns a member if it is ready.</summary>
    public MemberInfo? FindReady(MemberId id) => Current().ReadyByName.GetValueOrDefault(id.ToString());

    /// <summary>Returns the present members that have the ready key, and the role if there is one.</summary>
    public IReadOnlyList<MemberInfo> Ready(string? role)
    {
        var snapshot = Current();
        if (role is null)
        {
            return snapshot.Ready;
        }

        if (snapshot.ByRole.TryGetValue(role, out var known))
        {
            return known;
        }

        MemberInfo[] members = [.. snapshot.Ready.Where(member => member.Roles.Contains(role))];
        return snapshot.ByRole.Count < CachedRolesMax ? snapshot.ByRole.GetOrAdd(role, members) : members;
    }

    private static MemberInfo[] Unchanged(MemberInfo[] former, MemberInfo[] current) => former.AsSpan().SequenceEqual(current) ? former : current;

    private Snapshot Current()
    {
        var (latest, view, states) = (_latest, _node.Membership, _node.ClusterState);
        if (ReferenceEquals(latest.View, view) && ReferenceEquals(latest.States, states))
        {
            return latest;
        }

        // Most changes of key-values concern neither labels nor readiness.
        if (ReferenceEquals(latest.View, view) && latest.States.Count == states.Count && latest.States.Zip(states, DescribeAlike).All(static isAlike => isAlike))
        {
            return _latest = latest with { States = states };
        }

        var byOwner = states.ToDictionary(static state => state.Owner);
        Row[] rows = [.. view.Members.Select((member, index) => Describe(member, view, byOwner.GetValueOrDefault(member.Id), latest.Rows.ElementAtOrDefault(index)))];
        var ready = Unchanged(latest.Ready, [.. rows.Where(static row => row.IsReady).Select(static row => row.Info)]);
        return _latest = new Snapshot(view, states, Unchanged(latest.All, Array.ConvertAll(rows, static row => row.Info)), ready)
        {
            Rows = rows,
            ByRole = ready == latest.Ready ? latest.ByRole : new(StringComparer.Ordinal),
        };
    }

    private bool DescribeAlike(NodeStateView former, NodeStateView current)
    {
        if (ReferenceEquals(former, current))
        {
            return true;
        }

        return (former.Owner, former.Generation) == (current.Owner, current.Generation)
            && former.Find(MemberLabels.Key)?.Version == current.Find(MemberLabels.Key)?.Version
            && _isReady?.Invoke(former) == _isReady?.Invoke(current);
    }

    /// <summary>Reuses the former row at the member's place if it still holds. Every node sees each change, so new rows for all would cost the square of the members.</summary>
    private Row Describe(Member member, MembershipView view, NodeStateView? state, Row? former)
    {
        if (ReferenceEquals(former?.Member, member) && ReferenceEquals(former.State, state) && former.Info.Since == view.Since(member))
        {
            return former;
        }

        var labels = member.Id == view.Self.Id ? MemberLabels.Of(member, _node) : MemberLabels.Of(member, state);
        var meetsRule = _isReady is null || (state?.Generation == member.Generation && _isReady(state));
        return new Row(member, state, member.ToInfo(view.Since(member), labels), member.IsPresent && meetsRule);
    }

    private sealed record Row(Member Member, NodeStateView? State, MemberInfo Info, bool IsReady);

    private sealed record Snapshot(MembershipView? View, IReadOnlyList<NodeStateView> States, MemberInfo[] All, MemberInfo[] Ready)
    {
        public ConcurrentDictionary<string, MemberInfo[]> ByRole { get; init; } = new(StringComparer.Ordinal);

        public Row[] Rows { get; init; } = [];

        public Dictionary<string, MemberInfo> ReadyByName => field ??= Ready.ToDictionary(static member => member.Id.Value, StringComparer.Ordinal);
    }
}
