using System.Diagnostics;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node.Links;
using Chirps.Node.Metrics;
using Chirps.Node.Tracing;
using Microsoft.Extensions.Logging;

namespace Chirps.Node;

/// <summary>
/// Owns the membership engine and runs it on its own thread, so that a starved thread pool does not stop the protocol.
/// Other code posts to its inbox and reads the snapshots it publishes.
/// </summary>
internal sealed partial class MeshLoop : IDisposable
{
    /// <summary>How many inputs are processed before the outputs are passed on.</summary>
    private const int BatchLimit = 64;

    private static readonly TimeSpan _retry = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _clockTolerance = TimeSpan.FromMilliseconds(10);

    private readonly SwimEngine _engine;
    private readonly LoopInbox _inbox;
    private readonly IMembershipCarrier _carrier;
    private readonly PeerConnections _connections;
    private readonly Func<MemberId, Generation, long> _bytesReceived;
    private readonly MembershipLog _log;
    private readonly StateLog _state;
    private readonly MeshMetrics _metrics;
    private readonly TimeProvider _wallClock;
    private readonly ILogger _logger;
    private readonly Thread _thread;
    private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly List<Action> _answers = []; // results of RunAsync; used by the loop's thread only
    private readonly TaskCompletionSource _left = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // When the loop should wake up. _wakeAt is the same for other threads, in nanoseconds.
    private MeshInstant? _due;

    private TimeSpan _gcPaused = GC.GetTotalPauseDuration();
    private long _poolDelay;
    private long _wakeAt = long.MaxValue;
    private ulong _version; // of the last membership change that was passed on
    private DateTimeOffset _clockOrigin; // the wall clock at instant zero
    private Generation _generation;
    private bool _knowsOlder; // whether a member of 0.1.0 was reported
    private bool _knowsStranger; // whether a node of another mesh was reported
    private long _statesProven;
    private double _slowdown = 1;
    private volatile MembershipView _view;
    private volatile int _localHealth;
    private volatile int _sizeFactor = 1;
    private volatile Exclusion? _exclusion;
    private volatile bool _awaitsSeeds;
    private volatile bool _awaitsRecords;
    private bool _hasRecorded;
    private volatile bool _failed;

    public MeshLoop(
        SwimEngine engine, int inboxCapacity, IMembershipCarrier carrier, PeerConnections connections, MembershipLog log, StateLog state, MeshMetrics metrics, TimeProvider wallClock, ILogger logger)
    {
        _engine = engine;
        _inbox = new LoopInbox(inboxCapacity);
        _carrier = carrier;
        _connections = connections;
        _bytesReceived = connections.BytesReceivedFrom;
        _log = log;
        _state = state;
        _metrics = metrics;
        _wallClock = wallClock;
        _logger = logger;
        _view = Snapshot();
        _generation = engine.Self.Generation;
        _thread = new Thread(Run) { IsBackground = true, Name = $"chirps-swim-{engine.Self.Id}" };
    }

    /// <summary>Called on the loop's thread with each member that is declared dead. Must not block.</summary>
    public Action<Member>? DeclaredDead { get; init; }

    /// <summary>The members after the last change.</summary>
    public MembershipView View => _view;

    public int LocalHealth => _localHealth;

    /// <inheritdoc cref="SwimEngine.Slowdown"/>
    public double Slowdown => Volatile.Read(ref _slowdown);

    /// <inheritdoc cref="SwimEngine.SizeFactor"/>
    public int SizeFactor => _sizeFactor;

    /// <summary>How late the loop is at this moment; zero while it is on time. Any thread.</summary>
    public TimeSpan Lag => Volatile.Read(ref _wakeAt) switch
    {
        long.MaxValue => TimeSpan.Zero,
        var due => Max(Now() - new MeshInstant(due), TimeSpan.Zero),
    };

    /// <summary>Whether the loop has ended because of an exception.</summary>
    public bool HasFailed => _failed;

    /// <summary>The number of waiting inputs.</summary>
    public int Waiting => _inbox.Count;

    public SwimCounters Counters => _engine.Counters;

