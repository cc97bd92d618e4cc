using System.Text.Json;
using Chirps.Channels.Groups;
using Chirps.Channels.Retries;
using Chirps.Engine.Membership;
using Chirps.Iggy.Backend;

namespace Chirps.Tests.Iggy.Consumers;

internal enum JobKind
{
    Plain,
    NeedsDatabase,
    Poison,
    IgnoresToken,
    CrashesProcess,

    /// <summary>Only members of the new version can read it.</summary>
    NewType,
}

/// <summary>A message, what its handler does, and what has happened to it.</summary>
internal sealed record Job(string Key, long Takes = 0, JobKind Kind = JobKind.Plain, int Bytes = 0)
{
    public ConsumedMessage Message { get; set; } = null!;

    public Job? Previous { get; set; }

    public long PublishedAt { get; set; }

    public List<long> Starts { get; } = [];

    public long? HandledAt { get; set; }

    public bool IsDead { get; set; }

    /// <summary>Whether it is neither handled, nor a dead letter, nor lost by the store.</summary>
    public bool IsOwed { get; set; } = true;

    /// <summary>Its first failure, or that of the dead letters just before it.</summary>
    public long? FailingSince { get; set; }
}

/// <summary>A partition of the store.</summary>
internal sealed class SimulatedPartition
{
    public List<Job> Jobs { get; } = [];

    public ulong Stored { get; set; }

    /// <summary>The offsets from which the store has lost its newest messages.</summary>
    public List<ulong> Losses { get; } = [];

    /// <summary>The progress in the log that a move has replaced.</summary>
    public string? Replaced { get; set; }
}

/// <summary>
/// Members with the production core and protocol around one channel, in virtual time. It always checks that no stored offset passes an owed message, that a key has one handler and keeps its
/// order, that a message gets its retry time, that a free place does not stay idle, that handovers end, and that memory is bounded.
/// </summary>
internal sealed class DeliverySimulation
{
    /// <summary>How long a key may wait beside a free place: some reads, and one pause of an earlier message that is repeated.</summary>
    private const long IdleMilliseconds = 5000;

    private static readonly byte[] _payload = new byte[100_000];

    private readonly Dictionary<string, Job?> _newest = [];
    private readonly Dictionary<string, long> _activeAt = [];
    private long _published;
    private long _checkAt;

    public DeliverySimulation(int seed, ConsumeOptions options, int members = 1, int partitions = 4)
    {
        var retry = new RetryRule(options.Retry.FirstPause, options.Retry.LongestPause, options.Retry.Duration)
        {
            OutageExtension = options.OutageExtension ?? options.Retry.OutageExtension,
            Choose = failure => new RetryChoice(IsFinal: false, options.Retry.Decide?.Invoke(failure).Pause),
        };
        Settings = new ConsumerSettings("jobs", "workers", options.Concurrency, retry, Handle: null, GivenUp: null) { HandoverTimeout = options.HandoverTimeout };
        (Random, Partitions) = (new Random(seed), [.. Enumerable.Range(0, partitions).Select(static _ => new SimulatedPartition())]);
        Group = new GroupSimulation(seed) { Work = (process, now) => Members.Find(member => member.Process == process)!.Step(now) };
        for (; members > 0; members--)
        {
            Start();
        }

        Run(3000);
    }

    public ConsumerSettings Settings { get; }

    public Random Random { get; }

    public GroupSimulation Group { get; }

    public SimulatedPartition[] Partitions { get; }

    public List<SimulatedConsumer> Members { get; } = [];

    public List<Job> Jobs { get; } = [];

    public long Now => Group.Now;

    public long DatabaseDownUntil { get; set; }

    /// <summary>The number of messages that were read.</summary>
    public long Reads { get; set; }

    public int Owed { get; private set; }

    public SimulatedConsumer Start()
    {
        var member = new SimulatedConsumer(this, Group.Start());
        member.Process.Member.Partitions = Partitions.Length;
        Members.Add(member);
        return member;
    }

    public Job[] Publish(int count, Func<int, Job> create) => [.. Enumerable.Range(0, count).Select(number => Publish(create(number)))];

    public Job Publish(Job job)
    {
        var number = (int)DurableChannels.PartitionOf("jobs", job.Key, Partitions.Length);
        var (jobs, header) = (Partitions[number].Jobs, new DurableHeader(default, MemberId.Parse("a"), "jobs", default, OrderingKey: job.Key));
        job.Message = new ConsumedMessage(number, (ulong)jobs.Count, DateTimeOffset.UnixEpoch.AddMicroseconds(++_published), 1, header, _payload.AsMemory(0, job.Bytes));
        (job.Previous, job.PublishedAt, _newest[job.Key]) = (_newest.GetValueOrDefault(job.Key), Now, job);
        jobs.Add(job);
        Jobs.Add(job);
        Owed++;
        return job;
    }

    /// <summary>Lets the store lose the newest messages of a partition.</summary>
    public void Lose(SimulatedPartition partition, int count)
    {
        for (; count > 0 && partition.Jobs is [.., var lost]; count--)
        {
            Settle(lost);
            partition.Jobs.RemoveAt(partition.Jobs.Count - 1);
            _newest[lost.Key] = lost.Previous;
        }

        partition.Losses.Add((ulong)partition.Jobs.Count);
        partition.Stored = Math.Min(partition.Stored, (ulong)partition.Jobs.Count);
    }

