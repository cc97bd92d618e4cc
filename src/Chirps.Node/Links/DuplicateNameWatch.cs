using System.Net;
using Chirps.Quic;

namespace Chirps.Node.Links;

/// <summary>Ends connections whose peer has this node's name, and reports the peer if it is another process, which could never join. Any thread.</summary>
/// <remarks>
/// A node also meets its own name when a seed leads back to it, through a proxy, a port mapping or a load balancer. Addresses cannot tell the two cases apart.
/// So the dialed side closes the connection with a reason that only this process knows, and the dialing side recognizes it.
/// </remarks>
/// <param name="time">Delays and limits the reports.</param>
/// <param name="report">Called with the address of another process.</param>
internal sealed class DuplicateNameWatch(TimeProvider time, Action<IPEndPoint> report)
{
    /// <summary>Close code of a connection between two nodes of one name.</summary>
    public const ulong CloseCode = 3;

    private const string ReasonPrefix = "this is the node itself, process ";

    /// <summary>How long a contact shows that the other process runs. A node repeats its attempt to join sooner.</summary>
    private static readonly TimeSpan _contactAge = TimeSpan.FromMinutes(1);

    /// <summary>How long the dialed side waits for the dialing side to turn out to be this process.</summary>
    private static readonly TimeSpan _recognitionTime = TimeSpan.FromSeconds(3);

    private static readonly TimeSpan _reportPeriod = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly string _closeReason = $"{ReasonPrefix}{Guid.CreateVersion7(time.GetUtcNow()):N}"; // sorts by the time of the start
    private volatile bool _reachesItself;
    private long? _reportedAt;
    private long? _acceptedAt;
    private (long At, bool IsOlder)? _dialed;

    /// <summary>Whether this process leaves the duties of the name to the other one. The side that dials does, because only it is certain; if both dial, the newer one.</summary>
    public bool Yields
    {
        get
        {
            lock (_gate)
            {
                return _dialed is { } other && IsRecent(other.At) && (other.IsOlder || _reachesItself || !IsRecent(_acceptedAt));
            }
        }
    }

    /// <summary>Handles a new connection whose peer has this node's name.</summary>
    public async Task ConnectedAsync(ITransportConnection connection)
    {
        if (connection.IsOutgoing)
        {
            return;
        }

        lock (_gate)
        {
            _acceptedAt = time.GetTimestamp();
        }

        var remote = connection.RemoteEndPoint;
        connection.Close(CloseCode, _closeReason);
        await Task.Delay(_recognitionTime, time).ConfigureAwait(false);

        // A node that has ever reached itself leaves the report to the dialing side.
        if (!_reachesItself)
        {
            Report(remote);
        }
    }

    /// <summary>Handles the end of a connection that was never used.</summary>
    public void Closed(ITransportConnection connection, in CloseInfo info)
    {
        if (connection.IsOutgoing && info.Reason.Contains(_closeReason, StringComparison.Ordinal))
        {
            _reachesItself = true;
        }
        else if (info is { Kind: CloseKind.Peer, Code: CloseCode })
        {
            RecordDialed(info.Reason);
            Report(connection.RemoteEndPoint);
        }
    }

    private bool IsRecent(long? contact) => contact is { } at && time.GetElapsedTime(at) < _contactAge;

    private void RecordDialed(string reason)
    {
        // Without a reason, as from System.Net.Quic, the peer may be this process.
        var start = reason.IndexOf(ReasonPrefix, StringComparison.Ordinal);
        if (start < 0)
        {
            return;
        }

        lock (_gate)
        {
            _dialed = (time.GetTimestamp(), string.CompareOrdinal(reason[start..], _closeReason) < 0);
        }
    }

    private void Report(IPEndPoint remote)
    {
        lock (_gate)
        {
            if (_reportedAt is { } last && time.GetElapsedTime(last) < _reportPeriod)
            {
                return;
            }

            _reportedAt = time.GetTimestamp();
        }

        report(remote);
    }
}