    /// <summary>Completes when the engine has joined.</summary>
    public Task Joined => _joined.Task;

    /// <summary>When <see cref="Joined"/> completed; <see cref="MeshInstant.Never"/> until then.</summary>
    public MeshInstant JoinedAt { get; private set; } = MeshInstant.Never;

    /// <summary>Completes when enough members have acknowledged a leave, or its time is up.</summary>
    public Task Left => _left.Task;

    public static MeshInstant Now() => new((long)(Stopwatch.GetTimestamp() * (1_000_000_000.0 / Stopwatch.Frequency)));

    /// <summary>Called with each new incarnation of this node, on the loop's thread. Set before the start.</summary>
    public Action<Member>? SelfChanged { get; set; }

    /// <summary>Called when this process continues under another generation, on the loop's thread and before anything is sent under it. Set before the start.</summary>
    public Action<Member>? GenerationTaken { get; set; }

    /// <summary>Why other members reject this process; <see langword="null"/> while they accept it. Any thread.</summary>
    public Exclusion? Exclusion => _exclusion;

    public void Start() => _thread.Start();

    /// <summary>Delays <see cref="Joined"/> until <see cref="TryJoin"/> is called, because the addresses of the seeds are not known yet.</summary>
    public void WaitForSeeds() => _awaitsSeeds = true;

    /// <summary>Delays <see cref="Joined"/> until <see cref="TryJoinRecorded"/> is called.</summary>
    public void WaitForRecords() => _awaitsRecords = true;

    /// <summary>Joins through the addresses that other nodes have recorded in the store. Any thread.</summary>
    /// <returns><see langword="false"/>, with nothing changed, when the inbox is full or the loop has ended.</returns>
    public bool TryJoinRecorded(IReadOnlyList<MemberAddress> recorded) => TryPost((engine, now) =>
    {
        engine.JoinRecorded(now, recorded);
        _awaitsRecords = false;
        _hasRecorded = recorded.Count > 0;
    });

    /// <summary>Joins through more seeds, unless the node is leaving. Any thread.</summary>
    /// <returns><see langword="false"/>, with nothing changed, when the inbox is full or the loop has ended.</returns>
    public bool TryJoin(IReadOnlyList<MemberAddress> seeds) => TryPost((engine, now) =>
    {
        if (!engine.IsLeaving)
        {
            engine.Join(now, seeds);
        }

        _awaitsSeeds = false;
    });

    /// <summary>Contacts the members that were known before this start. Any thread.</summary>
    /// <returns><see langword="false"/>, with nothing changed, when the inbox is full or the loop has ended.</returns>
    public bool TryRejoin(FormerMembers former) => former.Addresses.Count == 0 || TryPost((engine, now) => engine.Rejoin(now, former.Addresses, former.Names));

    /// <summary>Reports how long work has waited in the thread pool. Any thread.</summary>
    public void ReportPoolDelay(TimeSpan delay) => Interlocked.Exchange(ref _poolDelay, delay.Ticks);

    /// <summary>Posts a received datagram or transfer. The bytes are copied.</summary>
    /// <returns><see langword="false"/>, with nothing changed, when the inbox is full.</returns>
    public bool TryPost(MemberId from, MemberAddress address, ReadOnlySpan<byte> datagram, bool isTransfer = false) => _inbox.TryPost(new PeerSource(from, address), datagram, isTransfer);

    /// <summary>Runs a command on the loop's thread.</summary>
    /// <returns><see langword="false"/>, with nothing changed, when the inbox is full or the loop has ended.</returns>
    public bool TryPost(Action<SwimEngine, MeshInstant> command) => _inbox.TryPost(command);

