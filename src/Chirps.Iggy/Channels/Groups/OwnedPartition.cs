using Chirps.Channels.Monitoring;
using Chirps.Channels.Reading;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Channels.Subscribing;
using Chirps.Iggy.Backend;

namespace Chirps.Channels.Groups;

/// <summary>A partition that this member owns. Loads and stores the progress of the group; a derived class tracks which messages are processed.</summary>
/// <remarks>The offset is stored often, as that of a consumer. The group log gets the complete progress, which an earlier owner cannot overwrite. The further one applies.</remarks>
internal abstract class OwnedPartition(ReadServices services, PartitionClaim claim) : IDisposable
{
    /// <summary>A message becomes a dead letter when its process has ended during this many recorded attempts in a row.</summary>
    public const int CrashesMax = 3;

    /// <summary>The number of attempts that are recorded first after the previous owner has failed. It cannot have been much further than its stored progress.</summary>
    public const int RecordedMax = 512;

    private const long SaveMilliseconds = 200;

    /// <summary>Progress without keys waits for the next renewal, because the offset says the same.</summary>
    private const long PlainSaveMilliseconds = 1000;

    private static readonly TimeSpan _storePause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _shortPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan _failurePause = TimeSpan.FromMilliseconds(500);

    private readonly Lock _saving = new();
    private long _savedAt = long.MinValue / 2;
    private int _savedKeys;
    private ulong? _stored;
    private volatile bool _isOffsetUnknown;

    /// <summary>Set until the group has reached the end that the partition had when it was moved.</summary>
    private GroupPosition? _moved;

    public PartitionClaim Claim => claim;

    public PartitionCursor Cursor { get; } = new(services, claim.State.Channel, (uint)claim.Partition);

    /// <summary>Where the group began or was last moved to. A move takes the partition away, so this is current once the progress is loaded.</summary>
    public SteeringRecord? Origin { get; private set; }

    protected ReadServices Services => services;

    /// <summary>Told of every change of the progress. After many messages, only the short pause precedes storing the offset.</summary>
    protected ProgressSignal Signal { get; } = new();

    /// <summary>The message that shows whether the progress still belongs to the partition.</summary>
    protected virtual ReadMark? Mark => Cursor.Newest;

    private string Name => DurableChannels.GroupPrefix + claim.State.Group;

    /// <summary>Loads the progress of the group, and retries until that succeeds.</summary>
    /// <returns><see langword="false"/> if it was stopped.</returns>
    public async Task<bool> LoadAsync(CancellationToken stopping)
    {
        var isLoaded = false;
        await services.GuardAsync("Loading progress", async () => isLoaded = await KeepLoadingAsync(stopping).ConfigureAwait(false), stopping).ConfigureAwait(false);
        return isLoaded;
    }

    /// <summary>Writes the current progress to the group log now.</summary>
    /// <returns><see langword="false"/> if the claim stopped being active first.</returns>
    public Task<bool> SaveAsync()
    {
        Save(isUrgent: true);
        return claim.FlushAsync();
    }

    /// <summary>Stores the progress after each change. When it is stopped, stores the last one and prepares the handover. Call it after <see cref="LoadAsync"/>.</summary>
    public async Task StoreAsync(CancellationToken stopping)
    {
        using var problem = services.Health.Track(ProblemKind.Progress, claim.State.Channel, claim.Partition);
        await services.GuardAsync("Storing progress", () => KeepStoringAsync(problem, stopping), stopping).ConfigureAwait(false);
        var (last, progress) = CurrentProgress();
        var isStored = await StoreOffsetAsync(last, problem).ConfigureAwait(false) && progress?.Keys.Count is null or 0;
        claim.HandOver(isStored ? null : progress);
        if (!isStored && !claim.IsFresh)
        {
            ChannelReader.LogLastNotKept(services.Log, claim.Partition, claim.State.Channel);
        }
    }

    public void Dispose() => Cursor.Dispose();

    /// <summary>Takes the progress that was loaded.</summary>
    /// <param name="done">All earlier messages are processed.</param>
    /// <param name="progress">Further progress.</param>
    /// <param name="recordBefore">Earlier messages may have ended the process of the previous owner; 0 if it has released the partition.</param>
    protected abstract void Begin(ulong done, WorkProgress? progress, ulong recordBefore);

    /// <summary>Returns the offset before which everything is processed, and the number of keys that have later messages.</summary>
    protected virtual (ulong Done, int Keys) Position() => (CurrentProgress().Done, 0);

    /// <summary>Returns the offset before which everything is processed, and the further progress if there is any.</summary>
    protected abstract (ulong Done, WorkProgress? Progress) CurrentProgress();

    /// <summary>Signals that the offsets of the partition have started again.</summary>
    protected void RestartProgress()
    {
        _isOffsetUnknown = true;
        claim.ReportChannelChange();
        Signal.Passed();
    }

    /// <summary>Reports an error of reading, and waits until the next attempt is due.</summary>
    protected Task RecoverAsync(Exception exception, Task reconnected, CancellationToken stopping)
    {
        claim.ReportFailure(exception, Cursor);
        return Cursor.RecoverAsync(exception, reconnected, stopping);
    }

