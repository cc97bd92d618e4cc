using Chirps.Channels.Backend;
using Chirps.Channels.Stores;
using Chirps.Iggy.Durable;

namespace Chirps.Hosting;

/// <content>What a test needs to find the messages that are not handled yet.</content>
internal sealed partial class Mesh
{
    internal IDurableChannels Channels => _durable.Channels;

    /// <summary>The groups of the application's consumers, without those of stream providers.</summary>
    internal IEnumerable<(string Channel, string Group)> Groups => _consumers.Keys
        .Where(static consumer => !consumer.IsLeaving && consumer.Settings.OpenPartition is null)
        .Select(static consumer => (consumer.Settings.Channel, consumer.Settings.Group));

    /// <summary>Returns whether a message of a committed transaction still waits for its channel.</summary>
    /// <exception cref="ChannelException">The store has failed.</exception>
    internal async Task<bool> HasPendingAsync(CancellationToken cancellationToken)
    {
        try
        {
            return StoreLink is { } link && await link.HasPendingAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (StoreException failure)
        {
            throw MeshChannels.Explain(failure);
        }
    }
}
