using System.Collections.Concurrent;
using Chirps.Channels.Subscribing;
using Chirps.Channels.Timed;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Stores;

/// <summary>Creates the link to a store other than Iggy. Its package registers this as a service.</summary>
/// <exception cref="MeshConfigurationException">The store is not configured correctly.</exception>
internal delegate StoreLink StoreLinkFactory(INodeContext node, TimeProvider time, ILoggerFactory loggers);

/// <summary>The connection of a node to its store. A derived class finds the store. This one creates channels as configured, and keeps what the status shows. Thread-safe.</summary>
internal abstract partial class StoreLink(INodeContext node, TimeProvider time, ILogger log) : IStoreSource, IAsyncDisposable
{
    /// <summary>How long a node may need to reach its store. After that, messages no longer wait for it, and a warning is logged.</summary>
    public static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long information about a channel is cached. Operators can add partitions and delete channels.</summary>
    public static readonly TimeSpan CacheTime = TimeSpan.FromSeconds(10);

    /// <summary>The maximum number of channels whose partitions are cached.</summary>
    private const int CachedChannelsMax = 20_000;

    private volatile KnownStore? _known;
    private volatile bool _hasConnected;
    private volatile bool _hasStored;
    private ClockChannel? _clock;
    private long? _begunAt;
    private bool _isLate;
    private int _changes;

    /// <inheritdoc/>
    public IChannelStore? Store => _known?.Store;

    /// <summary>The name under which the store keeps the channels of this cluster.</summary>
    public virtual string Stream => Options.Stream.Length > 0 ? Options.Stream : node.Cluster;

    /// <summary>The node that hosts the store; the default value for a configured one, or if there is none.</summary>
    public virtual MemberId Host => default;

    /// <summary>The address of the store, <c>host:port</c>; <see langword="null"/> while none is known.</summary>
    public abstract string? Address { get; }

    /// <summary>Whether the store is named in the settings, rather than hosted by a node.</summary>
    public abstract bool IsConfigured { get; }

    public bool IsConnected
    {
        get
        {
            var isConnected = IsReachable;
            if (isConnected)
            {
                _hasConnected = true;
            }

            return isConnected;
        }
    }

    /// <summary>Why this node accepts no durable messages, because no reader would get them; <see langword="null"/> if it does.</summary>
    public virtual string? Misconfiguration => null;

    /// <summary>Whether messages that may have been stored can safely be sent again, because the store detects duplicates by their ids.</summary>
    public abstract bool MayRepeatUnknown { get; }

    /// <summary>How long the oldest message of an application's transaction has waited for its channel.</summary>
    public virtual TimeSpan PendingAge => TimeSpan.Zero;

    /// <summary>Whether this node has only just started to use durable messages. The store may have to start first, so messages wait for it instead of going to the outbox.</summary>
    public bool IsBeginning => (_isLate || IsOnFirstAttempt) && AwaitsFirstConnection;

    /// <summary>The same, but also after a restart of this node.</summary>
    public bool AwaitsFirstConnection
        => _begunAt is { } begun && !_hasConnected && !IsStopped && time.GetElapsedTime(begun) < StartTimeout && Misconfiguration is null;

    /// <summary>Whether a hosted server has only just been needed, and has not stored a message of this node yet. Its start and its first channels can take longer than a send may.</summary>
    public bool AwaitsFirstMessage => !_hasStored && !IsConfigured && _begunAt is { } begun && time.GetElapsedTime(begun) < StartTimeout;

    /// <summary>Why the store cannot be used, as text for operators; <see langword="null"/> while it can.</summary>
    public string? Problem => ConnectionProblem ?? _known?.Refusals.Explain(Address);

    /// <summary>Why a crash of the store may lose confirmed messages; <see langword="null"/> if no such reason is known.</summary>
    public string? Caveat => (_known?.Caveat ?? Weakness) is { } why ? $"a crash of the server may lose messages whose receipt says Persisted: {why}" : null;

