using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using Chirps.Consensus.Sessions;
using Chirps.Consensus.State;
using Chirps.Consensus.Wire;
using Chirps.Node;
using Chirps.Node.Raft;

namespace Chirps.Consensus.Voting;

/// <summary>Starts and stops the replica on this node's disk. Any thread may read it; changes run one at a time, in <see cref="StepRunner"/>.</summary>
internal sealed class LocalReplica(INodeContext mesh, IRaftTransport transport, VoterDisk disk, ConsensusOptions options, TimeProvider time, ConsensusLog log)
{
    public const string FullDiskFailure = "the disk is full. This node votes again when it has room";

    public static readonly RaftSettings Settings = new() { Heartbeat = TimeSpan.FromMilliseconds(200), Election = TimeSpan.FromMilliseconds(600), InFlight = 8 };

    private const string ShortageFailure = "the process lacks memory, threads or file descriptors. This node votes again when it has them";
    private const long RestartMilliseconds = 1000;

    /// <summary>The room with which a replica starts again. With less, it would soon stop once more.</summary>
    private const int RoomBytes = 1024 * 1024;

    private long _restartAt;
    private volatile RunningReplica? _running;
    private volatile LogEndReply? _readableEnd;

    /// <summary>The replica; <see langword="null"/> if none was started.</summary>
    public RunningReplica? Running => _running;

    /// <summary>The id of this node and its disk as a voter.</summary>
    public VoterId Self => new(transport.Self, disk.DiskId);

    /// <summary>Why the stored replica could not be started, and what to do; <see langword="null"/> if it was, or there is none.</summary>
    public string? StartFailure { get; private set; }

    /// <summary>Whether a full disk has stopped the replica, or kept it from starting.</summary>
    public bool IsDiskFull => StartFailure == FullDiskFailure || _running is { Raft.HasStoppedOnFullDisk: true };

    /// <inheritdoc cref="VoterDisk.Damage" />
    public string? Damage => disk.Damage;

    /// <inheritdoc cref="Situation.IsSuspended" />
    public bool IsSuspended { get; private set; }

    /// <summary>Returns what the disk and a report of the replica say about the group.</summary>
    public VoterView ViewWith(ReplicaReport? report)
    {
        if (disk.Damage is not null)
        {
            return VoterView.OfDamaged(Self.Node, disk.Remembered);
        }

        var hasFailed = StartFailure is not null || _running is { HasFailed: true } or { Status.Failure: not null };
        return VoterView.Of(Self, disk.Origin, disk.Remembered, report?.Committed) with { Fault = hasFailed ? VoterFault.Failed : VoterFault.None };
    }