    /// <summary>Runs a function on the loop's thread and returns its result, once everything that it changed is published; waits while the inbox is full.</summary>
    /// <remarks>The function can still run after a canceled call has returned, so it must not use memory of the caller.</remarks>
    /// <exception cref="ObjectDisposedException">The node has stopped.</exception>
    public async Task<T> RunAsync<T>(Func<SwimEngine, MeshInstant, T> command, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var answer = new TaskCompletionSource<T>(WorkThread.CompletionOptions);
        void Run(SwimEngine engine, MeshInstant now)
        {
            try
            {
                var result = command(engine, now);
                _answers.Add(() => answer.TrySetResult(result));
            }
            catch (ArgumentException exception)
            {
                answer.TrySetException(exception); // the caller's mistake, not the loop's
            }
        }

        while (!TryPost(Run))
        {
            ObjectDisposedException.ThrowIf(_inbox.IsClosed, typeof(MeshNode));
            await Task.Delay(_retry, cancellationToken).ConfigureAwait(WorkThread.IsCurrent);
        }

        var first = await Task.WhenAny(answer.Task, _ended.Task).WaitAsync(cancellationToken).ConfigureAwait(WorkThread.IsCurrent);
        ObjectDisposedException.ThrowIf(first != answer.Task, typeof(MeshNode));
        return await answer.Task.ConfigureAwait(false);
    }

    public void Dispose()
    {
        _inbox.Close();
        if (_thread.IsAlive)
        {
            _thread.Join();
        }

        _joined.TrySetException(new ObjectDisposedException(nameof(MeshLoop), "The node stopped before it had joined."));
        _left.TrySetResult();
        _ended.TrySetResult();
        _ = _joined.Task.Exception;
    }

    private void Run()
    {
        LogStarted(_engine.Self.Id.ToString(), _engine.Self.Generation.Value, _engine.Self.Address.ToString());
        try
        {
            while (_inbox.Wait(UntilDeadline()))
            {
                RunIteration();
            }
        }
        catch (Exception exception)
        {
            // A bug in the engine. Membership stops, and other members will declare this node dead.
            _failed = true;
            LogFailed(exception);
            _inbox.Close();
            _left.TrySetResult();
            _ended.TrySetResult();
        }
    }

    private TimeSpan UntilDeadline()
    {
        _due = _engine.NextDeadline;
        Volatile.Write(ref _wakeAt, _due?.Nanoseconds ?? long.MaxValue);
        return _due is { } deadline ? Max(deadline - Now(), TimeSpan.Zero) : Timeout.InfiniteTimeSpan;
    }

    private void RunIteration()
    {
        var now = Now();
        for (var taken = 0; taken < BatchLimit && _inbox.TryTake(out var input); taken++)
        {
            Apply(input, now);
        }

        // Before Advance, which may suspect other members: if this process was slow, their silence may be its own fault.
        Observe(now);
        _engine.ObserveTraffic(_bytesReceived);
        _engine.Advance(now);
        Drain(now);

        // Last, so that a caller that has its result finds the change in the members and key-values.
        _answers.ForEach(static answer => answer());
        _answers.Clear();
    }

    /// <summary>Reports delays of this process since the last turn to the engine: a node that was late itself must not accuse others.</summary>
    private void Observe(MeshInstant now)
    {
        var late = _due is { } due && now > due ? now - due : TimeSpan.Zero;
        var paused = GC.GetTotalPauseDuration();
        var gcPause = paused - _gcPaused;
        _gcPaused = paused;
        var poolDelay = TimeSpan.FromTicks(Interlocked.Exchange(ref _poolDelay, 0));
        if (late > TimeSpan.Zero || gcPause > TimeSpan.Zero || poolDelay > TimeSpan.Zero)
        {
            _engine.Observe(now, new RuntimePressure(late, gcPause, poolDelay));
        }
    }

    private void Apply(in LoopInput input, MeshInstant now)
    {
        if (input.Buffer is { } buffer)
        {
            if (input.IsTransfer)
            {
                _engine.ReceiveTransfer(now, input.From, buffer.AsSpan(0, input.Length));
            }
            else
            {
                _engine.Receive(now, input.From, buffer.AsSpan(0, input.Length));
            }
        }
        else
        {
            input.Command!(_engine, now);
        }
    }

