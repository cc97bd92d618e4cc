using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Chirps.Channels.Backend;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Monitoring;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Node;
using Microsoft.Extensions.Logging;

namespace Chirps.Channels.Reading;

/// <summary>What all readers of one store share. It needs no mesh. Thread-safe.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore has nothing to release unless its wait handle is used.")]
internal sealed class ReadServices
{
    private static readonly IggyOptions _defaults = new();

    private readonly Lock _gate = new();
    private readonly ChangeSignal _never = new();
    private readonly long _createdAt;
    private GroupSession? _session;

    public ReadServices(IStoreSource source, DurableHealth health, TimeProvider time, ILogger log)
    {
        (Source, Health, Time, Log, _createdAt) = (source, health, time, log, time.GetTimestamp());
        Channels = new ChannelWatch(this);
        Steering = new SteeringLog(this);
    }

    public IStoreSource Source { get; }

    public DurableHealth Health { get; }

    /// <summary>The clock of retries, claims and problems.</summary>
    public TimeProvider Time { get; }

    public ILogger Log { get; }

    public ChannelWatch Channels { get; }

    public SteeringLog Steering { get; }

    public ConsumerMemory Memory { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 16);

    /// <summary>The set of running members of groups.</summary>
    public ConcurrentDictionary<GroupMember, bool> Members { get; } = new();

    /// <summary>The calls of the groups that deliver to grains.</summary>
    public ConcurrentDictionary<(string Channel, string Group), OpenCalls> Calls { get; } = new();

    /// <summary>Returns the backend of the node, if there is one.</summary>
    public Func<ChannelBackend?> Backend { get; init; } = static () => null;

    /// <summary>Those of the node; <see langword="null"/> without one.</summary>
    public Losses? Losses => Backend()?.Losses;

    /// <summary>Held by a handler whose message may have ended a process, so that only one of them runs in this one.</summary>
    public SemaphoreSlim SuspectTurn { get; } = new(1);

    /// <summary>A monotonic time in milliseconds. It includes the time while the machine is suspended, during which claims expire, unless the application has replaced the clock.</summary>
    public long Now => Time == TimeProvider.System ? BootClock.Milliseconds : (long)Time.GetElapsedTime(_createdAt).TotalMilliseconds;

    /// <summary>Completes when the server or the connection changes. Without a node, it never does.</summary>
    public Task ServerChanged => (Backend()?.Link.Changed ?? _never).Next;

    public TimeSpan PollInterval => (Backend()?.Options ?? _defaults).PollInterval;

    public TimeSpan ClaimTimeout => (Backend()?.Options ?? _defaults).ClaimTimeout;

    /// <summary>How long work has lately waited for the thread pool, in milliseconds.</summary>
    public long PoolDelay => (long)(Backend()?.PoolDelay.TotalMilliseconds ?? 0);

    /// <summary>The open connection to the store; <see langword="null"/> if there is none.</summary>
    public StoreConnection? Connection => StoreConnection.Of(Source.Store);

    /// <summary>
    /// Waits for a time, or until one of the events. Does not throw. The time ends on <see cref="Time"/> or on the system's clock, whichever is first: a test can skip a pause, and reading continues
    /// while its clock stands still.
    /// </summary>
    public Task PauseAsync(TimeSpan longest, Task[] events, CancellationToken cancellationToken)
        => Time == TimeProvider.System ? Waits.ForAnyAsync(events, longest, Time, cancellationToken) : PauseOnBothClocksAsync(longest, events, cancellationToken);

    /// <summary>Runs a loop under <see cref="LoopGuard"/>. A loop that catches its errors needs that too: on a full heap, reporting them and pausing can fail.</summary>
    public Task GuardAsync(string name, Func<Task> loop, CancellationToken stopping) => LoopGuard.RunAsync(name, _ => loop(), Log, TimeProvider.System, stopping);

    public IEnumerable<GroupMember> MembersOf(string channel) => Members.Keys.Where(member => member.Channel == channel);

    public OpenCalls CallsOf(string channel, string group) => Calls.GetOrAdd((channel, group), static _ => new OpenCalls());

    /// <summary>Adds a member to the session of this process.</summary>
    public GroupSession Join(LocalMember member)
    {
        lock (_gate)
        {
            while (_session?.TryAdd(member) != true)
            {
                _session = new GroupSession(this);
            }

            return _session;
        }
    }

    /// <summary>Reports an error of a request that is going to be repeated.</summary>
    public void Report(DurableProblem problem, Exception exception)
    {
        if (exception is StoreException { Fault: StoreFault.Replaced } or ObjectDisposedException or OperationCanceledException)
        {
            return;
        }

        if (exception is StoreException)
        {
            ChannelReader.LogWaiting(Log, exception.Message);
        }
        else
        {
            ChannelReader.LogBroken(Log, exception);
        }

        problem.Fail(exception.Message, Connection, DurableProblem.TimeFor(exception));
    }

    private async Task PauseOnBothClocksAsync(TimeSpan longest, Task[] events, CancellationToken cancellationToken)
    {
        using var skipped = new CancellationTokenSource(longest, Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(skipped.Token, cancellationToken);
        await Waits.ForAnyAsync(events, longest, TimeProvider.System, either.Token).ConfigureAwait(false);
    }
}
