using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Core;
using Chirps.Channels.Reading;
using Chirps.Channels.Steering;
using Chirps.Channels.Stores;
using Chirps.Iggy.Channels;
using Chirps.Iggy.Protocol;

namespace Chirps.Channels.Feeds;

/// <summary>A partition that a feed reads for a group while it owns it. Tracks the items that were taken from the feed, and stores the progress. Thread-safe.</summary>
/// <param name="services">The services of the readers.</param>
/// <param name="claim">The partition.</param>
/// <param name="earliest">The reader has already processed the messages before this offset.</param>
internal sealed class SharedPartition(ReadServices services, PartitionClaim claim, ulong earliest) : OwnedPartition(services, claim)
{
    private readonly Lock _gate = new();
    private readonly ChangeSignal _returned = new();
    private ulong _done;
    private WorkProgress? _last;
    private int _taken;
    private volatile bool _isReleased;

    // After a failure of the previous owner, attempts before this offset are recorded first, so that the next owner counts them as crashes.
    private ulong _recordBefore;
    private KeyProgress _crashed; // the message at the start, and how often it has ended a process
    private ChannelItem? _recorded;
    private bool _isRunning; // whether the recorded attempt has not returned
    private Task<bool>? _saving;

    /// <summary>The offset to start reading at.</summary>
    public ulong Start { get; private set; }

    public OpenCalls Calls => field ??= Services.CallsOf(Claim.State.Channel, Claim.State.Group);

    /// <summary>Whether a delivery that was started may continue.</summary>
    public bool IsOwned => !_isReleased && Claim.IsFresh;

    /// <summary>Whether items were taken and are neither finished nor returned.</summary>
    public bool HasTaken => Volatile.Read(ref _taken) > 0;

    /// <summary>The last finished message. The feed reads ahead, so its newest one may be from after the partition was emptied.</summary>
    protected override ReadMark? Mark
    {
        get
        {
            lock (_gate)
            {
                return _last is { } last ? new ReadMark(last.Next - 1, last.StoredAt) : base.Mark;
            }
        }
    }

    /// <summary>Returns how many processes in a row have ended while they handled an item.</summary>
    public int CrashesOf(ChannelItem item) => item.Offset == _crashed.From ? _crashed.Crashes : 0;

    /// <summary>Whether an item may have ended the process of the previous owner.</summary>
    public bool MustRecord(ChannelItem item) => item.Gap is null && (item.Offset < _recordBefore || CrashesOf(item) > 0);

    /// <summary>Returns whether the group log has the attempt for an item. If not, starts to write it. One call at a time.</summary>
    /// <param name="item">The next item.</param>
    /// <param name="written">Called when it is worth asking again.</param>
    public bool TryRecord(ChannelItem item, Action written)
    {
        if (ReferenceEquals(_recorded, item) && _saving is not { IsCompletedSuccessfully: true, Result: false })
        {
            return _saving!.IsCompleted;
        }

        lock (_gate)
        {
            (_recorded, _isRunning) = (item, true);
        }

        _saving = SaveAsync();
        _ = _saving.ContinueWith(_ => written(), TaskScheduler.Default);
        return false;
    }

    /// <summary>Records that the handler has returned with an error, so that its process has survived the item.</summary>
    public void Fail(ChannelItem item)
    {
        lock (_gate)
        {
            if (ReferenceEquals(_recorded, item))
            {
                (_isRunning, _crashed) = (false, default);
                Signal.Passed();
            }
        }
    }

    /// <summary>Records that an item was taken from the feed.</summary>
    public void Take() => Interlocked.Increment(ref _taken);

    /// <summary>Records that a taken item is processed, and with it all earlier ones.</summary>
    public void Finish(ChannelItem item)
    {
        lock (_gate)
        {
            _done = item.Gap?.First ?? item.Offset + 1;
            _last = item.Gap is null ? new WorkProgress(_done, IggyTime.ToMicroseconds(item.StoredAt), []) : null;
            _recorded = null;
        }

        if (item.Gap is { } gap && gap.First < gap.Wanted)
        {
            (_recordBefore, _crashed) = (0, default);
            RestartProgress();
        }

        Signal.Finished();
        Return();
    }

    /// <summary>Records that a taken item is left to the next owner.</summary>
    public void Return()
    {
        Interlocked.Decrement(ref _taken);
        _returned.Raise();
    }

    /// <summary>Waits until all taken items are finished or returned, or the partition is lost.</summary>
    public async Task DrainAsync(TimeSpan timeout, CancellationToken stopping)
    {
        for (var since = Services.Time.GetTimestamp(); ;)
        {
            Task[] changes = [_returned.Next, Claim.Changed.Next];
            var left = timeout - Services.Time.GetElapsedTime(since);
            if (!HasTaken || Claim.IsLost || left <= TimeSpan.Zero || stopping.IsCancellationRequested)
            {
                _isReleased = true;
                return;
            }

            await Waits.ForAnyAsync(changes, left, Services.Time, stopping).ConfigureAwait(false);
        }
    }

    protected override void Begin(ulong done, WorkProgress? progress, ulong recordBefore)
    {
        _done = Start = Math.Max(earliest, Math.Max(done, progress?.Done ?? 0));
        _crashed = progress?.Keys.FirstOrDefault(key => key.From == Start) ?? default;
        _recordBefore = Math.Min(recordBefore, Start + RecordedMax);
    }

    protected override (ulong Done, WorkProgress? Progress) CurrentProgress()
    {
        lock (_gate)
        {
            if (_recorded is not { } item)
            {
                return (_done, _last);
            }

            // An attempt that ends with the release of the partition was no crash.
            var crashes = CrashesOf(item) + (_isRunning && !_isReleased ? 1 : 0);
            return (_done, new WorkProgress(item.Offset + 1, IggyTime.ToMicroseconds(item.StoredAt), [new KeyProgress(PartitionWork.KeyOf(item.Header), item.Offset, crashes, crashes)]));
        }
    }
}
