using System.Diagnostics;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Storage;
using Chirps.Engine.Membership;
using Chirps.Engine.Time;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Replication;

/// <summary>
/// Runs the replicas of several groups on one node. In each group, the replicas of different nodes agree on a state (Raft). All groups share one thread, one log and the transport.
/// </summary>
/// <typeparam name="TState">The state that the groups agree on.</typeparam>
public sealed partial class RaftNode<TState> : IAsyncDisposable
    where TState : class, IReplicatedState<TState>, new()
{
    /// <summary>The maximum number of inputs before the cores are flushed. More inputs make larger batches but delay the answers.</summary>
    private const int InputsMax = 4096;

    /// <summary>An upper bound for the bytes that the transport adds to a message.</summary>
    private const int TransportBytes = 256 + VoterAddress.HeaderBytes;

    /// <summary>The maximum time between two iterations of the loop.</summary>
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(1);

    private readonly RaftNodeOptions _options;
    private readonly ILogger _logger;
    private readonly RaftMetrics? _metrics;
    private readonly VoterAddress _address;
    private readonly SortedDictionary<ulong, Replica<TState>> _replicas = [];
    private readonly SharedLog _log;
    private readonly Lock _gate = new();
    private readonly AutoResetEvent _wake = new(initialState: false); // never disposed: a caller of Post may set it after the thread has ended
    private readonly CancellationTokenSource _stopping = new();
    private readonly FieldWriter _writer = new();
    private readonly HashSet<Replica<TState>> _touched = [];
    private readonly RaftPeerFeed _peers;
    private readonly Thread _thread;
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private List<Action<MeshInstant>> _inputs = [];
    private bool _ended;
    private bool _isDisposed;
    private IReadOnlyList<GroupStatus> _status = [];
    private ulong _reads;

    /// <summary>Restores the stored state and starts the replicas.</summary>
    /// <param name="transport">The transport of the mesh.</param>
    /// <param name="options">The options.</param>
    /// <param name="logger">Receives the messages for operators.</param>
    /// <exception cref="InvalidDataException">The stored data is damaged.</exception>
    /// <exception cref="IOException">The disk failed, or another process has the log open.</exception>
    public RaftNode(IRaftTransport transport, RaftNodeOptions options, ILogger logger)
        : this(transport, options, logger, null)
    {
    }

    /// <param name="transport">The transport of the mesh.</param>
    /// <param name="options">The options.</param>
    /// <param name="logger">Receives the messages for operators.</param>
    /// <param name="hook">Additional work of the replica of group 1.</param>
    internal RaftNode(IRaftTransport transport, RaftNodeOptions options, ILogger logger, IReplicaHook<TState>? hook)
    {
        ArgumentNullException.ThrowIfNull(transport);
        ArgumentNullException.ThrowIfNull(options);
        (_options, _logger, Self) = (options, logger.Guarded(), new VoterId(transport.Self, options.DiskId));
        _metrics = (transport as RaftTransport)?.Metrics;
        _address = new VoterAddress(options.DiskId, options.Origin);
        CommandBytesMax = options.MessageBytes - TransportBytes - EnvelopeBytes();
        var images = new SortedDictionary<ulong, GroupImage>();
        var directory = StoredLog.DirectoryIn(options.DataDirectory);
        if (RaftFiles.FindLostLog(options.DataDirectory) is { } damage)
        {
            throw damage.ToException();
        }

        _log = new SharedLog(directory, images, Stored, Failed, options.LogFileBytes);
        if (_log.TornBytes > 0)
        {
            LogTorn(_log.TornBytes, directory);
        }

        try
        {
            Recover(images, hook);
            foreach (var replica in _replicas.Values)
            {
                if (options.TakesOver)
                {
                    Touch(replica).Core.TakeOver(Now());
                }

                replica.Transport = transport.Open(options.FirstNumber + replica.Group, new RaftGroupOptions { Arrived = _ => Arrived(replica), Snapshots = new SnapshotSink<TState>(this, replica) });
            }

            _peers = transport.WatchPeers();
            _thread = new Thread(RunThread) { IsBackground = true, Name = "chirps-raft" };
            _thread.Start();
        }
        catch
        {
            foreach (var replica in _replicas.Values)
            {
                replica.Transport?.Dispose();
            }

            _peers?.Dispose();
            _log.Dispose();
            throw;
        }

        _ = Task.Run(FollowHintsAsync);
    }

    /// <summary>This voter.</summary>
    public VoterId Self { get; }

    /// <summary>Writes and checks the header of each message.</summary>
    internal VoterAddress Address => _address;

    /// <summary>A recent status of the replicas.</summary>
    public IReadOnlyList<GroupStatus> Status => Volatile.Read(ref _status);

    /// <summary>The number of log syncs, and of the requests that they stored.</summary>
    public (long Syncs, long Requests) LogWork => (_log.Syncs, _log.Requests);

    /// <summary>Called with the group for each heartbeat that arrives from a leader, for measurements.</summary>
    internal Action<ulong>? HeartbeatArrived { get; set; }

    /// <summary>The maximum size of a command in bytes.</summary>
    public int CommandBytesMax { get; }

    /// <summary>Completes with the reason when the disk has failed, or after an unexpected error. The node then stops taking part, and the other voters elect a new leader. Dispose the node.</summary>
    public Task<Exception> Failure => _failure.Task;

    /// <summary>Proposes a command, which is copied before this returns. Completes when the result is known, or can no longer be known by this replica.</summary>
    public Task<Answer> ProposeAsync(ulong group, ReadOnlyMemory<byte> command)
    {
        // The log keeps it for slower followers, also after the answer. A command that is too long is only measured.
        var kept = command.Length > CommandBytesMax ? command : command.ToArray();
        return AskAsync(group, (_, replica, answer) => Propose(replica, kept, answer));
    }

    /// <summary>Reads the state. The result is at least as recent as the call.</summary>
    /// <param name="group">The number of the group.</param>
    /// <param name="read">Reads the state on the loop thread, before the call returns <see cref="AnswerKind.Value"/>. Not called for any other answer. If it throws, so does the task.</param>
    public Task<Answer> ReadAsync(ulong group, Action<TState> read) => ReadAsync(group, null, read);

    /// <summary>Adds or removes a voter. The answer reports whether the change is committed.</summary>
    public Task<Answer> ChangeAsync(ulong group, VoterId member, bool joins) => AskAsync(group, (_, replica, answer) =>
    {
        var voters = replica.Core.Configuration;
        var change = joins ? 1 : -1;
        var count = voters.Voters.Count + (voters.Contains(member) == joins ? 0 : change);
        if (replica.Core.Role == RaftRole.Leader && count is 0 or > Configuration.VotersMax)
        {
            answer.TrySetResult(new Answer(AnswerKind.Refused, Leader: Self.Node));
        }
        else if (replica.Core.TryChange(joins ? voters.With(member) : voters.Without(member), out var index))
        {
            replica.Proposals[index] = (replica.Core.Term, answer);
        }
        else
        {
            Decline(replica, answer);
        }
    });

    /// <inheritdoc cref="ReadAsync(ulong, Action{TState})" />
    /// <param name="group">The number of the group.</param>
    /// <param name="first">Called with the current instant on the loop thread before the read starts. Returns <see langword="false"/> to refuse it.</param>
    /// <param name="read">Reads the state.</param>
    internal Task<Answer> ReadAsync(ulong group, Func<MeshInstant, bool>? first, Action<TState> read) => AskAsync(group, (now, replica, answer) =>
    {
        if (first?.Invoke(now) == false)
        {
            answer.TrySetResult(new Answer(AnswerKind.Refused));
        }
        else if (replica.Core.TryRead(++_reads))
        {
            replica.Reads[_reads] = (read, answer);
        }
        else
        {
            Decline(replica, answer);
        }
    });

    /// <summary>Runs an action on the loop thread with the current state of a replica.</summary>
    /// <returns><see langword="false"/> if the node has stopped.</returns>
    internal bool Post(ulong group, Action<MeshInstant, RaftCore, TState> action) => Post(_replicas[group], now =>
    {
        var replica = Touch(_replicas[group]);
        action(now, replica.Core, replica.State);
    });

    /// <summary>Starts an election in a group now, unless this replica leads it.</summary>
    public void Campaign(ulong group) => Post(Find(group), now => Touch(_replicas[group]).Core.Campaign(now));

    /// <summary>Hands leadership of a group over to another voter. Call it before the node shuts down, so that the group need not wait for the election timeout.</summary>
    /// <returns><see cref="AnswerKind.NotLeader"/> with the current leader; <see cref="AnswerKind.Busy"/> if no other voter took over.</returns>
    public Task<Answer> ResignAsync(ulong group) => AskAsync(group, static (now, replica, answer) =>
    {
        if (replica.Core.TryResign(now))
        {
            replica.Resigning.Add(answer);
        }
        else
        {
            Decline(replica, answer);
        }
    });

    /// <summary>Stores a snapshot of a group now.</summary>
    public void StoreSnapshot(ulong group) => Post(Find(group), _ =>
    {
        try
        {
            BeginSnapshot(_replicas[group]);
        }
        catch (StateException failure)
        {
            Stop(_replicas[group], failure);
        }
    });

    /// <summary>Stops without notifying the other voters, which elect a new leader after a timeout.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _isDisposed, true))
        {
            return;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        _wake.Set();
        _thread.Join();
        foreach (var replica in _replicas.Values)
        {
            replica.Transport.Dispose();
        }

        // The caller may move or reopen the directory next, so a running snapshot must end first.
        await _snapshotting.WaitAsync(SnapshotEndMilliseconds).ConfigureAwait(false);
        _peers.Dispose();
        _log.Dispose();
        _stopping.Dispose();
    }

    /// <summary>Returns the current instant for the cores.</summary>
    private static MeshInstant Now() => new((long)(Stopwatch.GetTimestamp() * (1e9 / Stopwatch.Frequency)));

    private static void Decline(Replica<TState> replica, TaskCompletionSource<Answer> answer)
    {
        var kind = replica.Core.Role == RaftRole.Leader ? AnswerKind.Busy : AnswerKind.NotLeader;
        answer.TrySetResult(replica.Failure is null
            ? new Answer(kind, default, replica.Core.Leader.Node, replica.Core.Term)
            : new Answer(AnswerKind.NotLeader) { Failure = replica.Failure });
    }

    /// <summary>Returns the size of an Append with one entry, without the data of the entry.</summary>
    private static int EnvelopeBytes()
    {
        var writer = new FieldWriter();
        RaftCodec.Write(writer, new RaftMessage(MessageKind.Append, 1) { Entries = [new LogEntry(1, 1, EntryKind.Command, default)] });
        return writer.Length;
    }

    private void Recover(SortedDictionary<ulong, GroupImage> images, IReplicaHook<TState>? hook)
    {
        var random = new SeededRandom(BitConverter.ToUInt64(Guid.NewGuid().ToByteArray()));
        var initial = new Configuration(_options.Voters);
        // Entries share an Append up to this size. The limit leaves space for the header of each entry in the message.
        var settings = _options.Raft with { AppendBytes = Math.Min(_options.Raft.AppendBytes, _options.MessageBytes / 4) };
        for (var group = 1UL; group <= (ulong)_options.Groups; group++)
        {
            var image = images.GetValueOrDefault(group) ?? new GroupImage();
            var log = image.ToLog(initial);
            var files = new SnapshotFiles<TState>(SnapshotFile.DirectoryIn(_options.DataDirectory, group));
            var replica = new Replica<TState>(group, new RaftCore(Self, settings, image.Hard, log, random.Split(group), Now()), new TState(), files)
            {
                Hook = group == 1 ? hook : null,
                SnapshotAt = Now(),
            };
            _replicas[group] = replica;
            try
            {
                if (log.Snapshot.Index > 0)
                {
                    replica.State = files.Read(log.Snapshot.Index);
                }
            }
            catch (StateException failure)
            {
                replica.Applied = 0;
                PostStop(replica, failure);
            }
        }
    }

    private Replica<TState> Find(ulong group)
        => _replicas.GetValueOrDefault(group) ?? throw new ArgumentOutOfRangeException(nameof(group), group, $"The groups are numbered from 1 to {_replicas.Count}.");

    private Task<Answer> AskAsync(ulong group, Action<MeshInstant, Replica<TState>, TaskCompletionSource<Answer>> ask)
    {
        var answer = new TaskCompletionSource<Answer>(TaskCreationOptions.RunContinuationsAsynchronously);
        return _replicas.TryGetValue(group, out var replica) && Post(now => Ask(now, replica))
            ? answer.Task
            : Task.FromResult(new Answer(AnswerKind.NotLeader));

        void Ask(MeshInstant now, Replica<TState> replica)
        {
            if (replica.Failure is null)
            {
                ask(now, Touch(replica), answer);
            }
            else
            {
                Decline(replica, answer);
            }
        }
    }

    /// <summary>Runs an action on the loop thread, unless the replica has stopped by then.</summary>
    /// <returns><see langword="false"/> if the loop has ended.</returns>
    private bool Post(Replica<TState> replica, Action<MeshInstant> input) => Post(now =>
    {
        if (replica.Failure is null)
        {
            input(now);
        }
    });

    /// <summary>Runs an action on the loop thread.</summary>
    /// <returns><see langword="false"/> if the loop has ended.</returns>
    private bool Post(Action<MeshInstant> input)
    {
        lock (_gate)
        {
            if (_ended)
            {
                return false;
            }

            _inputs.Add(input);
        }

        _wake.Set();
        return true;
    }

    private Replica<TState> Touch(Replica<TState> replica)
    {
        _touched.Add(replica);
        return replica;
    }

    /// <summary>Called on a transport thread when messages of a group are waiting.</summary>
    private void Arrived(Replica<TState> replica)
    {
        if (replica.TryMarkReady())
        {
            Post(replica, now => Receive(now, replica));
        }
    }

    /// <summary>Called on the log's thread when requests are on disk.</summary>
    private void Stored(IReadOnlyList<(ulong Group, PersistRequest Request)> requests) => Post(now =>
    {
        foreach (var (group, request) in requests)
        {
            var replica = Touch(_replicas[group]);
            if (replica.Failure is not null)
            {
                replica.IsCopyingEntries &= !request.HasAllEntries;
                continue;
            }

            replica.Core.Persisted(now, request);
            foreach (var outbound in request.MessagesAfterPersist)
            {
                Send(replica, outbound);
            }

            if (request.Snapshot is { } snapshot)
            {
                RemoveSnapshots(replica, snapshot.Index);
            }
        }
    });

    /// <summary>Ends the loop, and with it the heartbeats: a replica that cannot store anything must not lead.</summary>
    private void Failed(Exception exception)
    {
        if (_failure.TrySetResult(exception))
        {
            LogDiskFailed(exception);
            _wake.Set();
        }
    }

    private void RunThread()
    {
        Action end = End; // the heap may be full later
        try
        {
            Run();
        }
        catch (Exception exception)
        {
            // The replicas may be in the middle of a step, so they must not continue.
            Failed(exception);
        }

        GuardedWork.TryRun(end, _logger);
    }

    private void Run()
    {
        var next = Now();
        while (!_stopping.IsCancellationRequested && !_failure.Task.IsCompleted)
        {
            var wait = next - Now();
            if (wait > TimeSpan.Zero && IsIdle())
            {
                _wake.WaitOne(wait);
            }

            var now = Now();
            Take(now);
            next = now + _longestWait;
            foreach (var replica in _replicas.Values)
            {
                if (replica.Failure is not null)
                {
                    ReleaseOldFiles(replica);
                    continue;
                }

                if (replica.Core.NextDeadline <= now || replica.HookAt <= now || _touched.Contains(replica))
                {
                    replica.Core.Advance(now);
                    replica.HookAt = replica.Hook?.Advance(now, replica.Core, replica.State) ?? MeshInstant.Never;
                    Settle(now, replica);
                }

                next = MeshInstant.Min(next, MeshInstant.Min(replica.Core.NextDeadline, replica.HookAt));
            }

            _touched.Clear();
            Publish(now);
        }
    }

    /// <summary>Ends the loop: rejects new inputs and completes all pending requests. Nothing is sent or stored afterwards.</summary>
    private void End()
    {
        lock (_gate)
        {
            _ended = true;
        }

        while (!IsIdle())
        {
            Take(Now());
        }

        foreach (var replica in _replicas.Values)
        {
            Abandon(replica);
        }

        Volatile.Write(ref _status, []);
    }

    private bool IsIdle()
    {
        lock (_gate)
        {
            return _inputs.Count == 0;
        }
    }

    private void Take(MeshInstant now)
    {
        List<Action<MeshInstant>> inputs;
        lock (_gate)
        {
            if (_inputs.Count <= InputsMax)
            {
                (inputs, _inputs) = (_inputs, []);
            }
            else
            {
                inputs = _inputs[..InputsMax];
                _inputs.RemoveRange(0, InputsMax);
            }
        }

        foreach (var input in inputs)
        {
            input(now);
        }
    }

    private async Task FollowHintsAsync()
    {
        try
        {
            while (await _peers.NextAsync(_stopping.Token).ConfigureAwait(false) is { } hint)
            {
                if (!hint.IsUp)
                {
                    // Only a hint: voters that still hear the leader deny the pre-vote.
                    Post(now => Suspect(now, hint.Peer));
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The node is stopping.
        }
    }

    private void Suspect(MeshInstant now, MemberId peer)
    {
        foreach (var replica in _replicas.Values.Where(replica => replica.Failure is null && replica.Core.Leader.Node == peer))
        {
            Touch(replica).Core.Campaign(now);
        }
    }
}
