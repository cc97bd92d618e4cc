using System.Collections.Concurrent;
using System.ComponentModel;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;

namespace Chirps.Iggy.Channels;

/// <summary>The server that a node's backend uses. Looked up for each call, because the host may not be known yet, and can change.</summary>
/// <param name="backends">The factory that creates the node's backend.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LinkedChannelServer(IggyBackendFactory backends) : IChannelServer
{
    /// <summary>The problems that programs have reported. The readers of Chirps report theirs directly.</summary>
    private readonly ConcurrentDictionary<(string Channel, int Partition), DurableProblem> _reported = new();

    internal ReadServices Reading => backends.Reading;

    internal ReaderNames Names => backends.ReaderNames;

    /// <inheritdoc/>
    public IggyClient? Client => backends.Link?.Client;

    /// <inheritdoc/>
    public string Stream => backends.Link?.Stream ?? "";

    /// <inheritdoc/>
    public ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken = default) => Reading.Source.PartitionsAsync(channel, cancellationToken).WithIggyErrors();

    /// <inheritdoc/>
    public void Forget(string channel) => Reading.Source.Forget(channel);

    /// <inheritdoc/>
    public IDisposable? Use(string channel, string reader) => Names.Use(channel, reader);

    /// <inheritdoc/>
    public void Report(string channel, int partition, string? why)
    {
        if (why is not null)
        {
            _reported.GetOrAdd((channel, partition), _ => Reading.Health.Track(ProblemKind.Read, channel, partition)).Report(why);
        }
        else if (_reported.TryRemove((channel, partition), out var problem))
        {
            problem.Clear();
        }
    }
}
