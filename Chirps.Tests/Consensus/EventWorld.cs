using Chirps.Engine.Time;

namespace Chirps.Tests.Consensus;

/// <summary>Virtual time and a faulty network between numbered processes, from one seed.</summary>
internal abstract class EventWorld
{
    private readonly PriorityQueue<(Action Run, Func<bool>? If), (long Time, long Order)> _events = new();
    private readonly List<string> _trace = [];
    private readonly bool _hasLoss;
    private readonly bool _hasDelays;
    private long _order;

    protected EventWorld(ulong seed)
    {
        Random = new SeededRandom(seed);
        (_hasLoss, _hasDelays) = (Random.Next(2) == 0, Random.Next(3) == 0);
    }

    public SeededRandom Random { get; }

    public MeshInstant Now { get; private set; }

    public bool IsFaulty { get; protected set; } = true;

    public string Trace => string.Join('\n', _trace.TakeLast(80));

    /// <summary>The directions in which messages are lost.</summary>
    protected HashSet<(int From, int To)> Cut { get; } = [];

    public Guid NewId() => new(Random.Next(int.MaxValue), 0, 0, BitConverter.GetBytes(++_order));

    public void At(MeshInstant time, Action run, Func<bool>? condition = null) => _events.Enqueue((run, condition), (time.Nanoseconds, _order++));

    public void After(TimeSpan delay, Action run, Func<bool>? condition = null) => At(Now + delay, run, condition);

    /// <summary>Sends a message. While there are faults, it can be lost, delayed or duplicated.</summary>
    public void Send(int from, int to, Action arrive)
    {
        for (var copies = IsFaulty && Random.Next(20) == 0 ? 2 : 1; copies > 0; copies--)
        {
            if (!(IsFaulty && _hasLoss && Random.Next(10) == 0))
            {
                var late = IsFaulty && _hasDelays && Random.Next(10) == 0 ? Random.Next(2500) : 0;
                After(TimeSpan.FromMicroseconds(200 + Random.Next(3000)) + TimeSpan.FromMilliseconds(late), arrive, () => !Cut.Contains((from, to)));
            }
        }
    }

    public void Record(string text) => _trace.Add($"{Now} {text}");

    public void RunFor(TimeSpan time)
    {
        var end = Now + time;
        while (_events.TryPeek(out _, out var next) && next.Time <= end.Nanoseconds)
        {
            var (run, condition) = _events.Dequeue();
            Now = MeshInstant.Max(Now, new MeshInstant(next.Time));
            if (condition?.Invoke() != false)
            {
                run();
            }
        }

        Now = end;
    }

    protected void Repeat(int milliseconds, Action fault) => After(TimeSpan.FromMilliseconds(300 + Random.Next(milliseconds)), () =>
    {
        fault();
        Repeat(milliseconds, fault);
    }, () => IsFaulty);

    /// <summary>Splits the processes at random for a while, in one direction or in both.</summary>
    protected void Partition(int[] all, int millisecondsMax)
    {
        Cut.Clear();
        var side = all.Where(_ => Random.Next(2) == 0).ToHashSet();
        var isOneWay = Random.Next(3) == 0;
        foreach (var (inside, outside) in all.Where(side.Contains).SelectMany(_ => all.Where(one => !side.Contains(one)), static (inside, outside) => (inside, outside)))
        {
            Cut.Add((inside, outside));
            if (!isOneWay)
            {
                Cut.Add((outside, inside));
            }
        }

        Record($"cut off: {string.Join(',', side)}{(isOneWay ? " (one way)" : "")}");
        After(TimeSpan.FromMilliseconds(Random.Next(millisecondsMax)), Cut.Clear);
    }
}
