using System.Net;
using System.Net.NetworkInformation;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>Detects that this machine has lost the address that the node announces, and finds the address that replaces it.</summary>
internal sealed partial class AddressWatch : IDisposable
{
    /// <summary>The interval of checks while there is no route to other members: the system reports changes of addresses, not of routes.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(250);

    private readonly Lock _lock = new();
    private readonly IPAddress _configured;
    private readonly IPEndPoint _listening;
    private readonly Func<IEnumerable<IPEndPoint>> _others;
    private readonly Action<IPAddress> _moved;
    private readonly ILogger _logger;
    private readonly GuardedTimer? _timer;
    private IPAddress _present;
    private int _changes; // that the system has reported
    private bool _warned;

    /// <summary>Starts watching, unless the address is loopback or does not belong to this machine.</summary>
    /// <param name="advertised">The address that is announced at first.</param>
    /// <param name="listening">The address to which the socket is bound.</param>
    /// <param name="others">Returns the addresses of other members.</param>
    /// <param name="moved">Receives the new address. Called by one thread at a time.</param>
    /// <param name="logger">Receives changes.</param>
    public AddressWatch(IPAddress advertised, IPEndPoint listening, Func<IEnumerable<IPEndPoint>> others, Action<IPAddress> moved, ILogger logger)
    {
        (_configured, _present) = (advertised, advertised);
        _listening = listening;
        _others = others;
        _moved = moved;
        _logger = logger;
        try
        {
            if (!IPAddress.IsLoopback(advertised) && OfMachine().Contains(advertised))
            {
                _timer = new GuardedTimer(Check, logger);
                NetworkChange.NetworkAddressChanged += Changed;
            }
        }
        catch (NetworkInformationException)
        {
            // A sandbox may hide the addresses. Then the configured one stays.
        }
    }

    public void Dispose()
    {
        if (_timer is not null)
        {
            NetworkChange.NetworkAddressChanged -= Changed;
            _timer.Dispose();
        }
    }

    /// <summary>Returns the local address from which packets to the first reachable one of these endpoints leave.</summary>
    private static IPAddress? SourceFor(IEnumerable<IPEndPoint> others) => others.Select(DefaultRoute.SourceFor).FirstOrDefault(static source => source is not null);

    private static HashSet<IPAddress> OfMachine()
        => [.. NetworkInterface.GetAllNetworkInterfaces().SelectMany(card => card.GetIPProperties().UnicastAddresses).Select(own => own.Address)];

    private void Changed(object? sender, EventArgs arguments)
    {
        Interlocked.Increment(ref _changes);
        _timer!.Change(TimeSpan.Zero, _pause);
    }

    private void Check()
    {
        if (!_lock.TryEnter())
        {
            return;
        }

        try
        {
            var changes = Volatile.Read(ref _changes);
            var machine = OfMachine();
            var next = OwnAddress.Choose(_configured, _present, machine, machine.Contains(_present) ? null : SourceFor(_others().Where(other => other.AddressFamily == _configured.AddressFamily)));
            // The node has a usable address: no more checks until the system reports the next change.
            if (machine.Contains(next))
            {
                _timer!.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                if (Volatile.Read(ref _changes) != changes)
                {
                    // The system has reported one in the meantime, and its check may have been skipped because this one was running.
                    _timer.Change(_pause, _pause);
                }
            }

            if (next.Equals(_present))
            {
                return;
            }

            if (!_listening.Address.Equals(IPAddress.Any) && !_listening.Address.Equals(IPAddress.IPv6Any))
            {
                if (!_warned)
                {
                    LogBound(_listening.ToString());
                }

                _warned = true;
                return;
            }

            LogMoved(_present.ToString(), next.ToString());
            _present = next;
            _moved(next);
        }
        catch (Exception exception) when (exception is NetworkInformationException or ObjectDisposedException)
        {
            // The next check tries again, or the node is stopping.
        }
        finally
        {
            _lock.Exit();
        }
    }

    [LoggerMessage(2032, LogLevel.Warning, "This machine no longer has the address {Old}; the node announces {New} instead")]
    private partial void LogMoved(string old, string @new);

    [LoggerMessage(2033, LogLevel.Error, "This machine no longer has the address on which the node listens, {Listening}: "
        + "it cannot reach other nodes until it is restarted. Set Chirps:Mesh:ListenAddress to 0.0.0.0 or [::] to follow the machine's address")]
    private partial void LogBound(string listening);
}
