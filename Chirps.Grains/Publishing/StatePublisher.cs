using Chirps.Grains.Cluster;
using Chirps.Grains.MeshStream;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Grains;

/// <summary>Publishes changes of key-values to the streams <see cref="ChirpsStreams.State"/> of all prefixes of their keys, in order.</summary>
internal sealed partial class StatePublisher(IMeshNode node, ClusterView view, ClusterLink link, MeshStreams streams, Losses losses, ILogger<StatePublisher> logger) : IPublisher
{
    /// <summary>Parts of a key that have a separate stream; deeper ones are on the streams above.</summary>
    private const int PartsMax = 8;

    /// <summary>The published keys of each owner: a reset of the owner concerns the streams of them all.</summary>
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
        var slash = key.IndexOf('/', StringComparison.Ordinal);
        for (var part = 0; part < PartsMax && slash >= 0 && slash < key.Length - 1; part++)
        {
            yield return key[..(slash + 1)];
            slash = key.IndexOf('/', slash + 1);
        }

        yield return key;
    }

    private async Task PublishAsync(StateEvent change)
    {
        var targets = Track(change);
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
        catch (Exception exception) when (!SiloShutdown.Explains(exception))
        {
            losses.Count(LossCause.StreamFailed, 1);
            LogLost(logger, change.Owner, change.Key, exception);
        }
    }

    /// <summary>Records a change in <see cref="_published"/>.</summary>
    /// <returns>The prefixes of the streams that it concerns.</returns>
    private string[] Track(StateEvent change)
    {
        if (!_published.TryGetValue(change.Owner, out var keys))
        {
            RemoveForgottenOwners();
            _published[change.Owner] = keys = [];
        }

        if (change.Kind == StateEventKind.Reset)
        {
            _ = _published.Remove(change.Owner);
            return [.. keys.SelectMany(Prefixes).Append(ChirpsStreams.AllKeys).Distinct()];
        }

        _ = change.Kind == StateEventKind.Deleted ? keys.Remove(change.Key) : keys.Add(change.Key);
        return [.. Prefixes(change.Key)];
    }

    private void RemoveForgottenOwners()
    {
        var known = node.ClusterState.Select(static state => state.Owner).Concat(node.Membership.Members.Select(static member => member.Id));
        foreach (var owner in _published.Keys.Except(known.Select(static member => member.ToNodeId())).ToArray())
        {
            _ = _published.Remove(owner);
        }
    }

    [LoggerMessage(4003, LogLevel.Error, "Lost a change of key {Key} of {Owner}: the stream did not accept it. Subscribers must read again")]
    private static partial void LogLost(ILogger logger, NodeId owner, string key, Exception exception);
}