    /// <summary>Raised when the store or the state of the connection changes.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <inheritdoc cref="IggyBackendFactory.Layouts" />
    public IReadOnlyDictionary<string, ChannelLayout>? Layouts { get; set; }

    protected INodeContext Node => node;

    protected TimeProvider Time => time;

    protected ILogger Log => log;

    protected IggyOptions Options => node.Options.Backends.Iggy;

    protected abstract bool IsReachable { get; }

    protected abstract bool IsStopped { get; }

    /// <summary>Whether the first attempt to connect has no result yet.</summary>
    protected virtual bool IsOnFirstAttempt => false;

    /// <summary>Why the store cannot be reached; <see langword="null"/> while it can.</summary>
    protected abstract string? ConnectionProblem { get; }

    /// <summary>How the store can lose confirmed messages by its version or its setup. It is shown without a warning.</summary>
    protected abstract string? Weakness { get; }

    /// <summary>Starts to look for the store.</summary>
    /// <param name="isLate">Whether the node has been running without durable messages until now, so that messages may be sent immediately.</param>
    public void Start(bool isLate)
    {
        (_isLate, _begunAt) = (isLate, time.GetTimestamp());
        Start();
    }

    /// <summary>Records that this node itself uses durable messages.</summary>
    public virtual void MarkUsed()
    {
    }

    /// <summary>Asks the store whether a message of a committed transaction still waits for its channel.</summary>
    /// <exception cref="StoreException">The store has failed.</exception>
    public virtual Task<bool> HasPendingAsync(CancellationToken cancellationToken) => Task.FromResult(false);

    /// <summary>Called before the handler of a group gets a message.</summary>
    public virtual void Delivering(object message, string channel, string group)
    {
    }

    /// <summary>Called after that handler has returned.</summary>
    /// <exception cref="InvalidOperationException">The store knows that its work was undone.</exception>
    public virtual ValueTask VerifyHandledAsync(object message, CancellationToken cancellationToken) => default;

    /// <summary>Returns a time that the store's clock has reached.</summary>
    /// <exception cref="StoreException">The store failed.</exception>
    public virtual Task<DateTimeOffset> ReadClockAsync(IChannelStore store, CancellationToken cancellationToken)
        => (_clock ??= new ClockChannel(this, time)).ReadAsync(store, cancellationToken);

