using Chirps.Engine.Time;

namespace Chirps.Simulation;

/// <summary>Decides whether each datagram is lost, delayed, duplicated, or cut off by a partition.</summary>
/// <param name="random">The random number generator.</param>
public sealed class SimNetwork(SeededRandom random)
{
    private static readonly TimeSpan _tcpTimeout = TimeSpan.FromMilliseconds(200); // the shortest retransmission timeout of Linux

    private readonly Dictionary<(int From, int To), MeshInstant> _lastOverTcp = [];
    private readonly HashSet<(int From, int To)> _cut = [];
    private readonly HashSet<int> _lossy = [];

    /// <summary>The behavior of links that are not cut.</summary>
    public SimLink Link { get; set; } = SimLink.Healthy;

    /// <summary>The extra loss of datagrams from or to lossy nodes, 0 to 1.</summary>
    public double LossAtLossyNodes { get; set; }

    /// <summary>The number of datagrams delivered.</summary>
    public long Delivered { get; private set; }

    /// <summary>The number of datagrams lost, including those cut off by partitions.</summary>
    public long Lost { get; private set; }

    /// <summary>Cuts one direction between two nodes.</summary>
    /// <param name="from">The sending node.</param>
    /// <param name="to">The receiving node.</param>
    public void Cut(int from, int to) => _cut.Add((from, to));

    /// <summary>Whether one direction between two nodes is cut.</summary>
    /// <param name="from">The sending node.</param>
    /// <param name="to">The receiving node.</param>
    /// <returns>Whether it is cut.</returns>
    public bool IsCut(int from, int to) => _cut.Contains((from, to));

    /// <summary>Makes a node lose more datagrams than the others.</summary>
    /// <param name="node">The node.</param>
    public void MakeLossy(int node) => _lossy.Add(node);

    /// <summary>Ends all faults.</summary>
    public void Heal()
    {
        _cut.Clear();
        _lossy.Clear();
        Link = SimLink.Healthy;
    }

    /// <summary>Routes one datagram.</summary>
    /// <param name="now">When it is sent.</param>
    /// <param name="from">The sending node.</param>
    /// <param name="to">The receiving node.</param>
    /// <param name="delays">Receives the delay of each copy; at most two.</param>
    /// <returns>The number of copies that arrive.</returns>
    public int Route(MeshInstant now, int from, int to, Span<TimeSpan> delays)
    {
        if (Link.IsTcp && !_cut.Contains((from, to)))
        {
            delays[0] = DelayOverTcp(now, (from, to));
            Delivered++;
            return 1;
        }

        var lossy = (_lossy.Contains(from) || _lossy.Contains(to)) && random.NextDouble() < LossAtLossyNodes;
        if (lossy || _cut.Contains((from, to)) || (Link.Loss > 0 && random.NextDouble() < Link.Loss))
        {
            Lost++;
            return 0;
        }

        var copies = Link.Duplication > 0 && random.NextDouble() < Link.Duplication ? 2 : 1;
        for (var copy = 0; copy < copies; copy++)
        {
            delays[copy] = Link.Delay + random.NextDuration(Link.Jitter);
        }

        Delivered += copies;
        return copies;
    }

    /// <summary>Each loss adds a timeout, twice as long as the one before. Datagrams do not overtake each other.</summary>
    private TimeSpan DelayOverTcp(MeshInstant now, (int From, int To) pair)
    {
        var arrival = now + Link.Delay + random.NextDuration(Link.Jitter);
        for (var timeout = _tcpTimeout; random.NextDouble() < Link.Loss; timeout *= 2)
        {
            arrival += timeout;
        }

        arrival = MeshInstant.Max(arrival, _lastOverTcp.GetValueOrDefault(pair));
        _lastOverTcp[pair] = arrival;
        return arrival - now;
    }
}
