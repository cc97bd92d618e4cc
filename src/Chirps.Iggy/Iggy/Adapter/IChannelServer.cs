using System.ComponentModel;
using Chirps.Iggy.Client;

namespace Chirps.Iggy.Channels;

/// <summary>The server that stores channels.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface IChannelServer
{
    /// <summary>The client of the server; <see langword="null"/> while no server is known.</summary>
    IggyClient? Client { get; }

    /// <summary>The Iggy stream whose topics are the channels.</summary>
    string Stream { get; }

    /// <summary>Returns the number of partitions of a channel. Creates the channel if it does not exist.</summary>
    /// <exception cref="IggyException">No server is available, or it refused the request.</exception>
    ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken = default);

    /// <summary>Clears cached information about a channel that does not exist on the server. It is created when it is next requested.</summary>
    void Forget(string channel);

    /// <summary>Registers the name under which a reader stores its progress. No other reader should use it.</summary>
    /// <returns>Dispose it when the reader stops.</returns>
    IDisposable? Use(string channel, string reader) => null;

    /// <summary>Reports that a partition cannot be read, or can be read again.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="why">The answer of the server; <see langword="null"/> if the partition can be read again.</param>
    void Report(string channel, int partition, string? why)
    {
        // Optional, for implementations that log.
    }
}
