namespace Chirps.Quic;

/// <summary>Stores the newest ticket of each node, which one handshake at a time may use. Any thread.</summary>
/// <remarks>A handshake that resumed returns its ticket, so that a connection that ends before the next ticket arrives leaves one for its successor. A handshake
/// that did not resume does not return it: a ticket that fails must not be tried forever. RFC 8446 appendix C.4 recommends using a ticket only once, so that a
/// client cannot be recognized by it; a node shows its name anyway.</remarks>
/// <param name="capacity">Maximum number of nodes; beyond it the oldest ticket is removed.</param>
internal sealed class TicketCache(int capacity)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, LinkedListNode<(string Node, SessionTicket Ticket)>> _byNode = new(StringComparer.Ordinal);
    private readonly LinkedList<(string Node, SessionTicket Ticket)> _order = new();

    /// <summary>The number of stored sessions.</summary>
    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _byNode.Values.Count(entry => entry.Value.Ticket.Session != null);
            }
        }
    }

    /// <summary>Stores a session; the node's address token stays.</summary>
    public void Add(string node, byte[] session, byte[] parameters)
    {
        lock (_lock)
        {
            Put(node, new SessionTicket(session, parameters, Remove(node)?.AddressToken));
        }
    }

    /// <summary>Stores an address token; the node's session stays.</summary>
    public void AddToken(string node, byte[] token)
    {
        lock (_lock)
        {
            var known = Remove(node);
            Put(node, new SessionTicket(known?.Session, known?.Parameters, token));
        }
    }

    /// <summary>Removes and returns the ticket of a node; null when there is none.</summary>
    public SessionTicket? Take(string node)
    {
        lock (_lock)
        {
            return Remove(node);
        }
    }

    /// <summary>Stores a ticket again that has worked, unless a newer one has arrived.</summary>
    public void Return(string node, SessionTicket ticket)
    {
        lock (_lock)
        {
            var known = Remove(node);
            Put(node, known?.Session == null ? ticket with { AddressToken = known?.AddressToken ?? ticket.AddressToken } : known);
        }
    }

    /// <summary>Removes all tickets.</summary>
    public void Clear()
    {
        lock (_lock)
        {
            _byNode.Clear();
            _order.Clear();
        }
    }

    private SessionTicket? Remove(string node)
    {
        if (!_byNode.Remove(node, out var entry))
        {
            return null;
        }

        _order.Remove(entry);
        return entry.Value.Ticket;
    }

    private void Put(string node, SessionTicket ticket)
    {
        _byNode[node] = _order.AddLast((node, ticket));
        if (_byNode.Count > capacity)
        {
            Remove(_order.First!.Value.Node);
        }
    }
}
