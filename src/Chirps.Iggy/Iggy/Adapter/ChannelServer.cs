using System.ComponentModel;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Client;

namespace Chirps.Iggy.Channels;

/// <summary>A fixed server.</summary>
/// <param name="client">The client, which the caller owns.</param>
/// <param name="stream">The Iggy stream whose topics are the channels.</param>
/// <param name="partitions">The number of partitions for new channels.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ChannelServer(IggyClient client, string stream, int partitions = 4) : IChannelServer
{
    /// <inheritdoc/>
    public IggyClient Client { get; } = client;

    /// <inheritdoc/>
    public string Stream { get; } = stream;

    /// <inheritdoc/>
    public ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken = default)
        => new FixedSource(new IggyStore(Client, Stream), partitions).PartitionsAsync(channel, cancellationToken).WithIggyErrors();

    /// <inheritdoc/>
    public void Forget(string channel)
    {
        // Nothing is cached.
    }
}
