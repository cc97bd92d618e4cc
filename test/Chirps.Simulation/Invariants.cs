using Chirps.Engine.Membership;

namespace Chirps.Simulation;

/// <summary>Checks the rules that hold after every step of every run, whatever the faults.</summary>
/// <param name="settings">The settings of all nodes.</param>
public sealed class Invariants(SwimSettings settings)
{
    private const int FullCheckEvery = 64;

    private readonly Dictionary<MemberId, FactKey> _ownWord = []; // the newest fact that each node has announced about itself; no other node may hold a later incarnation

    /// <summary>Whether it is an error to declare a live node dead. Set while no fault is active that could cause it.</summary>
    public bool NoFalseDeaths { get; set; }

    /// <summary>How often a node declared a running process dead.</summary>
    public int FalseDeaths { get; private set; }

    /// <summary>How often a node reported two processes with one name.</summary>
    public int Conflicts { get; private set; }

    /// <summary>Checks a membership change that a node reported, in the order of reporting.</summary>
    /// <param name="world">The world.</param>
    /// <param name="node">The node.</param>
    /// <param name="change">The change.</param>
    public void CheckChange(SimWorld world, SimNode node, MembershipChange change)
    {
        ArgumentNullException.ThrowIfNull(world);
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(change);
        var history = node.History;
        if (change.Version != history.Version + 1)
        {
            throw Broken(node, $"change {change.Version} follows {history.Version}");
        }

        history.Version = change.Version;
        var known = history.Keys.TryGetValue(change.Member.Id, out var before);
        if (known && (before > change.Member.Key || (before == change.Member.Key && change.Kind != MembershipChangeKind.Updated)))
        {
            throw Broken(node, $"a change of {change.Member.Id} without a newer fact: {before} then {change.Member.Key}");
        }

        history.Keys[change.Member.Id] = change.Member.Key;
        if (change is { Kind: MembershipChangeKind.StatusChanged, NewStatus: MemberStatus.Dead } && world.IsRunning(change.Member.Id, change.Member.Generation))
        {
            FalseDeaths++;
            if (NoFalseDeaths)
            {
                throw Broken(node, $"{change.Member.Id} is running but was declared dead, accused by {change.Accuser}");
            }
        }
    }

    /// <summary>Checks an identity conflict that a node reported.</summary>
    /// <param name="world">The world.</param>
    /// <param name="node">The node.</param>
    /// <param name="conflict">The conflict.</param>
    public void CheckConflict(SimWorld world, SimNode node, IdentityConflict conflict)
    {
        ArgumentNullException.ThrowIfNull(world);
        ArgumentNullException.ThrowIfNull(node);
        ArgumentNullException.ThrowIfNull(conflict);
        Conflicts++;
        Require(world.Running.Count(other => other.Id == conflict.Member) > 1, node, $"reports two processes of {conflict.Member}, at {conflict.Held} and {conflict.Claimed}, but there is only one");
    }

    /// <summary>Checks a node after a step.</summary>
    /// <param name="node">The node.</param>
    public void CheckNode(SimNode node)
    {
        ArgumentNullException.ThrowIfNull(node);
        var engine = node.Engine;
        var counters = engine.Counters;
        _ownWord[node.Id] = FactKey.Merge(engine.Self.Key, _ownWord.GetValueOrDefault(node.Id)); // a new process may start below an earlier one
        var gossipMax = Math.Max(settings.GossipQueueMin, 2 * settings.MembersMax);
        Require(counters.GossipQueueLength <= Math.Min(gossipMax, Math.Max(settings.GossipQueueMin, 2 * engine.Members.Count)), node, "the gossip queue exceeded its limit");
        Require(counters.OutboxLength <= 2 * settings.OutboxMax, node, "the outbox exceeded its limit");
        Require(counters.EventsLength <= settings.EventsMax, node, "the event queue exceeded its limit");
        Require(engine.StateBytes <= settings.State.TotalBytesMax, node, "the shared state exceeded its limit");
        Require(engine.Members.Count <= settings.MembersMax, node, "the member table exceeded its limit");
        Require(engine.LocalHealth >= 0 && engine.LocalHealth < settings.LocalHealthMax, node, "local health left its range");

        // The table only changes together with these counters. An occasional full check does not rely on that; it is rare enough to cost no more than the steps themselves.
        var changes = counters.MergesApplied + counters.Reaped + counters.Refutations;
        var history = node.History;
        // In a large world the members join one by one, and the table is checked after some of them.
        var steps = ++history.StepsSinceCheck;
        if ((changes != history.CheckedAt && steps > engine.Members.Count / 16) || steps >= Math.Max(FullCheckEvery, 4 * engine.Members.Count))
        {
            history.CheckedAt = changes;
            history.StepsSinceCheck = 0;
            CheckTable(node);
        }
    }

    private void CheckTable(SimNode node)
    {
        var keys = node.History.Keys;
        foreach (var member in node.Engine.Members)
        {
            var key = member.Key;
            if (keys.TryGetValue(member.Id, out var before) && key < before)
            {
                throw Broken(node, $"the fact about {member.Id} went back from {before} to {key}");
            }

            keys[member.Id] = key;
            if (_ownWord.TryGetValue(member.Id, out var own) && (key.Generation, key.Incarnation).CompareTo((own.Generation, own.Incarnation)) > 0)
            {
                throw Broken(node, $"the fact about {member.Id} is {key}, but its own is only {own}");
            }
        }
    }

    private static void Require(bool holds, SimNode node, string message)
    {
        if (!holds)
        {
            throw Broken(node, message);
        }
    }

    private static InvariantException Broken(SimNode node, string message) => new($"{node.Id}: {message}");
}
