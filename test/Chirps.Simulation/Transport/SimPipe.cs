using Chirps.Engine.Time;

namespace Chirps.Simulation.Transport;

/// <summary>Sends the messages of one side of a connection in order, and retransmits lost ones.</summary>
internal sealed class SimPipe(SimTransport world, int from, int to)
{
    /// <summary>The timeout of a sender that has measured the round trips of a local network.</summary>
    private static readonly TimeSpan _repeatAfter = TimeSpan.FromMilliseconds(20);

    private readonly Queue<Action> _waiting = new();
    private MeshInstant _lastArrival; // later messages must not arrive earlier
    private bool _isWaiting;

    /// <summary>Whether the pipe has stopped sending and retransmitting.</summary>
    public bool IsClosed { get; set; }

    /// <summary>Sends a message that arrives after all messages before it.</summary>
    public void Send(Action arrival)
    {
        _waiting.Enqueue(arrival);
        if (!_isWaiting)
        {
            SendWaiting();
        }
    }

    /// <summary>Sends a message that may be lost, duplicated or reordered.</summary>
    public void SendOnce(Action arrival)
    {
        Span<TimeSpan> delays = stackalloc TimeSpan[2];
        var copies = world.Network.Route(world.Now, from, to, delays);
        for (var copy = 0; copy < copies; copy++)
        {
            world.At(world.Now + delays[copy], arrival);
        }
    }

    private void SendWaiting()
    {
        _isWaiting = false;
        Span<TimeSpan> delays = stackalloc TimeSpan[2];
        while (_waiting.TryPeek(out var next) && !IsClosed)
        {
            if (world.Network.Route(world.Now, from, to, delays) == 0)
            {
                // It was lost. All messages behind it wait too, as on a stream.
                _isWaiting = true;
                world.At(world.Now + _repeatAfter, SendWaiting);
                return;
            }

            _waiting.Dequeue();
            _lastArrival = MeshInstant.Max(_lastArrival, world.Now + delays[0]);
            world.At(_lastArrival, next);
        }
    }
}
