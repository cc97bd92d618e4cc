using Chirps.Engine.Membership;

namespace Chirps.Simulation;

/// <content>Nodes that share the processors of one machine: received datagrams and deadlines wait until a processor is free.</content>
public sealed partial class SimWorld
{
    /// <summary>The number of inputs that a node processes before it sends its outputs, as in production.</summary>
    private const int InputsPerTurn = 64;

    // The pairs of nodes with a connection (null), or with a handshake and the datagrams that wait for it.
    private readonly Dictionary<(int Low, int High), List<Action>?> _connections = [];
    private SimProcessors? _processors;
    private SimMachine _machine = new();

    /// <summary>The number of handshakes started between nodes that share a machine.</summary>
    public int Handshakes { get; private set; }

    /// <summary>The number of work items that wait for a processor.</summary>
    public int WaitingForProcessor => _processors?.Waiting ?? 0;

    /// <summary>Puts all nodes on one machine. Must be called before the first one starts.</summary>
    /// <param name="machine">The machine.</param>
    /// <returns>This world.</returns>
    public SimWorld ShareMachine(SimMachine machine)
    {
        ArgumentNullException.ThrowIfNull(machine);
        _machine = machine;
        _processors = new SimProcessors(this, machine);
        return this;
    }

    private void BeginProcess(SimNode node)
    {
        foreach (var pair in _connections.Keys.Where(pair => pair.Low == node.Index || pair.High == node.Index).ToList())
        {
            _connections.Remove(pair);
        }

        node.IsQueued = false;
        _processors!.Run(_machine.Start, static () => { });
    }

    /// <summary>Queues a node for a processor, unless it is queued already.</summary>
    private void QueueTurn(SimNode node)
    {
        if (node.IsQueued)
        {
            return;
        }

        node.IsQueued = true;
        var process = node.Process;
        _processors!.Run(() => node.Process == process ? TakeTurn(node) : TimeSpan.Zero);
    }

    private TimeSpan TakeTurn(SimNode node)
    {
        node.IsQueued = false;
        if (node is not { IsRunning: true, IsPaused: false })
        {
            return TimeSpan.Zero;
        }

        var due = node.WakeAt;
        var cost = TimeSpan.FromMicroseconds(50);
        for (var taken = 0; taken < InputsPerTurn && node.Inbox.TryDequeue(out var waiting); taken++)
        {
            Receive(node, waiting.From, waiting.Bytes, waiting.Length);
            cost += _machine.Receiving;
        }

        if (due < Now)
        {
            node.Engine.Observe(Now, new RuntimePressure(Now - due.Value, default, default));
        }

        node.Engine.Advance(Now);
        node.WakeAt = null;
        var sent = node.Engine.Counters.DatagramsSent;
        cost += _machine.Sending * (sent - node.SentBefore);
        node.SentBefore = sent;
        Settle(node);
        if (node.Inbox.Count > 0)
        {
            QueueTurn(node);
        }

        return cost;
    }

    /// <summary>Sends over the connection of two nodes, and sets it up first if needed, which costs processor time at both ends.</summary>
    private void SendConnected(SimNode from, SimNode to, Action send)
    {
        var pair = (Math.Min(from.Index, to.Index), Math.Max(from.Index, to.Index));
        if (_connections.TryGetValue(pair, out var waiting))
        {
            (waiting is null ? send : () => waiting.Add(send))();
            return;
        }

        List<Action> queue = [send];
        _connections.Add(pair, queue);
        Handshakes++;
        var begun = Now;
        _processors!.Run(_machine.Handshake / 2, () => _processors.Run(_machine.Handshake, () => _processors.Run(_machine.Handshake / 2, () =>
        {
            if (_connections.GetValueOrDefault(pair) != queue)
            {
                return; // one of the processes has ended
            }

            if (Now - begun > _machine.HandshakeTimeout)
            {
                _connections.Remove(pair);
                return;
            }

            _connections[pair] = null;
            queue.ForEach(static waiting => waiting());
        })));
    }

    /// <summary>Closes the connection of a node to a member that it considers dead.</summary>
    private void CloseConnection(SimNode node, MemberId member)
    {
        if (_byId.TryGetValue(member, out var other))
        {
            _connections.Remove((Math.Min(node.Index, other.Index), Math.Max(node.Index, other.Index)));
        }
    }
}
