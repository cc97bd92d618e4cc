using Chirps.Grains.Cluster;
using Chirps.Grains.MeshStream;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains;

/// <summary>Publishes changes of key-values to the streams <see cref="ChirpsStreams.State"/> of all prefixes of their keys, in order.</summary>
internal sealed partial class StatePublisher(IMeshNode node, ClusterView view, ClusterLink link, MeshStreams streams, ILogger<StatePublisher> logger) : IPublisher
{
    /// <summary>Parts of a key that have a separate stream; deeper ones are on the streams above.</summary>
    private const int PartsMax = 8;

    /// <summary>The prefixes under which the keys of each owner were published: a reset of the owner concerns them all.</summary>
    private readonly Dictionary<NodeId, HashSet<string>> _published = [];

    public async Task RunAsync(CancellationToken stopping)
    {
        using var feed = node.WatchState(prefix: "");
        await link.Synced;
        await SharedFeed.RunAsync(view, feed.Changes, static record => record.ToEvent(), async events =>
        {
            foreach (var one in events)
            {
                await PublishAsync(one with { Number = SharedFeed.Number(view.Term, one.Number), Observer = view.Self.Node });
            }
        }, stopping);
    }

    /// <summary>Returns the streams of a key: all keys, each part that ends with a slash, the key itself.</summary>
    internal static IEnumerable<string> Prefixes(string key)
    {
        yield return ChirpsStreams.AllKeys;
        var slash = -1;
        for (var part = 0; part < PartsMax && (slash = key.IndexOf('/', slash + 1)) >= 0 && slash < key.Length - 1; part++)
        {
            yield return key[..(slash + 1)];
        }

        yield return key;
    }

    private async Task PublishAsync(StateEvent change)
    {
        if (!_published.TryGetValue(change.Owner, out var known))
        {
            known = [ChirpsStreams.AllKeys];
            _published.Add(change.Owner, known);
        }

        if (change.Kind != StateEventKind.Reset)
        {
            known.UnionWith(Prefixes(change.Key));
        }

        var targets = change.Kind == StateEventKind.Reset ? [.. known] : Prefixes(change.Key).ToArray();
        try
        {
            foreach (var stream in targets.Select(ChirpsStreams.State))
            {
                if (await streams.IsWantedAsync(stream))
                {
                    await streams.AddLatestAsync(stream, [change]);
                }
            }
        }
        catch (Exception exception) when (!SiloEnd.Explains(exception))
        {
            LogLost(logger, change.Owner, change.Key, exception);
        }
    }

    [LoggerMessage(4003, LogLevel.Error, "Lost a change of key {Key} of {Owner}: the stream did not accept it. Subscribers must read again")]
    private static partial void LogLost(ILogger logger, NodeId owner, string key, Exception exception);
}