    /// <summary>Reads from the replica, without asking the others.</summary>
    /// <returns>The report; <see langword="null"/> if there is no replica, or it has stopped.</returns>
    public async Task<ReplicaReport?> ReportAsync(CancellationToken cancellationToken)
    {
        var (origin, result) = (disk.Origin, new TaskCompletionSource<ReplicaReport>(WorkThread.CompletionOptions));
        if (_running is not { } running || !running.Raft.Post(RunningReplica.Group, (now, core, state) => result.SetResult(new ReplicaReport(now, core, origin, state.Revision))))
        {
            return null;
        }

        // A replica that fails skips its inputs.
        while (!result.Task.IsCompleted && running.Status?.Failure is null && !running.HasFailed)
        {
            await ((Task)result.Task.WaitAsync(Step.LongPause, cancellationToken)).ConfigureAwait(WorkThread.IsCurrent ? WorkThread.StayQuietly : ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }

        return result.Task.IsCompleted ? await result.Task.ConfigureAwait(false) : null;
    }

    /// <summary>Returns the last entry that a recovery on this node would keep; <see langword="null"/> if it cannot recover.</summary>
    public async Task<LogEndReply?> LogEndAsync(CancellationToken cancellationToken)
        => disk.Damage is null ? (await ReportAsync(cancellationToken).ConfigureAwait(false))?.LogEnd : _readableEnd;

    /// <summary>Starts the replica on the disk, if there is one. If the disk is full, fails or is damaged, the node starts without it, and uses the other voters.</summary>
    public void OpenStored()
    {
        (IsSuspended, StartFailure) = (false, null);
        try
        {
            if (disk.Damage is { } damage)
            {
                log.LogDamaged(damage);
                _readableEnd = Salvage.Read(disk.Directory).End;
            }
            else if (!disk.Origin.IsNone && !disk.IsRecovering)
            {
                _running = Start();
            }
        }
        catch (Exception exception) when (Shortage.Explains(exception))
        {
            StartFailure = ShortageFailure;
        }
        catch (IOException exception) when (DiskSpace.IsFull(exception))
        {
            StartFailure = FullDiskFailure;
            log.LogDiskFull(disk.Directory);
        }
        catch (Exception exception) when (exception is IOException or InvalidDataException or UnauthorizedAccessException)
        {
            StartFailure = "the disk failed at the start. Repair it, and restart the process; see the log";
            log.LogNotOpened(disk.Directory, exception);
        }
    }

    /// <summary>Starts the replica from its files again if a <see cref="Shortage"/> has stopped it, or a full disk that has room again. Both can happen on all voters at once.</summary>
    public async Task RestartIfPossibleAsync()
    {
        var isShort = StartFailure == ShortageFailure || _running is { Raft.HasStoppedInShortage: true };
        if (!(isShort || IsDiskFull) || IsSuspended || BootClock.Milliseconds < _restartAt)
        {
            return;
        }

        _restartAt = BootClock.Milliseconds + RestartMilliseconds;
        if (isShort)
        {
            StartFailure = ShortageFailure;
            log.LogRestarting();
        }
        else if (HasRoom())
        {
            StartFailure = FullDiskFailure;
            log.LogHasRoom(disk.Directory);
        }
        else
        {
            return;
        }

        await StopAsync().ConfigureAwait(false);
        OpenStored();
    }

    /// <inheritdoc cref="Effect.Suspend" />
    public Task SuspendAsync()
    {
        IsSuspended = true;
        if (_running is not null)
        {
            log.LogSuperseded();
        }

        return StopAsync();
    }

    /// <inheritdoc cref="Effect.Found" />
    public void Found(Origin origin, bool isCommanded)
    {
        disk.Join(origin, founds: true);
        _running = Start();
        _running.Raft.Campaign(RunningReplica.Group);
        if (isCommanded)
        {
            log.LogFoundedByOperator(Self.Node.ToString());
        }
        else
        {
            log.LogFounded();
        }
    }

    /// <inheritdoc cref="Effect.Join" />
    public void Join(Origin origin)
    {
        if (disk.Origin.IsNone)
        {
            disk.Join(origin, founds: false);
        }

        _running ??= Start();
    }

    /// <inheritdoc cref="Effect.Recover" />
    /// <remarks>The replica serves no request until then.</remarks>
    public async Task RecoverAsync(Origin origin, CancellationToken stopping)
    {
        if (disk.Damage is not null)
        {
            var readable = Salvage.Read(disk.Directory);
            var aside = disk.ReplaceDamaged(readable, time.GetUtcNow());
            log.LogSalvaged(readable.End.Index, aside);
        }

        disk.Join(origin, disk.HasFounded, recovers: true);
        await StopAsync().ConfigureAwait(false);
        var running = Start();
        try
        {
            await running.RaiseAllAsync(stopping).ConfigureAwait(false);
            disk.Join(origin, disk.HasFounded);
        }
        catch
        {
            await running.Raft.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        _running = running;
        log.LogRecovered(Self.Node.ToString());
    }

    /// <inheritdoc cref="Effect.Retire" />
    /// <returns>The new path of the old files.</returns>
    public async Task<string> RetireAsync()
    {
        await StopAsync().ConfigureAwait(false);
        StartFailure = null;
        return disk.Retire(time.GetUtcNow());
    }

    public async Task StopAsync()
    {
        if (_running is { } running)
        {
            _running = null;
            await running.Raft.DisposeAsync().ConfigureAwait(false);
        }
    }

    private bool HasRoom()
    {
        try
        {
            // Asked first, because a probe would take the last space from others.
            if (DiskSpace.FreeBytes(disk.Directory) < RoomBytes)
            {
                return false;
            }

            DiskSpace.Probe(disk.Directory, RoomBytes);
            return true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    private RunningReplica Start()
    {
        var hook = new ConsensusHook(new SessionExpiry(options.LeaseTime), new Admission(Usage.Max(options.StoredValueBytes)), log)
        {
            RevisionFloor = disk.WasInterrupted ? RunningReplica.RevisionAt(time.GetUtcNow()) : 0,
        };
        var raft = new RaftNode<ConsensusState>(transport, new RaftNodeOptions
        {
            DataDirectory = disk.Directory,
            Voters = disk.HasFounded ? [Self] : [],
            Groups = 1,
            FirstNumber = VoterChannel.Number,
            DiskId = disk.DiskId,
            Origin = disk.Origin,
            TakesOver = disk.IsRecovering,
            Raft = Settings,
            LogFileBytes = 16 * 1024 * 1024,
            MessageBytes = VoterChannel.MessageBytesOf(mesh.Options),
        }, log.Logger, hook);
        return new RunningReplica(raft, hook, time);
    }
}
