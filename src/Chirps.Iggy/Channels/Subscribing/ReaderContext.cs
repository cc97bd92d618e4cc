using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Subscribing;

/// <summary>The services shared by the partition readers of a node.</summary>
/// <param name="Node">The node that owns the channels and the subscribers.</param>
/// <param name="Link">The connection to the server.</param>
/// <param name="Notifications">Signals that other nodes have stored messages for this one.</param>
/// <param name="Reading">The services of all readers.</param>
/// <param name="Seen">Called with the metadata of each message when it is first read, or with <see langword="null"/> if another program wrote it.</param>
/// <param name="Time">The clock.</param>
/// <param name="Log">The logger.</param>
internal sealed record ReaderContext(INodeContext Node, StoreLink Link, StoreNotifications Notifications, ReadServices Reading, Action<DurableHeader?> Seen, TimeProvider Time, ILogger Log)
{
    private int _hasWarned;

    public required BroadcastStart Broadcasts { get; init; }

    /// <summary>The bytes in the queues of all subscribers.</summary>
    public OpenBytes Memory { get; } = new();

    /// <summary>Logs once that a subscriber never disposes its messages.</summary>
    public void WarnOfMissingDispose(string topic)
    {
        if (Interlocked.Exchange(ref _hasWarned, 1) == 0)
        {
            ChannelReader.LogCareless(Log, topic);
        }
    }
}
