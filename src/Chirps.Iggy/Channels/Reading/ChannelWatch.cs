using Chirps.Channels.Stores;

namespace Chirps.Channels.Reading;

/// <summary>
/// Watches all channels of a server with one request, for readers that are idle. While there are few readers, or while one gets messages, it asks the server itself, which is quicker. Thread-safe.
/// </summary>
internal sealed class ChannelWatch(ReadServices services)
{
    private const int FewReaders = 32;

    /// <summary>Each channel lengthens the pause between two lists by this much, so that their cost does not grow with the number of channels.</summary>
    private static readonly TimeSpan _pausePerChannel = TimeSpan.FromMicroseconds(500);

    /// <summary>The longest wait. The list does not show every change, for example a channel that was emptied and filled with as much again.</summary>
    private static readonly TimeSpan _waitMax = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan _listAge = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, List<TaskCompletionSource>> _waiters = new(StringComparer.Ordinal);
    private Dictionary<string, (ChannelSummary Summary, long ChangedIn)> _channels = new(StringComparer.Ordinal);
    private (StoreConnection? Connection, long At, Task<Dictionary<string, ChannelSummary>>? Channels) _cached;
    private long _version;
    private int _readers;
    private bool _isRunning;

    /// <summary>Counts the lists. Read it before polling, and pass it to <see cref="WaitAsync"/>.</summary>
    public long Version => Interlocked.Read(ref _version);

    /// <summary>Whether all readers ask the store themselves.</summary>
    public bool HasFewReaders => Volatile.Read(ref _readers) <= FewReaders;

    /// <summary>Counts readers that start or stop.</summary>
    public void AddReaders(int count) => Interlocked.Add(ref _readers, count);

    /// <summary>Returns a channel as a recent list shows it; <see langword="null"/> if it is missing, or the server refuses the list.</summary>
    public async Task<ChannelSummary?> FindAsync(IChannelStore store, string channel)
    {
        Task<Dictionary<string, ChannelSummary>> listing;
        lock (_gate)
        {
            var connection = StoreConnection.Of(store);
            if (_cached.Channels is null or { IsFaulted: true } || _cached.Connection != connection || TimeProvider.System.GetElapsedTime(_cached.At) >= _listAge)
            {
                _cached = (connection, TimeProvider.System.GetTimestamp(), ListAsync(store));
            }

            listing = _cached.Channels!;
        }

        try
        {
            return (await listing.ConfigureAwait(false)).GetValueOrDefault(channel);
        }
        catch (StoreException exception) when (exception.IsRefusal)
        {
            return null;
        }
    }

    /// <summary>Waits until a channel may have changed since a version, or until one of the events. Does not throw.</summary>
    public async Task WaitAsync(string channel, long version, Task[] events, CancellationToken cancellationToken)
    {
        var waiter = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_channels.TryGetValue(channel, out var known) && known.ChangedIn > version)
            {
                return;
            }

            _waiters.TryAdd(channel, []);
            _waiters[channel].Add(waiter);
            if (!_isRunning)
            {
                _isRunning = true;
                _ = Task.Run(() => services.GuardAsync("Watching channels", RunAsync, CancellationToken.None), CancellationToken.None);
            }
        }

        await services.PauseAsync(_waitMax, [.. events, waiter.Task], cancellationToken).ConfigureAwait(false);
        lock (_gate)
        {
            _waiters[channel].Remove(waiter);
            if (_waiters[channel].Count == 0)
            {
                _waiters.Remove(channel);
            }
        }
    }

    private static bool IsSame(ChannelSummary one, ChannelSummary other)
        => (one.CreatedAt, one.Partitions, one.Messages, one.SizeBytes) == (other.CreatedAt, other.Partitions, other.Messages, other.SizeBytes);

    private static async Task<Dictionary<string, ChannelSummary>> ListAsync(IChannelStore store)
        => (await store.ListAsync(CancellationToken.None).ConfigureAwait(false)).ToDictionary(static channel => channel.Name, StringComparer.Ordinal);

    private async Task RunAsync()
    {
        StoreConnection? listedOn = null;
        while (HasWaiters())
        {
            var pause = services.PollInterval * 10;
            Task? change = null;
            try
            {
                var store = services.Source.Required();
                var connection = StoreConnection.Of(store);
                change = store.TryWait(StoreWait.AnyChange);
                var summaries = await ListAsync(store).ConfigureAwait(false);
                Apply(summaries, wakesAll: listedOn is not null && listedOn != connection);
                listedOn = connection;
                var shortest = change is null ? pause : services.PollInterval;
                pause = TimeSpan.FromTicks(Math.Max(shortest.Ticks, _pausePerChannel.Ticks * summaries.Count));
            }
            catch (Exception)
            {
                // The readers then ask the server themselves, and report the error.
                (listedOn, change) = (null, null);
                Apply(null, wakesAll: true);
            }

            await services.PauseAsync(pause, [], CancellationToken.None).ConfigureAwait(false);
            await (change ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private bool HasWaiters()
    {
        lock (_gate)
        {
            _isRunning = _waiters.Count > 0;
            return _isRunning;
        }
    }

    private void Apply(Dictionary<string, ChannelSummary>? summaries, bool wakesAll)
    {
        lock (_gate)
        {
            var (version, before) = (Interlocked.Increment(ref _version), _channels);
            _channels = summaries?.ToDictionary(static one => one.Key, one => (one.Value, ChangedIn(one.Value)), StringComparer.Ordinal) ?? before;
            foreach (var (channel, waiters) in _waiters)
            {
                var hasChanged = _channels.TryGetValue(channel, out var known) ? known.ChangedIn == version : before.ContainsKey(channel);
                if (wakesAll || hasChanged)
                {
                    waiters.ForEach(static waiter => waiter.TrySetResult());
                }
            }

            long ChangedIn(ChannelSummary summary) => before.TryGetValue(summary.Name, out var known) && IsSame(known.Summary, summary) ? known.ChangedIn : version;
        }
    }
}