    private void Drain(MeshInstant now)
    {
        // The generation first: it must be on disk, and known to the links, before a datagram carries it.
        var self = _engine.Self;
        if (self.Generation != _generation)
        {
            LogGenerationTaken(self.Generation.Value, _generation.Value);
            _generation = self.Generation;
            GenerationTaken?.Invoke(self);
        }

        while (_engine.TryDequeueDatagram(out var datagram))
        {
            _carrier.SendDatagram(datagram.Target, datagram.Address, datagram.Bytes.Span, datagram.Urgent);
        }

        while (_engine.TryDequeueTransfer(out var transfer))
        {
            _connections.SendTransfer(transfer.Target, transfer.Bytes.Span);
        }

        while (_engine.TryDequeueConflict(out var conflict))
        {
            _metrics.IdentityConflict();
            LogConflict(conflict.Member.ToString(), conflict.Generation.Value, conflict.Held.ToString(), conflict.Claimed.ToString());
        }

        DrainEvents(now);
        DrainState();
        while (_engine.TryDequeueProbe(out var probe))
        {
            if (probe.Succeeded)
            {
                _metrics.ProbeAnswered(probe.RoundTrip, probe.Indirect);
            }
        }

        if (!_knowsOlder && _engine.OlderMember is { IsDefault: false } older)
        {
            _knowsOlder = true;
            LogOlderMember(older.ToString());
        }

        if (!_knowsStranger && _engine.Stranger is { } stranger)
        {
            _knowsStranger = true;
            LogStranger(stranger.Id.ToString(), stranger.Address.ToString());
        }

        _localHealth = _engine.LocalHealth;
        _sizeFactor = _engine.SizeFactor;
        Volatile.Write(ref _slowdown, _engine.Slowdown);
        NoteExclusion(now);

        // The answer of a recorded node is enough, even if the names of the seeds no longer resolve.
        var lacksAddresses = _awaitsRecords || (_awaitsSeeds && !_hasRecorded);
        if (_engine.IsJoined && !lacksAddresses && !Joined.IsCompleted)
        {
            JoinedAt = now;
            _joined.TrySetResult();
        }

        if (_engine.HasLeft)
        {
            _left.TrySetResult();
        }
    }

    /// <summary>Logs once that other members reject this process, and once that they accept it again.</summary>
    private void NoteExclusion(MeshInstant now)
    {
        var exclusion = _engine.ExclusionAt(now);
        if (exclusion is not null && _exclusion is null)
        {
            LogExcluded(MetricTable.Label(exclusion.Held.Rank.ToString()), exclusion.Held.Generation.Value, exclusion.Address.ToString());
        }
        else if (exclusion is null && _exclusion is not null)
        {
            LogTakenBack();
        }

        _exclusion = exclusion;
    }

    private void DrainEvents(MeshInstant now)
    {
        var (self, before) = (_engine.Self, _view.Self);
        if ((self.Generation, self.Incarnation) != (before.Generation, before.Incarnation))
        {
            SelfChanged?.Invoke(self);
        }

        List<MembershipRecord>? records = null;
        while (_engine.TryDequeueEvent(out var change))
        {
            _version = change.Version;
            _metrics.Transition(change.NewStatus);
            if (change.NewStatus == MemberStatus.Suspect)
            {
                _carrier.UseFallbackPath(change.Member.Id);
            }

            CountSuspicion(change, now);
            (records ??= []).Add(new MembershipRecord(change, _wallClock.GetUtcNow()));
        }

        if (records is null)
        {
            // Forgotten members, and this node's own refutations, change the snapshot without an event.
            if (_engine.Members.Count != _view.Members.Count || !ReferenceEquals(_engine.Self, _view.Self))
            {
                _view = Snapshot();
                _log.Keep(_view);
            }

            return;
        }

        // The order matters: a reader of the snapshot finds its changes in the history, and a watcher finds at least its own change in the snapshot.
        records.ForEach(_log.Append);
        _view = Snapshot();
        _log.Keep(_view);
        foreach (var record in records)
        {
            _log.Publish(record);
            Report(record.Change);
        }
    }