    private async Task<bool> KeepLoadingAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var reconnected = services.ServerChanged;
            try
            {
                var store = services.Source.Required();
                var steering = await services.Steering.FindAsync(store, claim.State.Channel, claim.State.Group, stopping).ConfigureAwait(false);
                if (!steering.Paused)
                {
                    Origin = steering;
                    await LoadOnceAsync(store, steering.Position, stopping).ConfigureAwait(false);
                    return true;
                }

                // The member has missed the pause.
                claim.ReportChannelChange();
                await services.PauseAsync(_failurePause, [], stopping).ConfigureAwait(false);
            }
            catch (Exception exception)
            {
                await RecoverAsync(exception, reconnected, stopping).ConfigureAwait(false);
            }
        }

        return false;
    }

    private async Task KeepStoringAsync(DurableProblem problem, CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            var (changed, many) = (Signal.Next, Signal.ManyFinished);
            var (done, isSaved) = Save(isUrgent: false);
            if (!await StoreOffsetAsync(done, problem).ConfigureAwait(false))
            {
                await services.PauseAsync(_failurePause, [claim.Changed.Next], stopping).ConfigureAwait(false);
                continue;
            }

            if (isSaved)
            {
                await changed.WaitAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await services.PauseAsync(_shortPause, [], stopping).ConfigureAwait(false);
            await services.PauseAsync(_storePause - _shortPause, [many], stopping).ConfigureAwait(false);
        }
    }

    /// <exception cref="StoreException">The server cannot be reached or refused a request.</exception>
    private async Task LoadOnceAsync(IChannelStore store, GroupPosition? position, CancellationToken cancellationToken)
    {
        var (state, partition) = (claim.State, (uint)claim.Partition);
        Cursor.Begin();
        var (stored, progress, moved) = await GroupProgress.LoadAsync(store, state.Channel, state.Group, partition, state.Progress, position, cancellationToken).ConfigureAwait(false);
        var retries = new OlderRetries(store, state.Channel, state.Group, partition);
        if (await retries.ExistAsync(cancellationToken).ConfigureAwait(false))
        {
            if (await retries.ReadAsync(cancellationToken).ConfigureAwait(false) is { } older && older.Next > (progress?.Next ?? 0))
            {
                progress = older;
                claim.Save(older, 0);
            }

            if (await claim.FlushAsync().ConfigureAwait(false))
            {
                await retries.DeleteAsync(cancellationToken).ConfigureAwait(false);
            }
        }

        // Without progress, the group is where it began, so that what has expired since is reported. The position can be that of a former channel.
        var began = position?.Partitions.ElementAtOrDefault(claim.Partition).From ?? 0;
        var done = stored ?? (progress is null && began > 0 ? Math.Min(began, await Cursor.OldestAsync(store, cancellationToken).ConfigureAwait(false)) : 0);
        var recordBefore = state.Unclean ? await Cursor.FetchEndAsync(store, cancellationToken).ConfigureAwait(false) : 0;
        Begin(done, progress, recordBefore);

        // After a move, the offset of the group may be that of a former owner.
        (_stored, _moved) = (moved is null ? done : null, moved);
    }

    /// <summary>Takes the progress and saves it in one step, so that older progress never replaces newer one.</summary>
    private (ulong Done, bool IsSaved) Save(bool isUrgent)
    {
        lock (_saving)
        {
            var (done, keys) = Position();
            if (!isUrgent && services.Now - _savedAt < WorkProgress.SaveInterval(Math.Min(keys, _savedKeys)))
            {
                return (done, false);
            }

            if (CurrentProgress().Progress is { } progress)
            {
                var delay = progress.Keys.Count == 0 ? PlainSaveMilliseconds : SaveMilliseconds;
                claim.Save(progress, isUrgent ? 0 : delay);
                (_savedAt, _savedKeys) = (services.Now, progress.Keys.Count);
            }

            return (done, true);
        }
    }

    /// <returns>Whether the server has the offset.</returns>
    private async Task<bool> StoreOffsetAsync(ulong done, DurableProblem problem)
    {
        if (_isOffsetUnknown)
        {
            (_isOffsetUnknown, _stored) = (false, null);
        }

        if (_stored == done)
        {
            return true;
        }

        // Do not wait for a lost server: messages whose progress is not stored are delivered again.
        if (services.Source.Store is not { IsConnected: true } store || !claim.IsFresh || !Cursor.IsChecked(store))
        {
            return false;
        }

        try
        {
            if (_moved is { } moved)
            {
                await StoreAsAsync(moved.Reader).ConfigureAwait(false);
                if (done >= moved.Partitions[claim.Partition].End)
                {
                    _moved = null;
                }
            }

            await StoreAsAsync(Name).ConfigureAwait(false);
            _stored = done;
            problem.Clear();
            return true;
        }
        catch (Exception exception)
        {
            // Catch every exception: if storing ended, each restart would deliver all messages again.
            _stored = null;
            ChannelReader.LogNotKept(services.Log, claim.Partition, claim.State.Channel, exception.Message);
            services.Report(problem, exception);
            return false;
        }

        Task StoreAsAsync(string reader)
            => store.WithTimeout(services.ClaimTimeout).StoreProgressAsync(claim.State.Channel, (uint)claim.Partition, reader, done, Mark, CancellationToken.None);
    }
}
