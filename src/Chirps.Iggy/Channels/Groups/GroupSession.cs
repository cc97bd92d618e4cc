using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Publishing;
using Chirps.Channels.Reading;
using Chirps.Channels.Stores;
using Chirps.Iggy.Backend;
using Chirps.Iggy.Protocol.Messages;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Groups;

/// <summary>
/// Connects a <see cref="GroupParticipant"/> to the group log at the server. All members in a process share it, so the cost of
/// renewals does not grow with their number. It ends with its last member. Thread-safe.
/// </summary>
internal sealed partial class GroupSession
{
    private const int BatchEntries = 256;

    /// <summary>How often the log is polled on servers that do not report new messages.</summary>
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(200);

    private readonly Lock _gate = new();
    private readonly ReadServices _services;
    private readonly GroupParticipant _participant;
    private readonly ClaimTimeouts _timeouts;
    private readonly BlockedSessions? _blocked;
    private readonly DurableProblem _problem;
    private readonly ChangeSignal _input = new();
    private readonly ChangeSignal _appended = new();
    private StoreConnection? _confirmedOn;
    private long _failovers;
    private volatile Exception? _failure; // the last error since an entry was read back
    private string? _announced;
    private bool _isStarted;
    private bool _hasEnded;

    public GroupSession(ReadServices services)
    {
        _services = services;
        _problem = services.Health.Track(ProblemKind.Claims);
        _timeouts = new ClaimTimeouts((long)services.ClaimTimeout.TotalMilliseconds);
        var ids = new GroupSessionIds(services.Backend()?.Place, GroupSessionIds.ThisProcess);
        _blocked = services.Backend()?.BlockedSessions;
        _participant = new GroupParticipant(_timeouts.Current, ids.Next) { IsOfFormerProcess = ids.IsOfFormerProcess, IsBlocked = session => _blocked?.Contains(session) == true };
    }

    /// <summary>Raised when members, grants, <see cref="IsFresh"/> or <see cref="HasLapsed"/> change.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Raised when entries were read or confirmed, and with them perhaps saved progress.</summary>
    public ChangeSignal Applied { get; } = new();

    /// <summary>Whether work may start. After a reconnect, the server may be another one, so an entry must be read back first.</summary>
    public bool IsFresh
    {
        get
        {
            lock (_gate)
            {
                return _services.Now < _participant.FreshUntil && _confirmedOn is not null && _confirmedOn == _services.Connection;
            }
        }
    }

    /// <summary>Whether others may take over the partitions at any moment.</summary>
    public bool HasLapsed => Read(participant => _services.Now >= participant.FreshUntil);

    /// <returns><see langword="false"/> if the session has ended.</returns>
    public bool TryAdd(LocalMember member)
    {
        lock (_gate)
        {
            if (_hasEnded)
            {
                return false;
            }

            _participant.Add(member);
            if (!_isStarted)
            {
                _isStarted = true;
                _ = Task.Run(RunAsync);
            }
        }

        _input.Raise();
        return true;
    }

    /// <summary>Returns whether a handler may start for a grant. Called for every message.</summary>
    public bool MayServe(LocalMember member, Grant grant, bool whileRevoked)
    {
        lock (_gate)
        {
            return grant is { IsLost: false, IsDoubted: false, IsReleased: false } && (whileRevoked || !grant.IsRevoked) && member.WantsPartitions && IsFresh;
        }
    }

    /// <summary>Returns until when no other member can take a partition over, and whether its work has ended.</summary>
    public (long Until, bool IsReleased) FreshnessOf(Grant grant)
    {
        lock (_gate)
        {
            return (grant.IsLost ? long.MinValue : _participant.FreshUntil, grant.IsReleased);
        }
    }

    /// <summary>Reports that the token of a partition was canceled, because the session was not renewed in time. Does not block.</summary>
    /// <param name="until">Until when it was valid.</param>
    /// <param name="hasEndedHandler">Whether a handler has given up for that reason.</param>
    public void ReportLapse(long until, bool hasEndedHandler)
    {
        long timeout;
        lock (_gate)
        {
            var hasGrown = _services.Connection is not null && _timeouts.Lapsed(until, _participant.Timeout, _services.PoolDelay, hasEndedHandler);
            Announce(_timeouts.IsBlocked ? _participant.Session : null);
            if (!hasGrown)
            {
                return;
            }

            timeout = _participant.NextTimeout = _timeouts.Current;
        }

        LogProlonged(_services.Log, timeout / 1000.0);
    }

