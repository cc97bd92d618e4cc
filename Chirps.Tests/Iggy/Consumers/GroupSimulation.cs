using Chirps.Channels.Groups.Protocol;

namespace Chirps.Tests.Iggy.Consumers;

/// <summary>Processes with the production protocol around one log, in virtual time. Entries and reads are delayed, and processes are killed, stopped, frozen and cut off.</summary>
internal sealed class GroupSimulation(int seed)
{
    public const int Partitions = 5;
    public const long Timeout = 4000;

    private const long Tick = 20;

    private readonly Random _random = new(seed);
    private readonly List<byte[]> _log = [];
    private readonly PriorityQueue<Append, (long At, int Order)> _arriving = new();
    private readonly List<Append> _unreplicated = [];
    private readonly ulong[] _newestEpoch = new ulong[Partitions];
    private readonly GroupState _state = new();
    private int _names;
    private int _firstRetained;
    private long _replicatesAt;

    public long Now { get; private set; }

    /// <summary>Whether entries are sometimes lost, repeated or late by seconds.</summary>
    public bool IsLossy { get; set; }

    /// <summary>The session that its node has announced as blocked.</summary>
    public string? BlockedSession { get; set; }

    /// <summary>Works on the grants of a process, at its time. By default, they are saved and released at random.</summary>
    public Action<Process, long>? Work { get; init; }

    public List<Process> Processes { get; } = [];

    /// <summary>The largest number of entries that a process has read to reach the end of the log after its start.</summary>
    public int LongestLoad { get; private set; }

    public int LogLength => _log.Count;

    public int LargestEntry => _log.Max(static entry => entry.Length);

    /// <summary>Whether each partition is worked on.</summary>
    public bool IsServed => Processes.SelectMany(process => process.Active(Now)).Count() == Partitions;

    /// <param name="timeout">The timeout of its session.</param>
    /// <param name="mesh">If set, it joins only members of that mesh.</param>
    public Process Start(long timeout = Timeout, string? mesh = null)
    {
        var member = new LocalMember("jobs", "workers", $"{mesh ?? "member"}-{++_names}") { Partitions = Partitions, IsKeptOut = mesh is not null };
        member.MayJoin = mesh is null ? null : first => first.StartsWith(mesh, StringComparison.Ordinal);
        var protocol = new GroupParticipant(timeout, () => $"{_random.Next():x}-{++_names}") { IsBlocked = session => session == BlockedSession };
        var process = new Process(protocol, member, _random.Next(1_000_000));
        process.Protocol.Add(member);
        Processes.Add(process);
        return process;
    }

    /// <summary>Applies one random fault.</summary>
    public void Disturb()
    {
        var process = Processes[_random.Next(Processes.Count)];
        var until = Now + _random.Next(12_000);
        switch (_random.Next(8))
        {
            case 0 when !process.Member.IsLeaving:
                Processes.Remove(process);
                Start(timeout: _random.Next(2) == 0 ? Timeout : 2 * Timeout);
                break;
            case 1 when !process.Member.IsLeaving:
                process.Member.IsLeaving = true;
                Start();
                break;
            case 2:
                process.FrozenUntil = until;
                break;
            case 3:
                process.DeafUntil = until;
                break;
            case 4:
                process.MuteUntil = until;
                break;
            case 5:
                CutAll(until);
                break;
            case 6:
                process.Member.Declined[_random.Next(Partitions)] = until + process.ClockOffset;
                break;
            default:
                // Retention removes the log up to here, perhaps with its snapshot.
                if (_random.Next(4) == 0)
                {
                    _firstRetained = Math.Max(0, _log.Count - 1);
                }

                break;
        }
    }

    /// <summary>For a time, the store shows new entries to readers, but confirms none. A database does that while its standbys are lost.</summary>
    public void StopReplicating(long until) => _replicatesAt = until;

    /// <summary>Continues on a server without the unconfirmed entries. A reader notices it if it has read one of them.</summary>
    public void FailOver()
    {
        _log.RemoveRange(_log.Count - _unreplicated.Count, _unreplicated.Count);
        (_replicatesAt, _firstRetained) = (0, Math.Min(_firstRetained, Math.Max(0, _log.Count - 1)));
        _unreplicated.Clear();
        Processes.ForEach(process => (process.HasReadLost, process.HasFailedOver) = (process.HasReadLost || process.Next > _log.Count, true));
    }

    public GroupState StateAtEnd()
    {
        while (_state.Next < (ulong)_log.Count)
        {
            _state.Apply(_state.Next, GroupEntry.Parse(_log[(int)_state.Next]));
        }

        return _state;
    }

    public void CutAll(long until) => Processes.ForEach(process => process.DeafUntil = process.MuteUntil = until);