    /// <summary>Returns when a channel has all messages that applications have committed for it in their transactions before this call.</summary>
    /// <param name="channel">The channel; <see langword="null"/> for all.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StoreException">The store failed.</exception>
    public virtual Task MoveCommittedAsync(string? channel, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Returns how this node creates a channel.</summary>
    public ChannelLayout LayoutOf(string channel)
        => TimedChannels.LayoutOf(channel) ?? Layouts?.GetValueOrDefault(channel) ?? new ChannelLayout(Options.PartitionsOf(channel), Options.Retention);

    /// <summary>Called after messages were stored in a channel.</summary>
    public void Stored(string channel)
    {
        _hasStored = true;
        _known?.Refusals.Clear(channel);
    }

    /// <summary>Records that the store has not accepted messages to a channel.</summary>
    public void NotStored(string channel, Exception failure)
    {
        if (_known is { } known && failure is StoreException refusal && ConcernsOneChannel(refusal))
        {
            known.Refusals.Add(channel, refusal);
        }
    }

    /// <summary>Does the housekeeping that only this kind of store needs. One node of the mesh calls it every few minutes.</summary>
    /// <param name="channels">All channels.</param>
    /// <param name="readersOfNode">Under how many names this node has stored progress in one partition of the broadcasts.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StoreException">The store failed. The next call continues.</exception>
    public virtual Task CleanUpAsync(IReadOnlyList<ChannelSummary> channels, int readersOfNode, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Makes sure that the progress of a reader whose node is gone does not keep expired messages from being deleted.</summary>
    /// <exception cref="StoreException">The store failed.</exception>
    public virtual Task RetireReaderAsync(string reader, CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Whether other channels may work in spite of a failure.</summary>
    protected virtual bool ConcernsOneChannel(StoreException failure) => failure.IsRefusal || failure.Fault == StoreFault.Canceled;

    /// <inheritdoc/>
    public ValueTask<int> PartitionsAsync(string channel, CancellationToken cancellationToken = default) => PartitionsAsync(channel, null, cancellationToken);

    /// <summary>Returns the number of partitions of a channel. Creates the channel if it does not exist.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="retention">How long a new channel keeps messages; <see langword="null"/> for the configuration of this node.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StoreException">No store is available, or it refused the request.</exception>
    public async ValueTask<int> PartitionsAsync(string channel, TimeSpan? retention, CancellationToken cancellationToken)
    {
        var known = _known ?? throw StoreException.NoStore();
        if (CachedPartitions(known, channel) is { } cached)
        {
            return cached;
        }

        var (layout, changes) = (LayoutOf(channel), Volatile.Read(ref _changes));
        var isOwnInbox = DurableChannels.NodeOf(channel) == node.Membership.Self.Id;
        if (DurableChannels.IsInbox(channel) && !isOwnInbox)
        {
            retention ??= await RetentionOfOthersInboxAsync(layout.Retention, cancellationToken).ConfigureAwait(false);
        }
        else if (layout.Retention > TimeSpan.Zero && DurableChannels.HasDeadLetters(channel))
        {
            retention ??= await known.Store.RetentionOfDeadLettersAsync(channel, layout.Retention, cancellationToken).ConfigureAwait(false);
        }

        var partitions = await known.Store.EnsureAsync(channel, ChannelLayout.Of(channel, layout.Partitions, retention ?? layout.Retention), cancellationToken).ConfigureAwait(false);

        // The configured retention also applies to existing channels: the broadcast channel and this node's own inbox.
        if (layout.ReplacesRetention || isOwnInbox || (layout.Retention > TimeSpan.Zero && channel == DurableChannels.Broadcast))
        {
            try
            {
                await known.Store.RetainAsync(channel, layout.Retention, isExplicit: layout.ReplacesRetention, cancellationToken).ConfigureAwait(false);
            }
            catch (StoreException exception) when (exception.IsRefusal)
            {
                LogNotRetained(log, channel, exception.Message);
            }
        }

        if (known.Partitions.Count >= CachedChannelsMax)
        {
            known.Partitions.Clear();
        }

        known.Partitions[channel] = (partitions, time.GetTimestamp());
        if (changes == Volatile.Read(ref _changes))
        {
            return partitions;
        }

        Forget(channel);
        return await PartitionsAsync(channel, retention, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Returns the identity of the current store, and names a store that has none. It is requested once for each connection.</summary>
    /// <param name="store">The store that the caller is about to use.</param>
    /// <param name="isFresh">Whether to request it again, because the channels can also be replaced on one connection.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="StoreException">The store failed, or is no longer the current one.</exception>
    public Task<StoreIdentity> IdentifyAsync(IChannelStore store, bool isFresh, CancellationToken cancellationToken)
    {
        if (_known is not { } known || known.Store != store)
        {
            return Task.FromException<StoreIdentity>(new StoreException(StoreFault.Replaced, "The durable server was replaced by another one."));
        }

        lock (known)
        {
            if (isFresh || known.Identity is null or { IsFaulted: true } || known.IdentifiedOn != store.Connection)
            {
                (known.IdentifiedOn, known.Identity) = (store.Connection, ReadIdentityAsync(store, Host));
            }

            return known.Identity.WaitAsync(cancellationToken);
        }
    }

    /// <summary>Whether the current store is the former one, or has got its messages.</summary>
    public bool Continues(StoreIdentity former, StoreIdentity current)
    {
        // A host of version 0.5 or older hands over its messages without a record.
        var isHandedOver = former.Host != current.Host && !current.Host.IsDefault && node.LiveStates().Any(state => state.Owner == former.Host && MemberVersion.IsAtMost05(state));
        return current.Includes(former) || isHandedOver;
    }

    /// <summary>Whether the partitions of a channel were found in the current store.</summary>
    public bool Knows(string channel) => _known?.Partitions.ContainsKey(channel) == true;

    /// <inheritdoc/>
    public void Forget(string channel) => _known?.Partitions.TryRemove(channel, out _);

    /// <summary>Forgets a channel that an operator has changed, and repeats the requests that may have been answered before that.</summary>
    public void ForgetChanged(string channel)
    {
        Interlocked.Increment(ref _changes);
        Forget(channel);
    }

    /// <inheritdoc/>
    public bool IsOutdated(string channel, int partitions) => CachedPartitions(_known, channel) != partitions;

    /// <inheritdoc/>
    public abstract ValueTask DisposeAsync();

    /// <summary>Starts to look for the store, and returns at once.</summary>
    protected abstract void Start();

    /// <summary>Replaces the store, and forgets what is known about the former one.</summary>
    protected void UseStore(IChannelStore? store) => _known = store is null ? null : new KnownStore(store, new ChannelRefusals(time, log));

    /// <summary>Records that a crash of the store may lose confirmed messages. Logged once for each store.</summary>
    protected void ReportCaveat(string why)
    {
        if (_known is { } known && Interlocked.CompareExchange(ref known.Caveat, why, null) is null)
        {
            LogDoubt(log, Address!, why);
        }
    }

    private async Task<StoreIdentity> ReadIdentityAsync(IChannelStore store, MemberId host)
    {
        var identity = StoreIdentity.Of(await store.ListReadersAsync(DurableChannels.Broadcast, CancellationToken.None).ConfigureAwait(false), host);
        if (identity.Name is not null)
        {
            return identity;
        }

        try
        {
            Forget(DurableChannels.Broadcast);
            await PartitionsAsync(DurableChannels.Broadcast).ConfigureAwait(false);
            await store.RegisterAsync(DurableChannels.Broadcast, new ReaderRecord(ReaderKind.Unlisted, StoreIdentity.NewRecord(time.GetUtcNow())), CancellationToken.None).ConfigureAwait(false);
        }
        catch (StoreException exception) when (exception.IsAnswer)
        {
            // A store that takes no name can still be read.
        }

        return StoreIdentity.Of(await store.ListReadersAsync(DurableChannels.Broadcast, CancellationToken.None).ConfigureAwait(false), host);
    }

    /// <summary>A node of version 0.1.0 never sets the retention of its inbox, so the value of the node that creates it would be permanent.</summary>
    private async Task<TimeSpan> RetentionOfOthersInboxAsync(TimeSpan configured, CancellationToken cancellationToken)
        => configured > TimeSpan.Zero && await node.KnowsOlderMemberAsync(cancellationToken).ConfigureAwait(false) ? TimeSpan.Zero : InboxExpiry.UntilOwnerComes(configured);

    private int? CachedPartitions(KnownStore? known, string channel)
        => known is not null && known.Partitions.TryGetValue(channel, out var cached) && time.GetElapsedTime(cached.AskedAt) < CacheTime ? cached.Count : null;

    [LoggerMessage(3202, LogLevel.Warning, "A crash of the server at {Address} may lose durable messages that it has confirmed: {Why}")]
    private static partial void LogDoubt(ILogger logger, string address, string why);

    [LoggerMessage(3203, LogLevel.Warning, "The server refused to change the retention of channel {Channel}, which stays as it was: {Why}")]
    private static partial void LogNotRetained(ILogger logger, string channel, string why);

    /// <summary>A store, and what is known about it.</summary>
    private sealed record KnownStore(IChannelStore Store, ChannelRefusals Refusals)
    {
        /// <summary>Why a crash of the store may lose confirmed messages.</summary>
        public string? Caveat;

        /// <summary>The last request for its identity, and its connection. Guarded by the lock of this object.</summary>
        public Task<StoreIdentity>? Identity { get; set; }

        public StoreConnection IdentifiedOn { get; set; }

        public ConcurrentDictionary<string, (int Count, long AskedAt)> Partitions { get; } = new(StringComparer.Ordinal);
    }
}