    /// <inheritdoc cref="ClaimTimeouts.Keep"/>
    public void KeepTimeout()
    {
        lock (_gate)
        {
            _timeouts.Keep(_services.Now);
        }
    }

    /// <summary>Runs a function that reads members or grants.</summary>
    public T Read<T>(Func<GroupParticipant, T> read)
    {
        lock (_gate)
        {
            return read(_participant);
        }
    }

    /// <summary>Runs a function that changes a member or a grant.</summary>
    public void Change(Action change)
    {
        lock (_gate)
        {
            change();
        }

        _input.Raise();
    }

    /// <inheritdoc cref="Grant.Save" path="/summary"/>
    public void Save(Grant grant, string progress, long at)
    {
        lock (_gate)
        {
            if (grant.Save(progress, at))
            {
                _input.Raise();
            }
        }
    }

    private async Task RunAsync()
    {
        using var stopping = new CancellationTokenSource();
        var reading = _services.GuardAsync("Reading the group log", () => ReadAsync(stopping.Token), stopping.Token);
        await LoopGuard.RunAsync("Writing the group log", WriteAsync, _services.Log, _services.Time, stopping.Token).ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await reading.ConfigureAwait(false);
    }

    private async Task WriteAsync(CancellationToken stopping)
    {
        using var problem = _problem;
        (long Version, bool IsFresh, bool HasLapsed) published = default;
        StoreConnection? used = null;
        while (!_hasEnded)
        {
            var (input, reconnected) = (_input.Next, _services.ServerChanged);
            var (now, connection) = (_services.Now, _services.Connection);
            var (entry, deadline) = TakeEntry(now, connection, isReconnected: connection != used);
            used = connection;
            if (entry is not null)
            {
                // Not awaited: the claims must lapse in time while the server is silent.
                _ = AppendAsync(entry);
            }

            var current = (Read(static participant => participant.Version), IsFresh, HasLapsed);
            if (current != published)
            {
                published = current;
                Changed.Raise();
            }

            if (current.HasLapsed && connection is not null)
            {
                var failure = _failure;
                problem.Fail(failure?.Message ?? "the server does not answer in time", connection, DurableProblem.TimeFor(failure));
            }
            else
            {
                problem.Clear();
            }

            var pause = TimeSpan.FromMilliseconds(Math.Clamp(deadline, now + 1, now + 1000) - now);
            await Waits.ForAnyAsync([input, reconnected], pause, _services.Time, stopping).ConfigureAwait(false);
        }
    }

    private (GroupEntry? Entry, long Deadline) TakeEntry(long now, StoreConnection? connection, bool isReconnected)
    {
        lock (_gate)
        {
            if (isReconnected)
            {
                _participant.RenewNow();
            }

            if (connection is { Failovers: var failovers } && failovers != _failovers)
            {
                _failovers = failovers;
                _participant.FailOver();
            }

            _timeouts.Observe(now, _services.PoolDelay);
            _timeouts.ObserveSession(now, _participant.Timeout);
            _participant.NextTimeout = _timeouts.Current;
            var entry = _participant.TakeEntry(now);
            var hasLapsed = now >= _participant.FreshUntil;
            _hasEnded = _participant.TryEnd(now);
            Announce(_timeouts.IsBlocked && _announced == _participant.Session ? _announced : null);
            var deadline = hasLapsed ? _participant.NextDeadline : Math.Min(_participant.NextDeadline, _participant.FreshUntil);
            var returnEnd = _participant.NextTimeout < _participant.Timeout ? now + ClaimTimeouts.ReturnTime : long.MaxValue;
            return (_hasEnded ? null : entry, Math.Min(deadline, returnEnd));
        }
    }

    /// <summary>Call it with the lock held, which keeps the announcements in order.</summary>
    private void Announce(string? blocked)
    {
        if (blocked != _announced)
        {
            _announced = blocked;
            _blocked?.Announce(blocked);
        }
    }

