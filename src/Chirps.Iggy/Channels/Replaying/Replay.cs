using System.Runtime.CompilerServices;
using Chirps.Channels.Backend;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Stores;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Durable;

namespace Chirps.Channels.Replaying;

/// <summary>One replay of a channel: polls its partitions and merges their messages by the time at which they were stored. Supports one reader.</summary>
internal sealed class Replay(ChannelBackend backend, string channel, ReplaySettings settings)
{
    private const int BatchMessages = 512;

    /// <summary>A missing channel is requested this many times less often than a partition is polled.</summary>
    private const int MissingFactor = 10;

    /// <summary>How often a replay that follows looks for added partitions.</summary>
    private static readonly TimeSpan _compareInterval = TimeSpan.FromSeconds(1);

    private readonly List<ReplayCursor> _cursors = [];
    private StoreIdentity? _identity; // only for a replay with an end, whose offsets belong to one store
    private long? _refusedSince;
    private long _comparedAt;

    private IChannelStore Store => backend.Link.Required().WithTimeout(backend.RequestTimeout);

    /// <summary>Fixes the start of the replay and, unless it follows, the end.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        if (!await TryStartAsync(settings.From, cancellationToken).ConfigureAwait(false) && !settings.Follow)
        {
            throw MeshChannels.UnknownChannel(channel);
        }
    }

    /// <summary>Starts at an offset in each partition of a known channel.</summary>
    public void Start(ChannelState state, ulong[] starts)
    {
        foreach (var (index, partition) in state.Partitions.Index().Where(one => settings.Partition is null || one.Item.Id == settings.Partition))
        {
            _cursors.Add(new ReplayCursor(backend.Reading, channel, partition.Id, starts[index], settings.Follow ? ulong.MaxValue : partition.End, partition.MessageBytes));
        }
    }

    public async IAsyncEnumerable<ReplayItem> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        try
        {
            await WaitForChannelAsync(cancellationToken).ConfigureAwait(false);
            await foreach (var item in MergeAsync(cancellationToken).ConfigureAwait(false))
            {
                yield return item;
            }
        }
        finally
        {
            _cursors.ForEach(static cursor => cursor.Dispose());
        }
    }

    private async Task WaitForChannelAsync(CancellationToken cancellationToken)
    {
        // All messages of a channel that did not exist are new.
        var from = settings.From.Kind == ReplayStartKind.Now ? ReplayStart.Beginning : settings.From;
        while (_cursors.Count == 0)
        {
            MeshChannels.ThrowIfStopping(backend);
            try
            {
                if (await TryStartAsync(from, cancellationToken).ConfigureAwait(false))
                {
                    return;
                }

                _refusedSince = null;
            }
            catch (StoreException exception)
            {
                ThrowUnlessPassing(exception);
            }

            await backend.Reading.PauseAsync(backend.Options.PollInterval * MissingFactor, [], cancellationToken).ConfigureAwait(false);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    /// <summary>A replay that follows waits for a store or channel that is away, and outlasts the refusals of one that is stopping or moving.</summary>
    private void ThrowUnlessPassing(StoreException exception)
    {
        var time = backend.Reading.Time;
        _refusedSince = exception is { IsRefusal: true, IsMissing: false } ? _refusedSince ?? time.GetTimestamp() : null;
        var isLasting = _refusedSince is { } since && (exception.Fault != StoreFault.Refused || time.GetElapsedTime(since) >= DurableProblem.RefusalTime);
        if (!settings.Follow || isLasting)
        {
            throw MeshChannels.Explain(exception);
        }
    }

    private Task<StoreIdentity> IdentifyAsync(CancellationToken cancellationToken) => backend.Link.IdentifyAsync(backend.Link.Required(), isFresh: false, cancellationToken);

    /// <returns>Whether the channel exists.</returns>
    private async Task<bool> TryStartAsync(ReplayStart from, CancellationToken cancellationToken)
    {
        var store = Store;
        if (await store.DescribeAsync(channel, ExactEnds.Of((uint?)settings.Partition), cancellationToken).ConfigureAwait(false) is not { } state)
        {
            return false;
        }

        _identity = settings.Follow ? null : await IdentifyAsync(cancellationToken).ConfigureAwait(false);
        if (settings.Partition is { } wanted && state.Partitions.All(partition => partition.Id != wanted))
        {
            throw new ChannelException(ChannelFault.UnknownPartition, $"channel '{channel}' has no partition {wanted}; it has {state.Partitions.Count}");
        }

        if (from.Kind == ReplayStartKind.Offset && settings.Partition is null && state.Partitions.Count > 1)
        {
            throw new ArgumentException($"partition: required with an offset, because channel '{channel}' has {state.Partitions.Count} partitions");
        }

        var ends = state.Ends();
        var starts = from.Kind switch
        {
            ReplayStartKind.Now => ends,
            ReplayStartKind.Offset => [.. ends.Select(_ => from.OffsetValue)],
            _ => await StartOf(from).ResolveAsync(store, channel, state.Partitions, cancellationToken).ConfigureAwait(false),
        };
        Start(state, starts);
        return true;
    }

    private async IAsyncEnumerable<ReplayItem> MergeAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        for (var left = settings.Limit ?? long.MaxValue; left > 0;)
        {
            cancellationToken.ThrowIfCancellationRequested();

            // The oldest message is known only when each partition has returned a message or has no more.
            await FillAsync(cancellationToken).ConfigureAwait(false);
            if (Oldest() is { } cursor)
            {
                var item = cursor.Read.Dequeue();
                if (settings.IncludeResent || item is not { Header.ResentId: not null, Dead: null })
                {
                    left -= item.Gap is null ? 1 : 0;
                    yield return item;
                }
            }
            else if (settings.Follow)
            {
                await backend.Reading.PauseAsync(backend.Options.PollInterval, [], cancellationToken).ConfigureAwait(false);
                _cursors.ForEach(one => one.IsAtEnd = false);
            }
            else
            {
                yield break;
            }
        }
    }

    /// <summary>Follows the partitions that the channel has gained. The node shares one list of the channels among its readers.</summary>
    private async ValueTask AddPartitionsAsync(IChannelStore store, CancellationToken cancellationToken)
    {
        if (TimeProvider.System.GetElapsedTime(_comparedAt) < _compareInterval)
        {
            return;
        }

        _comparedAt = TimeProvider.System.GetTimestamp();
        var current = await backend.Reading.Channels.FindAsync(store, channel).WaitAsync(cancellationToken).ConfigureAwait(false);
        while (_cursors.Count < current?.Partitions)
        {
            _cursors.Add(new ReplayCursor(backend.Reading, channel, (uint)_cursors.Count, next: 0, end: ulong.MaxValue, _cursors[0].MessageBytes));
        }
    }

    private static ChannelStart StartOf(ReplayStart from) => new() { Instant = from.Kind == ReplayStartKind.Instant ? from.InstantValue : null };

    private ReplayCursor? Oldest() => _cursors.Where(cursor => cursor.Read.Count > 0).MinBy(cursor => cursor.Read.Peek().StoredAt);

    /// <summary>Polls the partitions without buffered messages, except those that had none at the last poll.</summary>
    private async Task FillAsync(CancellationToken cancellationToken)
    {
        var empty = _cursors.Where(cursor => cursor.Read.Count == 0 && !cursor.IsAtEnd && cursor.HasMore).ToArray();
        if (empty.Length == 0)
        {
            return;
        }

        MeshChannels.ThrowIfStopping(backend);

        // One answer for each partition is in memory, so request fewer messages if there are many partitions or large messages. Never request more than needed.
        var count = (int)Math.Clamp(settings.Limit ?? BatchMessages, 1, Math.Clamp(BatchMessages * 4 / _cursors.Count, 1, BatchMessages));

        // An answer in transit takes several times its size, so partitions with large messages are polled one after another.
        var concurrency = (int)Math.Clamp(settings.AheadBytes / empty.Max(static cursor => cursor.MessageBytes), 1, empty.Length);
        try
        {
            if (_identity is not null && !(await IdentifyAsync(cancellationToken).ConfigureAwait(false)).Is(_identity))
            {
                throw MeshChannels.Replaced();
            }

            var store = Store;
            if (settings is { Follow: true, Partition: null })
            {
                await AddPartitionsAsync(store, cancellationToken).ConfigureAwait(false);
            }

            foreach (var cursors in empty.Chunk(concurrency))
            {
                await Task.WhenAll(cursors.Select(cursor => cursor.PollAsync(store, (int)Math.Clamp(settings.AheadBytes / _cursors.Count / cursor.MessageBytes, 1, count), cancellationToken)))
                    .ConfigureAwait(false);
            }

            _refusedSince = null;
        }
        catch (StoreException exception)
        {
            ThrowUnlessPassing(exception);
            Array.ForEach(empty, cursor => cursor.IsAtEnd = cursor.Read.Count == 0);
        }
    }
}
