using Chirps.Channels.Reading;
using Chirps.Channels.Retries;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Crashes;

/// <summary>Finds the message that keeps ending the process of a reader without a group. Thread-safe.</summary>
/// <remarks>
/// Such a message is always in the backlog of the next process. So the channel has a record while a backlog is handled, and only a process that finds this record
/// pays for <see cref="AttemptMarks"/>. A failure of the store leaves a crash uncounted, and never fails a delivery.
/// </remarks>
/// <param name="reading">The services of the readers.</param>
/// <param name="channel">The channel.</param>
/// <param name="reader">Equal for the processes that continue each other.</param>
/// <param name="end">The ends of the partitions when this process began to read.</param>
/// <param name="records">The recorded readers at that time.</param>
internal sealed class BacklogGuard(ReadServices reading, string channel, string reader, ulong[] end, IReadOnlyList<ReaderRecord> records)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(2);

    /// <summary>The record is removed after this time without an attempt.</summary>
    private static readonly TimeSpan _idleTime = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly Dictionary<string, AttemptMarks> _marks = [];
    private volatile ulong[] _end = end;
    private Task? _registering;
    private Task _removing = Task.CompletedTask;
    private int _running;
    private volatile bool _wasUsed;

    public ReadServices Reading => reading;

    public string Channel => channel;

    public int Partitions => _end.Length;

    /// <summary>Whether attempts are marked.</summary>
    public bool FollowsCrash { get; private set; } = records.Select(static record => record.Name).Contains(NameOf(reader));

    private bool HasSuspects => _marks.Values.Any(static marks => marks.HasSuspects);

    /// <summary>Removes what a reader has left that crashed and never returned.</summary>
    public static Task ForgetAsync(IChannelStore store, string channel, string reader, CancellationToken cancellationToken) => store.RemoveReadersAsync(channel, NameOf(reader), cancellationToken);

    /// <returns><see langword="null"/> if the channel has no messages, or the store does not answer.</returns>
    public static async Task<BacklogGuard?> LoadAsync(ReadServices reading, string channel, string reader, CancellationToken cancellationToken)
    {
        BacklogGuard? guard = null;
        await reading.Source.TryAsync(FindAsync, _timeout).ConfigureAwait(false);
        return guard;

        async Task FindAsync(IChannelStore store)
        {
            if (await store.DescribeAsync(channel, ExactEnds.None, cancellationToken).ConfigureAwait(false) is { Summary.Messages: > 0 } state)
            {
                guard = new BacklogGuard(reading, channel, reader, state.Ends(), await store.TryListReadersAsync(channel, cancellationToken).ConfigureAwait(false));
            }
        }
    }

    /// <summary>Whether a message is in the backlog, so that its attempts need <see cref="BeginAsync"/> and <see cref="EndAsync"/>.</summary>
    public bool Contains(int partition, ulong offset) => partition < _end.Length && offset < _end[partition];

    /// <summary>Adds a message to the backlog, because another process has ended while it handled it.</summary>
    public void Suspect(string subscriber, int partition, ulong offset)
    {
        lock (_gate)
        {
            ulong[] ends = [.. _end, .. new ulong[Math.Max(0, partition + 1 - _end.Length)]];
            ends[partition] = Math.Max(ends[partition], offset + 1);
            (_end, FollowsCrash) = (ends, true);
            _registering ??= RegisterAsync(_removing);
            MarksOf(subscriber).Suspect(partition, offset);
        }
    }

    /// <summary>Begins an attempt of a subscriber, which must have the same name in the next process.</summary>
    /// <exception cref="CrashedHandlerException">The message must be given up.</exception>
    public async ValueTask<GuardedAttempt> BeginAsync(string subscriber, int partition, ulong offset, CancellationToken cancellationToken)
    {
        Task registering;
        AttemptMarks? marks;
        lock (_gate)
        {
            registering = _registering ??= RegisterAsync(_removing);
            marks = FollowsCrash ? MarksOf(subscriber) : null;
            Interlocked.Increment(ref _running);
        }

        try
        {
            await registering.ConfigureAwait(false);
            return marks is null ? default : await marks.BeginAsync(partition, offset, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await EndAsync(default, AttemptEnd.NotRun).ConfigureAwait(false);
            throw;
        }
    }

    public async ValueTask EndAsync(GuardedAttempt attempt, AttemptEnd how)
    {
        await (attempt.Marks?.EndAsync(attempt, how) ?? Task.CompletedTask).ConfigureAwait(false);
        _wasUsed = true;
        Interlocked.Decrement(ref _running);
    }

    /// <summary>Removes the record and the marks, unless the next reader needs them for a message of a crash. Call it when reading ends.</summary>
    public Task RemoveAsync()
    {
        lock (_gate)
        {
            if (_registering is { } registering)
            {
                (_removing, _registering) = (HasSuspects ? registering : RemoveAsync(registering, [.. _marks.Values]), null);
                _marks.Clear();
            }

            return _removing;
        }
    }

    public Task<bool> TryAsync(Func<IChannelStore, Task> requests) => reading.Source.TryAsync(requests, _timeout);

    /// <summary>Returns the name of the record of a reader. Those of its marks begin with it.</summary>
    private static string NameOf(string reader) => $"{DurableChannels.AttemptPrefix}{DurableChannels.HashOf(reader):x16}";

    private AttemptMarks MarksOf(string subscriber)
        => _marks[subscriber] = _marks.GetValueOrDefault(subscriber) ?? new AttemptMarks(this, $"{NameOf(reader)}/{DurableChannels.HashOf(subscriber):x16}");

    private async Task RegisterAsync(Task removing)
    {
        await removing.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await TryAsync(store => store.TryRegisterAsync(channel, ReaderKind.Unlisted, NameOf(reader), CancellationToken.None)).ConfigureAwait(false);
        _ = RemoveWhenIdleAsync();
    }

    private async Task RemoveWhenIdleAsync()
    {
        while (true)
        {
            _wasUsed = false;
            await Task.Delay(_idleTime).ConfigureAwait(false);
            lock (_gate)
            {
                if (_registering is null || (Volatile.Read(ref _running) == 0 && !_wasUsed && !HasSuspects))
                {
                    _ = RemoveAsync();
                    return;
                }
            }
        }
    }

    private async Task RemoveAsync(Task registering, AttemptMarks[] marks)
    {
        await registering.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await Task.WhenAll(marks.Select(static one => one.RemoveAsync())).ConfigureAwait(false);
        await TryAsync(store => store.RemoveReaderAsync(channel, NameOf(reader), CancellationToken.None)).ConfigureAwait(false);
    }
}
