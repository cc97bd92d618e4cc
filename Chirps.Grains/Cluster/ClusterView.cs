using Chirps.Engine.Membership;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains.Cluster;

/// <summary>
/// The silos of this Orleans cluster with their mesh nodes, and which of them is the observer: the one that publishes to the cluster what all nodes see. Any thread.
/// </summary>
/// <remarks>The mesh decides which silos are alive: it detects a dead one within two seconds, while Orleans takes up to a minute.</remarks>
internal sealed partial class ClusterView(ILocalSiloDetails silo, IClusterMembershipService silos, IMeshNode node, ILogger<ClusterView> log)
{
    /// <summary>The limit of <see cref="FormerNodes"/>, beyond the live ones. The progress of durable streams is stored once for each.</summary>
    private const int FormerMax = 256;

    private readonly Lock _gate = new();
    private readonly Dictionary<SiloAddress, SiloInfo> _others = [];
    private readonly HashSet<SiloAddress> _unresponsive = []; // did not answer the handshake
    private readonly HashSet<SiloAddress> _withoutNode = []; // found to have no mesh node
    private readonly List<NodeId> _former = []; // oldest first
    private SiloInfo? _observer;
    private volatile uint _term;
    private volatile SiloInfo[] _order = []; // replaced, never changed, because every broadcast reads it without the lock
    private volatile bool _hasUnresponsive;

    /// <summary>Raised when another silo becomes the observer, or when its possible successors change.</summary>
    public event Action? OrderChanged;

    /// <summary>This silo.</summary>
    public SiloInfo Self { get; } = new(silo.SiloAddress, node.Membership.Self.Id.ToNodeId());

    /// <summary>The other silos that have reported their node.</summary>
    public SiloInfo[] Others
    {
        get
        {
            lock (_gate)
            {
                return [.. _others.Values];
            }
        }
    }

    /// <summary>The latest nodes of other silos that have been in this Orleans cluster since this silo started.</summary>
    public NodeId[] FormerNodes
    {
        get
        {
            lock (_gate)
            {
                return [.. _former];
            }
        }
    }

    /// <summary>Silos that Orleans considers active and that have not reported their node.</summary>
    public SiloAddress[] Unknown
    {
        get
        {
            lock (_gate)
            {
                return [.. silos.CurrentSnapshot.Members
                    .Where(member => member.Value.Status == SiloStatus.Active && !member.Key.Equals(silo.SiloAddress) && !_others.ContainsKey(member.Key) && !_withoutNode.Contains(member.Key))
                    .Select(static member => member.Key)];
            }
        }
    }

    /// <summary>Whether there are silos of an older version, which do not report their subscriptions. Then any topic may have subscribers.</summary>
    public bool HasUnresponsive => _hasUnresponsive;

    /// <summary>Whether a silo has reported its node.</summary>
    public bool HasNode(SiloAddress address)
    {
        lock (_gate)
        {
            return address.Equals(silo.SiloAddress) || _others.ContainsKey(address);
        }
    }

    /// <summary>Whether Orleans considers a silo active that the mesh does not see alive.</summary>
    public bool IsUnsettled => Array.Exists(Others, card => silos.CurrentSnapshot.GetSiloStatus(card.Silo) == SiloStatus.Active
        && !(node.Membership.TryGet(card.Node.ToMemberId(), out var member) && member.Status == MemberStatus.Alive));

    /// <summary>The number of changes of the observer.</summary>
    public uint Term => _term;

    /// <summary>The live silos: the observer first, then the others by age.</summary>
    public IReadOnlyList<SiloInfo> Order => _order;

    public bool IsObserver => _order is [var first, ..] && first == Self;

    /// <summary>Whether this silo publishes a message to all nodes to the cluster. The observer does, except for messages that its node has sent, which that node does not receive.</summary>
    public bool ShouldPassOn(NodeId from) => Array.Find(_order, card => card.Node != from) == Self;

    /// <summary>Whether a silo's node is alive. If the mesh does not know the node yet, Orleans' view of the silo counts.</summary>
    public bool IsAlive(SiloInfo card) => card == Self
        || (node.Membership.TryGet(card.Node.ToMemberId(), out var member)
            ? member.IsPresent
            : silos.CurrentSnapshot.GetSiloStatus(card.Silo) == SiloStatus.Active);

    /// <summary>Returns the live silos like <see cref="Order"/>, including those that have reported their node since the last <see cref="Refresh"/>.</summary>
    public SiloInfo[] LiveSilos()
    {
        lock (_gate)
        {
            return [.. _others.Values.Where(IsAlive).Append(Self).OrderBy(card => card != _observer).ThenBy(Rank)];
        }
    }

