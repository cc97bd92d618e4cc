using System.Net;
using Chirps.Engine.Time;
using Chirps.Quic;

namespace Chirps.Simulation.Transport;

/// <summary>The transport over a simulated network: one order of events, virtual time, and random numbers from a seed.</summary>
/// <remarks>Everything, including callbacks, runs on the thread that calls <see cref="Step"/>; all calls of the endpoints must be made on it too.
/// Identities are verified by the rules of the real providers; nothing is encrypted. During a partition, stream data is retransmitted until
/// the partition ends or the connection fails; datagrams are lost.</remarks>
/// <param name="random">The random number generator.</param>
/// <param name="epoch">The wall-clock time at the start of the virtual time, for the validity of certificates.</param>
public sealed class SimTransport(SeededRandom random, DateTimeOffset epoch)
{
    private const int FirstFreePort = 49152;

    private readonly PriorityQueue<Action, (MeshInstant At, long Order)> _events = new();
    private readonly Dictionary<IPEndPoint, SimEndpoint> _endpoints = [];
    private long _order;
    private int _nextPort = FirstFreePort;
    private int _nextNode;

    /// <summary>The network between the endpoints, which are its nodes, numbered from 0 in the order they were opened.</summary>
    public SimNetwork Network { get; } = new(random.Split("network"));

    /// <summary>The virtual time.</summary>
    public MeshInstant Now { get; private set; }

    internal DateTimeOffset WallClock => epoch + (Now - MeshInstant.Zero);

    /// <summary>Opens an endpoint at the address in the options. Port 0 selects a free one.</summary>
    /// <exception cref="ArgumentException">An option is outside its range.</exception>
    /// <exception cref="InvalidOperationException">The address is in use.</exception>
    /// <exception cref="TlsMaterialException">The certificate cannot be used.</exception>
    public ITransportEndpoint Open(QuicEndpointOptions options, ITransportHandler handler)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(handler);
        options.Validate();
        var address = options.Bind.Port == 0 ? new IPEndPoint(options.Bind.Address, _nextPort++) : options.Bind;
        if (_endpoints.ContainsKey(address))
        {
            throw new InvalidOperationException($"{address} is in use.");
        }

        var endpoint = new SimEndpoint(this, _nextNode++, address, options, handler);
        _endpoints.Add(address, endpoint);
        return endpoint;
    }

    /// <summary>Runs the next event and advances the time to it.</summary>
    /// <returns><see langword="false"/> when there is none.</returns>
    public bool Step()
    {
        if (!_events.TryDequeue(out var work, out var due))
        {
            return false;
        }

        Now = MeshInstant.Max(Now, due.At);
        work();
        return true;
    }

    /// <summary>Runs all events that are due within a time.</summary>
    public void RunFor(TimeSpan duration)
    {
        var end = Now + duration;
        while (_events.TryPeek(out _, out var due) && due.At <= end)
        {
            Step();
        }

        Now = end;
    }

    internal void At(MeshInstant when, Action work) => _events.Enqueue(work, (when, _order++));

    internal SimEndpoint? Find(IPEndPoint address) => _endpoints.GetValueOrDefault(address);

    internal void Forget(IPEndPoint address) => _endpoints.Remove(address);
}