    /// <summary>Runs, and checks after each step that no partition has two owners and that owners follow the order of their epochs.</summary>
    /// <returns>The time that has passed.</returns>
    public long Run(long longest, Func<bool>? until = null)
    {
        var start = Now;
        while (Now - start < longest && until?.Invoke() != true)
        {
            Now += Tick;
            while (_arriving.TryPeek(out _, out var due) && due.At <= Now)
            {
                _unreplicated.Add(_arriving.Dequeue());
                _log.Add(_unreplicated[^1].Entry.ToBytes());
            }

            if (_replicatesAt <= Now)
            {
                _unreplicated.ForEach(static append => append.Sender.Confirmed.Enqueue(append.Entry));
                _unreplicated.Clear();
            }

            foreach (var process in Processes.Where(process => process.FrozenUntil <= Now))
            {
                Step(process);
            }

            Processes.RemoveAll(static process => process.Protocol.Members.Count == 0);
            Check();
        }

        return Now - start;
    }

    private void Check()
    {
        // A frozen process counts too: it may wake up at any moment. So does a revoked partition, whose handlers may still run.
        foreach (var owners in Processes.SelectMany(process => process.Owned(Now)).GroupBy(static grant => grant.Claim.Partition))
        {
            var claim = Assert.Single(owners).Claim;
            Assert.True(claim.Epoch >= _newestEpoch[claim.Partition], $"at {Now}, partition {claim.Partition} went back to an older owner");
            _newestEpoch[claim.Partition] = claim.Epoch;
        }
    }

    private void Step(Process process)
    {
        var now = Now + process.ClockOffset;
        if (process.DeafUntil <= Now && _random.Next(3) > 0)
        {
            Read(process, now);
        }

        while (process.DeafUntil <= Now && _random.Next(3) > 0 && process.Confirmed.TryDequeue(out var confirmed))
        {
            if (!IsLossy || _random.Next(20) > 0)
            {
                process.Protocol.Acknowledge(confirmed);
            }
        }

        (Work ?? WorkAtRandom)(process, now);
        if (process.HasFailedOver && process.MuteUntil <= Now)
        {
            process.HasFailedOver = false;
            process.Protocol.FailOver();
        }

        if (process.Protocol.TakeEntry(now) is { } entry && process.MuteUntil <= Now)
        {
            var copies = IsLossy && _random.Next(10) == 0 ? _random.Next(3) : 1;
            for (; copies > 0; copies--)
            {
                _arriving.Enqueue(new Append(process, entry), (Now + _random.Next(IsLossy && _random.Next(10) == 0 ? 8000 : 40), ++_names));
            }
        }
    }

    private void WorkAtRandom(Process process, long now)
    {
        foreach (var grant in process.Member.Grants.Values.Where(static grant => !grant.IsReleased))
        {
            if (grant.IsRevoked && _random.Next(5) == 0)
            {
                grant.Release(_random.Next(2) == 0 ? grant.Progress : null);
            }
            else if (_random.Next(50) == 0)
            {
                grant.Save($"{Now}", now + 200);
            }
        }
    }

    private void Read(Process process, long now)
    {
        if (process.HasReadLost)
        {
            process.Protocol.Unload();
            (process.Next, process.HasReadLost) = (null, false);
        }

        if (process.Next is null)
        {
            var last = _log.Count > 0 ? GroupEntry.Parse(_log[^1]) : null;
            var start = last?.StartOf((ulong)_log.Count - 1);
            var state = start is null ? new GroupState() : null;
            if ((int?)start >= _firstRetained && (int?)start < _log.Count) // an entry that arrives after a failover can name a lost one
            {
                state = GroupState.StartingAt(start!.Value, GroupEntry.Parse(_log[(int)start]));
            }

            process.Protocol.Load(now, state);
            process.Next = (int?)state?.Next ?? _log.Count;
            LongestLoad = Math.Max(LongestLoad, _log.Count - process.Next.Value);
        }

        if (process.Next < _firstRetained)
        {
            process.Protocol.Load(now, state: null);
            process.Next = _firstRetained;
        }

        for (; process.Next < _log.Count; process.Next++)
        {
            var bytes = _log[process.Next.Value];
            process.Protocol.Apply(now, (ulong)process.Next, GroupEntry.Parse(bytes), bytes.Length);
        }
    }

    private sealed record Append(Process Sender, GroupEntry Entry);

    /// <summary>A process with one member. Its clock has another origin than those of the others.</summary>
    internal sealed record Process(GroupParticipant Protocol, LocalMember Member, long ClockOffset)
    {
        public int? Next { get; set; }

        /// <summary>Whether it has read entries that the store has lost since.</summary>
        public bool HasReadLost { get; set; }

        /// <summary>Whether its next connection leads to another server.</summary>
        public bool HasFailedOver { get; set; }

        /// <summary>The answers of the store that are on their way.</summary>
        public Queue<GroupEntry> Confirmed { get; } = new();

        public long FrozenUntil { get; set; }

        public long DeafUntil { get; set; }

        public long MuteUntil { get; set; }

        public IEnumerable<Grant> Owned(long now) => Member.Grants.Values.Where(grant => grant is { IsLost: false, IsReleased: false } && now + ClockOffset < Protocol.FreshUntil);

        public IEnumerable<Grant> Active(long now) => Owned(now).Where(static grant => !grant.IsRevoked);
    }
}