    /// <summary>Adds a silo that has reported its node.</summary>
    public void Add(SiloInfo card)
    {
        // SiloAddress has no operator ==.
        if (card.Node == default || card.Silo.Equals(silo.SiloAddress))
        {
            return;
        }

        lock (_gate)
        {
            // A silo that restarted has another address.
            foreach (var former in _others.Values.Where(other => other.Node == card.Node && !other.Silo.Equals(card.Silo)).ToArray())
            {
                _ = _others.Remove(former.Silo);
            }

            _others[card.Silo] = card;
            Remember(card.Node);
            _ = _unresponsive.Remove(card.Silo);
            _hasUnresponsive = _unresponsive.Count > 0;
        }
    }

    private void Remember(NodeId name)
    {
        _ = _former.Remove(name);
        _former.Add(name);
        var gone = _former.Except(_others.Values.Select(static other => other.Node)).ToArray();
        if (gone.Length > FormerMax)
        {
            _ = _former.Remove(gone[0]);
        }
    }

    /// <summary>Records that a silo did not answer, unless it has reported its node in another call.</summary>
    /// <returns>Whether its node is unknown.</returns>
    public bool AddUnresponsive(SiloAddress address)
    {
        lock (_gate)
        {
            if (_others.ContainsKey(address))
            {
                return false;
            }

            _ = _unresponsive.Add(address);
            _hasUnresponsive = true;
            return true;
        }
    }

    /// <summary>Accepts a silo's announcement that it is the observer. The higher term wins; with equal terms, the older silo.</summary>
    public void Accept(SiloInfo observer, uint term)
    {
        // The announcement may arrive before the answer to the handshake. An unknown observer would count as gone.
        Add(observer);
        lock (_gate)
        {
            if (_observer is null || term > _term || (term == _term && Rank(observer).CompareTo(Rank(_observer)) < 0))
            {
                SetObserver(observer, term);
            }
        }

        Refresh();
    }

    /// <summary>Records that a silo has no node, so that the handshake is not repeated.</summary>
    public void AddWithoutNode(SiloAddress address)
    {
        lock (_gate)
        {
            _ = _unresponsive.Remove(address);
            _hasUnresponsive = _unresponsive.Count > 0;
            if (!_withoutNode.Add(address))
            {
                return;
            }
        }

        LogBare(log, address);
    }

    /// <summary>Removes the silos that have left Orleans' membership, and checks whether the observer is alive. If not, the oldest silo replaces it.</summary>
    public void Refresh()
    {
        lock (_gate)
        {
            foreach (var address in _others.Keys.Where(IsGone).ToArray())
            {
                _ = _others.Remove(address);
            }

            _ = _unresponsive.RemoveWhere(IsGone);
            _ = _withoutNode.RemoveWhere(IsGone);
            _hasUnresponsive = _unresponsive.Count > 0;
            // Every silo decides alone, and usually from the same list, so only one takes over. If they see
            // the mesh differently, two may do so until they learn of each other, see Accept.
            SiloInfo[] alive = [.. _others.Values.Where(IsAlive).Append(Self).OrderBy(Rank)];
            if ((_observer is null || !alive.Contains(_observer)) && alive[0] == Self)
            {
                SetObserver(Self, _observer is null ? 0 : _term + 1);
            }

            SiloInfo[] order = [.. alive.OrderBy(one => one == _observer ? 0 : 1)];
            if (order.SequenceEqual(_order))
            {
                return;
            }

            _order = order;
        }

        OrderChanged?.Invoke();
    }

    /// <summary>The observer as this silo knows it, alive or not.</summary>
    public SiloInfo? Observer
    {
        get
        {
            lock (_gate)
            {
                return _observer;
            }
        }
    }

    private void SetObserver(SiloInfo observer, uint term)
    {
        (_observer, _term) = (observer, term);
        LogObserver(log, observer.Node, term);
    }

    private bool IsGone(SiloAddress address) => silos.CurrentSnapshot.GetSiloStatus(address) is SiloStatus.Dead or SiloStatus.None;

    private static (int, string) Rank(SiloInfo card) => (card.Silo.Generation, card.Silo.Endpoint.ToString());

    [LoggerMessage(4127, LogLevel.Warning, "Silo {Silo} of this Orleans cluster has no mesh node, because its program does not call AddChirps")]
    private static partial void LogBare(ILogger logger, SiloAddress silo);

    [LoggerMessage(4120, LogLevel.Information, "Node {Node} publishes mesh events to this Orleans cluster, term {Term}")]
    private static partial void LogObserver(ILogger logger, NodeId node, uint term);
}