    private async Task AppendAsync(GroupEntry entry)
    {
        IggyMessage[] messages = [new(entry.ToBytes()) { Id = DurableCodec.IdOf(_services.Source.NewMessageId()) }];
        var isOnlyRenewal = entry is { Reset: false, Changes: var changes } && Array.TrueForAll(changes ?? [], static change => change.Kind == GroupChange.Save);
        var timeout = TimeSpan.FromMilliseconds(Read(static participant => participant.Timeout));
        var writer = new ChannelWriter(_services.Source, new AppendWait(timeout) { IsQuiet = isOnlyRenewal });
        var connection = _services.Connection;
        if ((await writer.WriteAsync(DurableChannels.GroupLog, 0, messages).ConfigureAwait(false)).Error is { } failure)
        {
            _failure = failure;
        }
        else
        {
            Change(() => Renew(connection, () => _participant.Acknowledge(entry)));
            Applied.Raise();
        }

        _appended.Raise();
    }

    /// <summary>Makes a change that may settle an entry, and records on which connection it did. Call it with the lock held.</summary>
    private void Renew(StoreConnection? connection, Action change)
    {
        var freshUntil = _participant.FreshUntil;
        change();
        if (_participant.FreshUntil > freshUntil)
        {
            (_confirmedOn, _failure) = (connection, null);
        }
    }

    private async Task ReadAsync(CancellationToken stopping)
    {
        using var cursor = new PartitionCursor(_services, DurableChannels.GroupLog, 0) { BusyPollInterval = _pollInterval };
        ulong? next = null;
        while (!stopping.IsCancellationRequested)
        {
            var (appended, reconnected) = (_appended.Next, _services.ServerChanged);
            try
            {
                next ??= await LoadAsync(cursor, stopping).ConfigureAwait(false);
                var store = _services.Source.Required();
                next = await ReadAsync(store, cursor, next.Value, stopping).ConfigureAwait(false);
                cursor.Succeed();
                _input.Raise();
                Applied.Raise();
                if (next >= cursor.End)
                {
                    await cursor.WaitAsync(store, next.Value, [reconnected], hints: [appended], stopping).ConfigureAwait(false);
                }
            }
            catch (Exception exception)
            {
                _failure = exception;
                if (exception is StoreException { Fault: StoreFault.NoChannel })
                {
                    next = null;
                    Change(_participant.Unload);
                }

                await cursor.RecoverAsync(exception, reconnected, stopping).ConfigureAwait(false);
            }
        }
    }

    private async Task<ulong> LoadAsync(PartitionCursor cursor, CancellationToken stopping)
    {
        await _services.Source.PartitionsAsync(DurableChannels.GroupLog, stopping).ConfigureAwait(false);
        cursor.Begin();
        var (state, next) = await GroupLog.LoadAsync(_services.Source.Required(), stopping).ConfigureAwait(false);

        // A process that starts with a fraction of a core needs seconds to get here, however fast the server answers.
        _problem.RestartTime();
        Change(() => _participant.Load(_services.Now, state));
        return next;
    }

    /// <returns>The offset to continue at; <see langword="null"/> if the log was replaced or has lost entries, and must be loaded again.</returns>
    private async Task<ulong?> ReadAsync(IChannelStore store, PartitionCursor cursor, ulong from, CancellationToken stopping)
    {
        var connection = StoreConnection.Of(store);
        var answer = await cursor.ReadAsync(store, from, BatchEntries, stopping).ConfigureAwait(false);
        using var polled = answer.Messages;
        lock (_gate)
        {
            if (answer.IsRestart)
            {
                _participant.Unload();
                return null;
            }

            if (polled is null)
            {
                SkipTo(answer.Next);
                return from;
            }

            Renew(connection, ApplyAll);
            return from;
        }

        void ApplyAll()
        {
            foreach (var message in polled)
            {
                SkipTo(message.Offset);
                _participant.Apply(_services.Now, message.Offset, GroupEntry.Parse(message.Payload), message.Payload.Length);
                from = message.Offset + 1;
            }
        }

        void SkipTo(ulong offset)
        {
            if (offset != from)
            {
                // The state cannot be known after a gap.
                _participant.Load(_services.Now, state: null);
                from = offset;
            }
        }
    }

    [LoggerMessage(3279, LogLevel.Warning,
        "Handlers were canceled, because this process or the store was too busy to renew the partitions of consumers in time. They continue with a claim timeout of {Seconds} s")]
    private static partial void LogProlonged(ILogger logger, double seconds);
}
