using System.Collections.Concurrent;
using Chirps.Node;

namespace Chirps.Grains.Cluster;

/// <summary>Copies the <see cref="SubscriptionTable"/> between this silo and those that it meets, and knows when its own is complete. Any thread.</summary>
internal sealed class TableCopy(SubscriptionTable table, ClusterView view, ClusterServiceClient client, IClusterMembershipService silos, INodeContext node) : IDisposable
{
    /// <summary>The version of this entry is the negated start of a silo, so that of the first one wins. Older silos pass it on like any other.</summary>
    private const string RunKey = "chirps.run";

    /// <summary>An older silo does not wait for further pages, so its first one is as large as fits into its two seconds.</summary>
    private const int OlderPageBytes = 32 * TableBacklog.PageBytes;

    private readonly ConcurrentDictionary<SiloAddress, Peer> _peers = new();
    private readonly TaskCompletionSource _loaded = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly long _startedAt = TimeProvider.System.GetUtcNow().UtcTicks;
    private volatile bool _isDisposed;

    /// <summary>Completes when this silo has the entries of the others. Before that, a missing entry means nothing.</summary>
    public Task Loaded => _loaded.Task;

    /// <summary>When the silos of this cluster last started from none, in ticks. It can only fall while any of them runs.</summary>
    public long Run => Math.Min(_startedAt, -table.Find(RunKey)?.Version ?? long.MaxValue);

    /// <summary>The work that adds the entries which only older silos need.</summary>
    public ConcurrentQueue<Func<Task>> Feeds { get; } = new();

    /// <summary>Whether the cluster has a silo of 0.5.0 or older.</summary>
    public bool HasOlder => _peers.Any(static peer => peer.Value.IsOlder);

    /// <summary>Whether this silo has met a silo of a later version.</summary>
    public bool HasMetNewer { get; private set; }

    /// <summary>Whether the other silos have all that was sent to them.</summary>
    public bool IsIdle => _peers.All(static peer => peer.Value.Backlog.IsEmpty);

    /// <summary>The active silos whose handshake is needed. Some have reported their node in another call.</summary>
    public IEnumerable<SiloAddress> Unmet => view.Unknown.Union(Active().Where(silo => _peers.GetValueOrDefault(silo) is not { HasGreeted: true }));

    /// <summary>Returns a handshake with the first page for a silo. The rest follows when it has reported its node.</summary>
    public async Task<SiloHandshake> OfferAsync(SiloAddress silo, SiloHandshake handshake)
    {
        var peer = PeerOf(silo);
        var mayBeOlder = peer.HasGreeted ? peer.IsOlder : node.Membership.Members.Any(member => member.IsPresent && MemberVersion.Of(node.ClusterState.Of(member.Id)) is ['0', '.', '5', '.', ..]);
        if (mayBeOlder)
        {
            await Task.WhenAll(Feeds.Select(static feed => Task.Run(feed))).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        table.Put(new SubscriptionEntry(RunKey, -_startedAt, 0, []));
        var (isLoaded, all, room) = (Loaded.IsCompleted, table.All, mayBeOlder ? OlderPageBytes : TableBacklog.PageBytes);
        SubscriptionEntry[] first = [.. all.TakeWhile(entry => (room -= entry.Bytes) >= 0)];

        // An older silo does not ask again if the answer comes too late.
        if ((first.Length < all.Length || peer.IsOlder) && !Interlocked.Exchange(ref peer.GetsPages, true))
        {
            peer.Backlog.Add(all.Select(static entry => entry.Key), atEnd: service => peer.IsOlder ? Task.CompletedTask : service.Copied(view.Self.Silo, isLoaded));
        }

        return handshake with { Entries = first, HasMore = first.Length < all.Length, IsLoading = !isLoaded };
    }

    public void Apply(SiloHandshake handshake)
    {
        var peer = PeerOf(handshake.Sender.Silo);
        peer.IsOlder = handshake.HasMore is null;
        HasMetNewer |= !peer.IsOlder;
        Array.ForEach(handshake.Entries, table.Put);
        peer.HasGreeted = true;
        if (handshake.HasMore != true)
        {
            Received(handshake.Sender.Silo, isComplete: !handshake.IsLoading && !peer.IsOlder);
        }
    }

    /// <summary>Records that all entries of a silo have arrived, and whether these are all of the cluster.</summary>
    public void Received(SiloAddress silo, bool isComplete)
    {
        PeerOf(silo).IsReceived = true;
        if (isComplete)
        {
            _loaded.TrySetResult();
        }
    }

    /// <summary>Forgets the silos that are gone, and checks whether the rest have sent their entries.</summary>
    public void Refresh()
    {
        foreach (var gone in _peers.Keys.Where(silo => silos.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Dead))
        {
            _peers.TryRemove(gone, out _);
        }

        if (Active().All(silo => _peers.GetValueOrDefault(silo) is { IsReceived: true }))
        {
            _loaded.TrySetResult();
        }
    }

    /// <summary>Sends an entry that a silo has missed.</summary>
    public void Resend(SiloAddress silo, string key, bool isChanged) => PeerOf(silo).Backlog.Add([key], isChanged);

    /// <summary>Stores entries here, and sends them to the older silos.</summary>
    public void ShareWithOlder(List<SubscriptionEntry> entries)
    {
        entries.ForEach(table.Put);
        foreach (var peer in _peers.Values.Where(peer => peer.IsOlder && entries.Count > 0))
        {
            peer.Backlog.Add(entries.Select(static entry => entry.Key));
        }
    }

    public void Dispose() => _isDisposed = true;

    private IEnumerable<SiloAddress> Active()
        => view.Unknown.Union(view.Others.Select(static card => card.Silo)).Where(silo => silos.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Active);

    private Peer PeerOf(SiloAddress silo) => _peers.GetOrAdd(silo, _ => new Peer(new TableBacklog(silo, table, view, client, () => !_isDisposed && _peers.ContainsKey(silo))));

    private sealed record Peer(TableBacklog Backlog)
    {
        public volatile bool HasGreeted;
        public volatile bool IsOlder;
        public volatile bool IsReceived;
        public bool GetsPages;
    }
}
