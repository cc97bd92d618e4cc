using System.Diagnostics.CodeAnalysis;
using Chirps.Channels.Groups;
using Chirps.Channels.Groups.Core;
using Chirps.Channels.Groups.Protocol;
using Chirps.Channels.Retries;
using Chirps.Iggy.Protocol;

namespace Chirps.Tests.Iggy.Consumers;

/// <summary>One process of a <see cref="DeliverySimulation"/>. It does for the core what <see cref="GroupConsumer"/> does, without threads.</summary>
internal sealed class SimulatedConsumer(DeliverySimulation world, GroupSimulation.Process process)
{
    private const int Batch = 256;
    private const int ReadsPerStep = 4;
    private const int AttemptsPerStep = 200;

    private readonly ConsumerCore _core = new(world.Settings);
    private readonly ClaimTimeouts _timeouts = new(GroupSimulation.Timeout);
    private readonly Dictionary<Grant, Owned> _owned = [];
    private long _now;
    private long _watchAt;
    private long _busyAt;

    public GroupSimulation.Process Process => process;

    public List<Run> Runs { get; } = [];

    /// <summary>If set, another process replaces it.</summary>
    public bool HasCrashed { get; set; }

    /// <summary>Whether all its handlers throw.</summary>
    public bool IsBroken { get; set; }

    public bool IsNew { get; set; }

    public bool IsDegraded { get; private set; }

    /// <summary>The size of the largest progress that it has saved.</summary>
    public int ProgressBytes { get; private set; }

    private bool HasStore => process.DeafUntil <= world.Now;

    private bool IsFresh => _now < process.Protocol.FreshUntil;

    /// <summary>Returns since when it has served each partition with a free place.</summary>
    public IEnumerable<(int Partition, long Since)> IdleSince() => _owned.Values.Select(owned => (owned.Grant.Claim.Partition, Math.Max(_busyAt, owned.UnservedAt)));

    public void Step(long now)
    {
        _now = now;
        FollowClaims();
        foreach (var owned in _owned.Values.Where(_ => HasStore))
        {
            Read(owned);
        }

        for (var budget = AttemptsPerStep; budget > 0 && !HasCrashed && Work() is > 0 and var ended; budget -= ended)
        {
            // Handlers that take no time follow each other within the step.
        }

        if (now >= _watchAt)
        {
            var findings = _core.Watch(now);
            (_watchAt, IsDegraded) = (now + ConsumerCore.WatchMilliseconds, findings.IsFailing || findings.HasNoPlace || findings.IsLate);
            if (findings.HasSlowHandlers)
            {
                _timeouts.Keep(now);
            }
        }

        // A message on its last chance takes all places.
        var isBusy = Runs.Count >= world.Settings.Concurrency || Runs.Exists(static run => run.Attempt.IsLastChance) || _owned.Values.Any(static owned => owned.HasLastChance);
        if (isBusy)
        {
            _busyAt = world.Now;
        }

        foreach (var owned in _owned.Values.Where(_ => !HasCrashed).ToArray())
        {
            Store(owned);
        }
    }

    private void FollowClaims()
    {
        foreach (var grant in process.Member.Grants.Values.Where(grant => !grant.IsReleased && HasStore && !_owned.ContainsKey(grant)))
        {
            var partition = world.Partitions[grant.Claim.Partition];
            var progress = WorkProgress.Parse(grant.Claim.Progress);
            var last = partition.Jobs.ElementAtOrDefault((int?)progress?.Next - 1 ?? -1);
            var isValid = last is not null && IggyTime.ToMicroseconds(last.Message.StoredAt) == progress!.StoredAt && grant.Claim.Progress != partition.Replaced;
            var owned = _owned[grant] = new Owned(this, grant) { Losses = partition.Losses.Count, UnservedAt = world.Now };
            var recordBefore = grant.Claim.Unclean ? (ulong)partition.Jobs.Count : 0;
            owned.Work.Begin(_now, partition.Stored, isValid ? progress : null, recordBefore);
            _core.Add(owned);
        }

        foreach (var owned in _owned.Values.Where(owned => owned.Tokens is not null && (owned.Grant.IsLost || !IsFresh)))
        {
            owned.Tokens!.Cancel();
            owned.Tokens = null;
            if (!owned.Grant.IsLost)
            {
                _timeouts.Lapsed(process.Protocol.FreshUntil, process.Protocol.Timeout, poolDelay: 0, Runs.Exists(run => run is { IsCanceled: true, Job: not null }));
            }
        }

        _timeouts.Observe(_now, poolDelay: 0);
        _timeouts.ObserveSession(_now, process.Protocol.Timeout);
        process.Protocol.NextTimeout = _timeouts.Current;
    }