    /// <summary>Pauses the group, moves it back if the pause succeeds, and resumes it.</summary>
    public void MoveBack(int count)
    {
        Run(20_000, IsPaused);
        foreach (var (number, partition) in IsPaused() ? Partitions.Index() : [])
        {
            partition.Stored = (ulong)Math.Max(0, (long)partition.Stored - count);
            partition.Replaced = Group.StateAtEnd().ClaimOf("jobs", "workers", number)?.Progress;
            foreach (var job in partition.Jobs.Skip((int)partition.Stored).Where(static job => !job.IsOwed))
            {
                job.IsOwed = true;
                Owed++;
            }
        }

        Members.ForEach(member => member.Process.Member.Partitions = Partitions.Length);

        bool IsPaused()
        {
            Members.ForEach(static member => member.Process.Member.Partitions = 0);
            return Members.TrueForAll(static member => member is { HasCrashed: false, Runs.Count: 0, Process.Member.Grants.Count: 0 }) && Group.StateAtEnd().MembersOf("jobs", "workers") is [];
        }
    }

    /// <returns>The time that has passed.</returns>
    public long Run(long longest, Func<bool>? until = null) => Group.Run(longest, () =>
    {
        foreach (var crashed in Members.FindAll(static member => member.HasCrashed))
        {
            Group.Processes.Remove(crashed.Process);
            Start();
        }

        Members.RemoveAll(member => !Group.Processes.Contains(member.Process));
        if (Now >= _checkAt)
        {
            _checkAt = Now + 1000;
            CheckWaiting();
        }

        return until?.Invoke() == true;
    });

    /// <summary>Runs until nothing is owed.</summary>
    /// <returns>The time that has passed.</returns>
    public long Finish(long longest)
    {
        var time = Run(longest, () => Owed == 0);
        Assert.True(Owed == 0, $"{Owed} messages are still owed");
        return time;
    }

    public Job Begin(ConsumedMessage message, bool isGone)
    {
        var job = JobOf(message);
        var others = Members.Where(static member => !member.HasCrashed).SelectMany(static member => member.Runs);
        Assert.False(others.Any(run => run.Job?.Key == job.Key && !run.Attempt.Token.IsCancellationRequested), $"at {Now}, {job.Key} has two handlers");
        Assert.True(isGone || !job.IsOwed || job.Previous is not { IsOwed: true }, $"at {Now}, a message of {job.Key} overtakes another one");
        job.Starts.Add(Now);
        _activeAt[job.Key] = Now;
        return job;
    }

    /// <summary>Returns the error of a handler that has come to its end.</summary>
    public Exception? End(Job job, SimulatedConsumer member)
    {
        _activeAt[job.Key] = Now;
        Exception? failure = job.Kind switch
        {
            JobKind.NewType when !member.IsNew => new UnreadableMessageException(new JsonException("Read unrecognized type discriminator id 'new'.")),
            _ when member.IsBroken || job.Kind == JobKind.Poison || (job.Kind == JobKind.NeedsDatabase && Now < DatabaseDownUntil) => new IOException(),
            _ => null,
        };
        if (failure is null)
        {
            job.HandledAt ??= Now;
            Settle(job);
        }
        else
        {
            job.FailingSince = new[] { job.FailingSince, job.Previous is { IsDead: true } dead ? dead.FailingSince : null, Now }.Min();
        }

        return failure;
    }

    public void GiveUp(ConsumedMessage message, Exception failure)
    {
        var job = JobOf(message);
        var isDue = failure is CrashedHandlerException ? job.Kind == JobKind.CrashesProcess || job.Starts.Count > 2 : Now - job.FailingSince >= Settings.Retry.Duration.TotalMilliseconds;
        Assert.True(isDue, $"at {Now}, a message of {job.Key} is given up too early");
        job.FailingSince ??= job.Previous?.FailingSince;
        (job.IsDead, _activeAt[job.Key]) = (true, Now);
        Settle(job);
    }

    private Job JobOf(ConsumedMessage message) => Jobs[(int)(message.StoredAt - DateTimeOffset.UnixEpoch).TotalMicroseconds - 1];

    private void Settle(Job job)
    {
        Owed -= job.IsOwed ? 1 : 0;
        job.IsOwed = false;
    }

    private void CheckWaiting()
    {
        Assert.All(Partitions, partition => Assert.False(partition.Jobs.Take((int)partition.Stored).Any(static job => job.IsOwed), $"at {Now}, the progress has passed an owed message"));
        foreach (var (member, number, since) in Members.SelectMany(static member => member.IdleSince().Select(one => (member, one.Partition, one.Since))))
        {
            var untried = Partitions[number].Jobs.Where(static job => job is { Starts.Count: 0, IsOwed: true, Previous: not { IsOwed: true } });
            var late = untried.FirstOrDefault(job => Now - Math.Max(since, Math.Max(job.PublishedAt, _activeAt.GetValueOrDefault(job.Key))) > IdleMilliseconds
                && !member.Runs.Exists(run => run.Job?.Key == job.Key));
            Assert.True(late is null, $"at {Now}, {late?.Key} waits although a place is free");
        }
    }
}
