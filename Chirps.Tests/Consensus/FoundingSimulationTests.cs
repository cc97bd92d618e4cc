using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Voting;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Tests.Simulation;

namespace Chirps.Tests.Consensus;

/// <summary>Five empty nodes with three seeds found a group while each sees another part of the mesh, with outdated views and lost requests and answers.</summary>
public sealed class FoundingSimulationTests
{
    [Fact]
    public void Exactly_one_group_is_founded_whatever_the_nodes_see() => Simulate.EachSeed(Simulate.Times(300), static seed =>
    {
        var world = new World(new SeededRandom(seed));

        world.Run(steps: 200, isFaulty: true);
        world.Run(steps: 200, isFaulty: false);

        Assert.Equal(1, world.Groups);
    });

    private sealed class World(SeededRandom random)
    {
        private readonly Node[] _nodes = [.. Enumerable.Range(0, 5).Select(static number => new Node(new VoterId(MemberId.Parse($"n{number}"), 1)))];
        private readonly Electorate _seeds = Electorate.OfNamed(Enumerable.Range(0, 3).Select(static number => MemberId.Parse($"n{number}"))) with { IsNamed = false };

        public int Groups => _nodes.Count(static node => !node.Stored.IsNone);

        public void Run(int steps, bool isFaulty)
        {
            for (var step = 0; step < steps; step++)
            {
                var node = random.Pick(_nodes);
                Gossip(node, isFaulty);
                Step(node, isFaulty);
            }
        }

        /// <summary>With faults, a member is seen as dead, keeps its outdated view, or is seen as it is.</summary>
        private void Gossip(Node node, bool isFaulty)
        {
            foreach (var other in _nodes.Where(other => other != node))
            {
                var known = node.Seen.GetValueOrDefault(other) ?? new Participant(other.Id.Node, MemberStatus.Dead, TimeSpan.FromHours(1), new VoterView(other.Id));
                node.Seen[other] = (isFaulty ? random.Next(8) : 0) switch
                {
                    0 => known with { Status = MemberStatus.Alive, View = other.View },
                    < 4 => known with { Status = MemberStatus.Alive },
                    _ => known with { Status = MemberStatus.Dead },
                };
            }
        }

        /// <summary>The steps of a real node. Other nodes act between its claim and its start.</summary>
        private void Step(Node node, bool isFaulty)
        {
            var mesh = node.Refresh();
            var confirmed = node.Confirmed;
            node.Confirmed = null;
            if (!FoundingPlan.HasNoGroup(mesh))
            {
                return;
            }

            if (confirmed is not null && mesh.Group == confirmed)
            {
                node.Stored = confirmed.Origin;
            }
            else if (FoundingPlan.WaitBeforeClaim(mesh, _seeds) is null)
            {
                var claim = node.Remembered = GroupRecord.Claim(FoundingPlan.NewOrigin(mesh, DateTimeOffset.UnixEpoch, (ulong)random.Next(int.MaxValue)), node.Id);
                var reached = _nodes.Where(other => other != node && node.Seen[other].IsAlive && (!isFaulty || random.Next(3) > 0));
                var answers = reached.Select(other => KeyValuePair.Create(other.Id.Node, other.Accept(claim))).Where(_ => !isFaulty || random.Next(3) > 0).ToDictionary();
                node.Confirmed = FoundingPlan.WaitAfterClaim(mesh, _seeds, answers) is null ? claim : null;
            }
        }
    }

    private sealed class Node(VoterId id)
    {
        public VoterId Id => id;

        public Origin Stored { get; set; }

        public GroupRecord? Remembered { get; set; }

        public GroupRecord? Confirmed { get; set; }

        public Dictionary<Node, Participant> Seen { get; } = [];

        public VoterView View => VoterView.Of(id, Stored, Remembered);

        public MeshSnapshot Refresh()
        {
            var mesh = new MeshSnapshot(id.Node, [new Participant(id.Node, MemberStatus.Alive, TimeSpan.FromHours(1), View), .. Seen.Values]);
            Remembered = mesh.ToRemember(Remembered);
            return mesh;
        }

        public bool Accept(GroupRecord claim)
        {
            var accepts = FoundingPlan.Accepts(claim, Refresh());
            if (accepts)
            {
                Remembered = claim;
            }

            return accepts;
        }
    }
}
