using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using Chirps.Channels.Groups;
using Chirps.Channels.Retries;
using Chirps.Channels.Stores;

namespace Chirps.Channels.Crashes;

/// <summary>Marks the running attempt of one subscriber in the store, so that the next process can count it as a crash. Marked attempts run one at a time. Thread-safe.</summary>
/// <remarks>A mark is stored as progress behind its message. Each number of crashes has its own reader name, because progress holds nothing but an offset.</remarks>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore has nothing to release unless its wait handle is used.")]
internal sealed class AttemptMarks(BacklogGuard guard, string name)
{
    /// <summary>How long storing marks may take in total. The message of a crash is not far behind the stored progress.</summary>
    private static readonly TimeSpan _storingMax = TimeSpan.FromSeconds(2);

    /// <summary>For how long the attempts of a concurrent subscriber wait for each other.</summary>
    private static readonly TimeSpan _serialTime = TimeSpan.FromSeconds(30);

    /// <summary>Replaces both limits while a message with crashes is unfinished.</summary>
    private static readonly TimeSpan _suspectTime = TimeSpan.FromMinutes(5);

    private readonly ConcurrentDictionary<(int Partition, ulong Offset), int> _crashes = new();
    private readonly string[] _names = [.. Enumerable.Range(1, OwnedPartition.CrashesMax).Select(number => $"{name}/{number}")];
    private readonly SemaphoreSlim _turn = new(1);
    private long _since = Stopwatch.GetTimestamp(); // the last crash

    // Changed only by the attempt that has the turn.
    private bool _isLoaded;
    private TimeSpan _storing;

    /// <summary>Whether a message of a crash is unfinished.</summary>
    public bool HasSuspects => !_crashes.IsEmpty && WaitLeft > TimeSpan.Zero;

    private TimeSpan WaitLeft => TimeSpan.FromTicks(Math.Max(0, ((_crashes.IsEmpty ? _serialTime : _suspectTime) - Stopwatch.GetElapsedTime(_since)).Ticks));

    private bool IsActive => _storing < _storingMax || HasSuspects;

    /// <summary>Makes sure that the next attempts for a message are marked.</summary>
    public void Suspect(int partition, ulong offset)
    {
        _since = Stopwatch.GetTimestamp();
        _crashes.TryAdd((partition, offset), 0);
    }

    /// <exception cref="CrashedHandlerException">The message must be given up.</exception>
    public async ValueTask<GuardedAttempt> BeginAsync(int partition, ulong offset, CancellationToken cancellationToken)
    {
        if (!await TakeTurnAsync(cancellationToken).ConfigureAwait(false))
        {
            return default;
        }

        var isMarked = false;
        try
        {
            _isLoaded = _isLoaded || await TryAsync(LoadAsync).ConfigureAwait(false);
            var crashes = _crashes.GetValueOrDefault((partition, offset));
            if (crashes >= OwnedPartition.CrashesMax)
            {
                throw new CrashedHandlerException(crashes);
            }

            // Other subscribers may have been running in the same crash. The next one must count for only one of them.
            isMarked = crashes == 0 || await guard.Reading.SuspectTurn.WaitAsync(WaitLeft, cancellationToken).ConfigureAwait(false);
            if (!isMarked)
            {
                return default;
            }

            await StoreAsync([_names[crashes]], partition, offset + 1).ConfigureAwait(false);
            return new GuardedAttempt(this, partition, offset, crashes);
        }
        finally
        {
            if (!isMarked)
            {
                _turn.Release();
            }
        }
    }

    public async Task EndAsync(GuardedAttempt attempt, AttemptEnd end)
    {
        if (end == AttemptEnd.Survived)
        {
            Finish(attempt.Partition, attempt.Offset);
            await StoreAsync(_names[..(attempt.Crashes + 1)], attempt.Partition, 0).ConfigureAwait(false);
        }
        else if (end == AttemptEnd.Crashed)
        {
            _crashes[(attempt.Partition, attempt.Offset)] = attempt.Crashes + 1;
        }
        else if (end == AttemptEnd.NotRun)
        {
            await StoreAsync([_names[attempt.Crashes]], attempt.Partition, 0).ConfigureAwait(false);
        }

        if (attempt.Crashes > 0)
        {
            guard.Reading.SuspectTurn.Release();
        }

        _turn.Release();
    }

    /// <summary>Removes everything that this subscriber has stored.</summary>
    public Task RemoveAsync() => guard.TryAsync(store => Task.WhenAll(_names.Select(one => store.RemoveReaderAsync(guard.Channel, one, CancellationToken.None))));

    /// <summary>Also forgets the earlier messages that were given up. Until now, their dead letters may not have been stored.</summary>
    private void Finish(int partition, ulong offset)
    {
        _crashes.TryRemove((partition, offset), out _);
        foreach (var givenUp in _crashes.Where(one => one.Key.Partition == partition && one.Key.Offset < offset && one.Value >= OwnedPartition.CrashesMax))
        {
            _crashes.TryRemove(givenUp);
        }
    }

    /// <summary>The wait can grow meanwhile, because the first attempt loads the crashes.</summary>
    private async ValueTask<bool> TakeTurnAsync(CancellationToken cancellationToken)
    {
        while (IsActive)
        {
            var hasTurn = await _turn.WaitAsync(WaitLeft, cancellationToken).ConfigureAwait(false);
            if (hasTurn || WaitLeft == TimeSpan.Zero)
            {
                return hasTurn;
            }
        }

        return false;
    }

    private async Task LoadAsync(IChannelStore store)
    {
        var stored = await store.ListProgressAsync(guard.Channel, guard.Partitions, _names, CancellationToken.None).ConfigureAwait(false);
        foreach (var (earlier, marks) in stored.Index())
        {
            foreach (var (partition, mark) in marks.Index().Where(static one => one.Item > 0))
            {
                _crashes[(partition, mark!.Value - 1)] = Math.Max(earlier + 1, _crashes.GetValueOrDefault((partition, mark.Value - 1)));
            }
        }

        await Task.WhenAll(_names.Select(one => store.RegisterIfNeededAsync(guard.Channel, one, CancellationToken.None))).ConfigureAwait(false);
    }

    private Task<bool> StoreAsync(string[] names, int partition, ulong mark)
        => TryAsync(store => Task.WhenAll(names.Select(one => store.StoreProgressAsync(guard.Channel, (uint)partition, one, mark, CancellationToken.None))));

    private async Task<bool> TryAsync(Func<IChannelStore, Task> requests)
    {
        var since = Stopwatch.GetTimestamp();
        var hasSucceeded = await guard.TryAsync(requests).ConfigureAwait(false);
        _storing += Stopwatch.GetElapsedTime(since);
        return hasSucceeded;
    }
}