    /// <summary>Counts a suspicion that has ended, and whether it was wrong.</summary>
    private void CountSuspicion(MembershipChange change, MeshInstant now)
    {
        if (IsReplaced(change.Member))
        {
            return;
        }

        var hasEnded = change.OldStatus is MemberStatus.Suspect or MemberStatus.Dead || change.NewStatus == MemberStatus.Dead;
        if (!hasEnded || change.NewStatus == change.OldStatus || _engine.AccusationsOf(change.Member.Id) is not [.., { EndedAt: { } end } last])
        {
            return;
        }

        if (change.NewStatus == MemberStatus.Alive && last.Generation == change.Member.Generation)
        {
            _metrics.FalsePositive(change.OldStatus!.Value);
        }

        if (change.OldStatus == MemberStatus.Suspect)
        {
            _metrics.SuspicionEnded(end - last.At, last.Outcome);
        }

        if (change.OldStatus != MemberStatus.Dead)
        {
            AccusationTrace.Publish(_engine.Self.Id, change.Member.Id, last, now, _wallClock.GetUtcNow());
        }
    }

    private void DrainState()
    {
        while (_engine.TryDequeueStateRefusal(out var refusal))
        {
            LogStateRefused(refusal.Key, refusal.Owner.ToString(), refusal.Bytes);
        }

        while (_engine.TryDequeueUnprovenState(out var unproven))
        {
            LogStateUnproven(unproven.Teller.ToString(), unproven.Owner.ToString());
        }

        // Unproven key-values may have been proven since, without any change of a key.
        var published = _engine.Counters.StatesProven != _statesProven;
        if (published)
        {
            _statesProven = _engine.Counters.StatesProven;
            _state.Publish([.. _engine.ClusterState]);
        }

        while (_engine.TryDequeueStateChange(out var change))
        {
            if (!published)
            {
                _state.Publish([.. _engine.ClusterState]);
                published = true;
            }

            var lost = _state.Append(change, _wallClock.GetUtcNow());
            if (lost > 0)
            {
                _metrics.Losses.Count(LossCause.WatcherFull, (long)lost);
                LogStateLost(lost);
            }
        }
    }

    private void Report(MembershipChange change)
    {
        LogChange(
            change.Member.Id.ToString(),
            change.OldStatus is { } old ? MetricTable.Label(old.ToString()) : "none",
            MetricTable.Label(change.NewStatus.ToString()),
            change.Accuser?.ToString() ?? "-",
            change.Member.Incarnation.Value,
            change.Member.Generation.Value,
            (long?)change.SinceLastAck?.TotalMilliseconds);
        if (change.NewStatus == MemberStatus.Dead)
        {
            DeclaredDead?.Invoke(change.Member);
        }

        // If the next process of that name is already known, the link belongs to it.
        if (IsReplaced(change.Member) || !_connections.TryGetLink(change.Member.Id, out var link))
        {
            return;
        }

        if (change.NewStatus is MemberStatus.Alive or MemberStatus.Suspect)
        {
            link.PeerPresent(change.Member.Generation.Value);
            return;
        }

        if (change.NewStatus == MemberStatus.Left)
        {
            link.PeerLeft();
            return;
        }

        // No more acknowledgements will come.
        link.GiveUp(FailureReason.NodeDead);
        if (_engine.SizeFactor > 1)
        {
            link.KeepAfterDeath();
        }
        else
        {
            link.Abandon();
        }
    }

    /// <summary>Returns whether a newer process has already replaced the member's. The link and the accusations then belong to the newer one.</summary>
    private bool IsReplaced(Member member) => _engine.TryGetMember(member.Id, out var held) && held.Generation > member.Generation;

    private MembershipView Snapshot()
    {
        // Kept until the wall clock is adjusted. Otherwise the times of all members would differ slightly in each snapshot.
        var (before, wall, after) = (Now(), _wallClock.GetUtcNow(), Now());
        var origin = wall - (after - MeshInstant.Zero);
        if ((origin - _clockOrigin).Duration() > _clockTolerance + (after - before))
        {
            _clockOrigin = origin;
        }

        return new(_engine.Self, [.. _engine.Members], _version, _clockOrigin);
    }

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
