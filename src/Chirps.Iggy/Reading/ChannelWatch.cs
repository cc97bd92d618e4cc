using Chirps.Iggy.Backend;
using Chirps.Iggy.Client;
using Chirps.Iggy.Protocol.Records;

namespace Chirps.Iggy.Channels;

/// <summary>
/// Watches all channels of a server with one request, for readers that are idle. While there are few readers, or while one gets messages, it asks the server itself, which is quicker. Thread-safe.
/// </summary>
internal sealed class ChannelWatch(ReadServices services)
{
    /// <summary>How long a server holds a request before it answers that nothing has changed. Shorter than the timeout of a request.</summary>
    public static readonly TimeSpan HoldTime = TimeSpan.FromSeconds(20);

    /// <summary>Up to this many readers all ask the server themselves.</summary>
    private const int FewReaders = 32;

    /// <summary>The embedded server holds 64 requests of a connection. The rest is for the group log and for watches.</summary>
    private const int HeldPollsMax = 56;

    /// <summary>Each channel lengthens the pause between two lists by this much, so that their cost does not grow with the number of channels.</summary>
    private static readonly TimeSpan _pausePerChannel = TimeSpan.FromMicroseconds(500);

    /// <summary>The longest wait. The list does not show every change, for example a channel that was emptied and filled with as much again.</summary>
    private static readonly TimeSpan _waitMax = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan _listAge = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, List<TaskCompletionSource>> _waiters = new(StringComparer.Ordinal);
    private Dictionary<string, (TopicInfo Topic, long ChangedIn)> _channels = new(StringComparer.Ordinal);
    private (Connection? Connection, long At, Task<Dictionary<string, TopicInfo>>? Topics) _cached;
    private long _version;
    private int _readers;
    private int _heldPolls;
    private bool _isRunning;

    /// <summary>Counts the lists. Read it before polling, and pass it to <see cref="WaitAsync"/>.</summary>
    public long Version => Interlocked.Read(ref _version);

    public bool HasFewReaders => Volatile.Read(ref _readers) <= FewReaders;

    /// <summary>Counts readers that start or stop.</summary>
    public void AddReaders(int count) => Interlocked.Add(ref _readers, count);

    /// <summary>Reserves one of the polls that the server holds.</summary>
    public bool TryHoldPoll(bool isUrgent)
    {
        lock (_gate)
        {
            var isFree = isUrgent || _heldPolls < HeldPollsMax;
            _heldPolls += isFree ? 1 : 0;
            return isFree;
        }
    }

    public void ReleasePoll()
    {
        lock (_gate)
        {
            _heldPolls--;
        }
    }

    /// <summary>Returns a channel as a recent list shows it; <see langword="null"/> if it is missing, or the server refuses the list.</summary>
    public async Task<TopicInfo?> FindAsync(IggyClient client, string channel)
    {
        Task<Dictionary<string, TopicInfo>> listing;
        lock (_gate)
        {
            var connection = Connection.Of(client);
            if (_cached.Topics is null or { IsFaulted: true } || _cached.Connection != connection || TimeProvider.System.GetElapsedTime(_cached.At) >= _listAge)
            {
                _cached = (connection, TimeProvider.System.GetTimestamp(), ListAsync(client));
            }

            listing = _cached.Topics!;
        }

        try
        {
            return (await listing.ConfigureAwait(false)).GetValueOrDefault(channel);
        }
        catch (IggyException exception) when (exception.Failure == IggyFailure.Refused)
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

    private static bool IsSame(TopicInfo one, TopicInfo other)
        => (one.CreatedMicroseconds, one.Partitions, one.Messages, one.SizeBytes) == (other.CreatedMicroseconds, other.Partitions, other.Messages, other.SizeBytes);

    private async Task<Dictionary<string, TopicInfo>> ListAsync(IggyClient client)
    {
        try
        {
            return (await client.GetTopicsAsync(services.Server.Stream).ConfigureAwait(false)).ToDictionary(static topic => topic.Name, StringComparer.Ordinal);
        }
        catch (IggyException exception) when (ChannelWriter.IsMissing(exception))
        {
            return [];
        }
    }

    private async Task RunAsync()
    {
        (Connection? Connection, ulong Change) seen = default;
        while (HasWaiters())
        {
            var pause = services.PollInterval * 10;
            try
            {
                var client = services.Client();
                var connection = Connection.Of(client);
                var isSame = seen.Connection is null || seen.Connection == connection;
                var lastChange = isSame ? seen.Change : 0;
                var change = client.CanWaitForChange ? await client.WaitForChangeAsync(lastChange, HoldTime).ConfigureAwait(false) : 0;
                var topics = await ListAsync(client).ConfigureAwait(false);
                seen = (connection, change);
                Apply(topics, wakesAll: !isSame);
                pause = TimeSpan.FromTicks(Math.Max((change > 0 ? services.PollInterval : pause).Ticks, _pausePerChannel.Ticks * topics.Count));
            }
            catch (Exception)
            {
                // The readers then ask the server themselves, and report the error.
                seen = default;
                Apply(null, wakesAll: true);
            }

            await services.PauseAsync(pause, [], CancellationToken.None).ConfigureAwait(false);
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

    private void Apply(Dictionary<string, TopicInfo>? topics, bool wakesAll)
    {
        lock (_gate)
        {
            var (version, before) = (Interlocked.Increment(ref _version), _channels);
            _channels = topics?.ToDictionary(static one => one.Key, one => (one.Value, ChangedIn(one.Value)), StringComparer.Ordinal) ?? before;
            foreach (var (channel, waiters) in _waiters)
            {
                var hasChanged = _channels.TryGetValue(channel, out var known) ? known.ChangedIn == version : before.ContainsKey(channel);
                if (wakesAll || hasChanged)
                {
                    waiters.ForEach(static waiter => waiter.TrySetResult());
                }
            }

            long ChangedIn(TopicInfo topic) => before.TryGetValue(topic.Name, out var known) && IsSame(known.Topic, topic) ? known.ChangedIn : version;
        }
    }
}