    private void Read(Owned owned)
    {
        var (partition, work) = (world.Partitions[owned.Grant.Claim.Partition], owned.Work);
        var first = partition.Losses.Skip(owned.Losses).DefaultIfEmpty(ulong.MaxValue).Min();
        if (first < work.Next)
        {
            work.Begin(_now, Math.Min(first, work.Done));
        }

        owned.Losses = partition.Losses.Count;
        for (var reads = 0; reads < ReadsPerStep && (work.Next < (ulong)partition.Jobs.Count || work.NeedsRefill) && work.TakeRead(_now, Batch) is var (from, count); reads++)
        {
            var bytes = 0L;
            ConsumedMessage[] messages = [.. partition.Jobs.Skip((int)from).Take(count).TakeWhile(job => (bytes += job.Bytes) <= PartitionWork.BytesMax).Select(static job => job.Message)];
            world.Reads += messages.Length;
            work.Add(_now, from, messages, from + (ulong)messages.Length);
            Assert.True(work.Cached is { Count: <= PartitionWork.CachedMax + Batch, Bytes: <= 2 * PartitionWork.BytesMax }, $"{work.Cached} in memory");
        }
    }

    /// <returns>The number of attempts that have ended.</returns>
    private int Work()
    {
        StartAll();
        foreach (var run in Runs.Where(static run => run is { Job: null, IsSaved: true, Partition.MayServe: true, Attempt.HasCrashedTooOften: false }))
        {
            run.Job = world.Begin(run.Attempt.Message, run.Attempt.Key.IsGone || run.Partition.Losses < world.Partitions[run.Attempt.Message.Partition].Losses.Count);
            run.EndsAt = _now + run.Job.Takes;
        }

        foreach (var run in Runs.Where(run => run is { Attempt: { IsLastChance: true, Key.IsRecorded: true }, Job.Kind: not JobKind.CrashesProcess } && run.EndsAt <= _now))
        {
            run.Attempt.Key.Acquit();
            run.SaveVersion = Save(run.Partition, at: _now);
        }

        var ended = Runs.FindAll(HasEnded);
        foreach (var run in ended.Where(_ => !HasCrashed))
        {
            Runs.Remove(run);
            End(run);
            StartAll();
        }

        return ended.Count;
    }

    private bool HasEnded(Run run) => run.Job is null
        ? !run.Partition.MayServe || run.Attempt.HasCrashedTooOften
        : run.IsCanceled || (run.EndsAt <= _now && (run.IsSaved || !run.Partition.MayServe));

    private void StartAll()
    {
        while (_core.TryStart(_now) is { } attempt)
        {
            var owned = (Owned)attempt.Partition;
            attempt.Token = (owned.Tokens ??= new()).Token;
            Runs.Add(new Run(attempt, owned));
            if (attempt.MustRecord && !attempt.HasCrashedTooOften)
            {
                attempt.Key.IsRecorded = true;
                Runs[^1].SaveVersion = Save(owned, at: _now);
            }
        }
    }

    private void End(Run run)
    {
        var attempt = run.Attempt;
        if (run.IsCanceled || (run.Job is null && !attempt.HasCrashedTooOften))
        {
            _core.Retry(attempt, _now);
        }
        else if (run.Job?.Kind == JobKind.CrashesProcess)
        {
            HasCrashed = true;
        }
        else if ((run.Job is null ? new CrashedHandlerException(attempt.Crashes) : world.End(run.Job, this)) is { } failure)
        {
            Fail(attempt, failure);
        }
        else
        {
            _core.Finish(attempt, isHandled: true, _now);
        }
    }

    private void Fail(Attempt attempt, Exception failure)
    {
        var verdict = _core.Fail(attempt, world.Settings.Retry.ChoiceFor(failure), process.Member.IsLeaving, _now, world.Random.NextDouble());
        if (_core.Declines(attempt, _now))
        {
            process.Member.DeclineAll(_now + PartitionClaim.DeclineMilliseconds);
        }

        if (verdict.Kind == VerdictKind.GiveUp)
        {
            world.GiveUp(attempt.Message, failure);
            _core.Finish(attempt, isHandled: false, _now);
        }
        else
        {
            _core.Retry(attempt, _now + (long)verdict.Pause.TotalMilliseconds);
        }
    }

    private void Store(Owned owned)
    {
        var partition = world.Partitions[owned.Grant.Claim.Partition];
        owned.Work.IsLeaving = process.Member.IsLeaving;
        if (owned.IsRevoked || !owned.MayServe || !HasStore)
        {
            owned.UnservedAt = world.Now;
        }

        var (cancels, isReleased) = owned.IsRevoked ? _core.HandOver(owned, _now) : default;
        if (cancels)
        {
            owned.Tokens?.Cancel();
        }

        if (IsFresh && HasStore && !owned.Grant.IsLost && owned.Losses == partition.Losses.Count && (isReleased || _now >= owned.StoreAt))
        {
            (partition.Stored, owned.StoreAt) = (owned.Work.Done, _now + 200);
        }

        if (isReleased || _now >= owned.SaveAt)
        {
            Save(owned, _now + 200);
        }

        if (isReleased)
        {
            owned.Grant.Release(owned.Grant.Progress);
            _owned.Remove(owned.Grant);
        }

        if (!owned.IsRevoked || owned.IsStillAssigned)
        {
            owned.WantedAt = _now;
        }

        // A handler that ignores its token is left behind after 5 s, which the check of each second notices up to 2 s later.
        Assert.True(_now - owned.WantedAt <= world.Settings.HandoverTimeout.TotalMilliseconds + 7000, $"at {world.Now}, a handover does not end");
    }

    /// <returns>The version of the progress.</returns>
    private long Save(Owned owned, long at)
    {
        if (owned.Work.Progress(_now) is { } progress)
        {
            owned.Grant.Save(progress.ToString(), at);
            owned.SaveAt = _now + Math.Max(500, WorkProgress.SaveInterval(progress.Keys.Count));
            ProgressBytes = Math.Max(ProgressBytes, owned.Grant.Progress!.Length);
        }

        return owned.Grant.Version;
    }

    /// <summary>An attempt. It has no job until its handler has begun.</summary>
    internal sealed record Run(Attempt Attempt, Owned Partition)
    {
        public Job? Job { get; set; }

        public long SaveVersion { get; set; }

        public bool IsSaved => SaveVersion <= Partition.Grant.SavedVersion;

        public long EndsAt { get; set; }

        public bool IsCanceled => Attempt.Token.IsCancellationRequested && Job?.Kind != JobKind.IgnoresToken;
    }

    [SuppressMessage("Design", "CA1001", Justification = "Its token sources have no timers.")]
    internal sealed class Owned(SimulatedConsumer member, Grant grant) : IClaimedPartition
    {
        public Grant Grant => grant;

        public PartitionWork Work { get; } = new(static () => { });

        public bool MayServe => member.IsFresh && grant is { IsLost: false, IsReleased: false } && member.Process.Member.WantsPartitions;

        public bool IsRevoked => grant.IsRevoked;

        public bool IsStillAssigned => grant is { IsAssigned: true, IsLost: false };

        public bool HasLastChance => Work.Keys.Count < PartitionWork.CachedMax && Work.Keys.Any(static key => key.Crashes == OwnedPartition.CrashesMax - 1);

        public CancellationTokenSource? Tokens { get; set; }

        /// <summary>How many losses of the store it has noticed.</summary>
        public int Losses { get; set; }

        public long SaveAt { get; set; }

        public long StoreAt { get; set; }

        public long UnservedAt { get; set; }

        public long WantedAt { get; set; } = member._now;
    }
}
