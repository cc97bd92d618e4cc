using System.Diagnostics;
using Chirps.Consensus.Raft;
using Chirps.Consensus.Replication;
using DemoTools;
using RaftKv.Checking;

namespace RaftKv.Demo;

/// <summary>Runs the steps of the demo under continuous load: one process is down until it needs a snapshot, the leader is killed, and finally all acknowledged writes are read back.</summary>
internal sealed class RaftDemoRun(IReadOnlyList<RaftProcess> processes, RaftDemoPlan plan, DemoDisplay display)
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(50);

    private readonly List<KvClient> _clients = [.. Enumerable.Range(0, plan.Clients).Select(_ => new KvClient(processes))];
    private readonly List<(KvClient Client, List<(string Key, string Value)> Kept)> _kept = [];

    private int Acknowledged => _clients.Sum(client => client.Acknowledged);

    public async Task<RaftDemoResult> PlayAsync(CancellationToken cancellationToken)
    {
        display.Step($"starting {processes.Count} processes");
        await processes[0].StartAsync(null, cancellationToken);
        await Task.WhenAll(processes.Skip(1).Select(process => process.StartAsync(processes[0].Mesh, cancellationToken)));
        await Until("every group has a leader", () => Leaders().All(leader => leader is not null), cancellationToken);
        var terms = Terms();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var load = _clients.Select((client, number) => LoadAsync(client, number, ending.Token)).ToArray();
        try
        {
            await ChangesAsync("clients write and read", cancellationToken);
            var caughtUp = await FaultsAsync(cancellationToken);
            await ending.CancelAsync();
            await Task.WhenAll(load);
            return await VerifyAsync(terms, caughtUp, cancellationToken);
        }
        finally
        {
            await ending.CancelAsync();
            _clients.ForEach(client => client.Dispose());
        }
    }

    /// <summary>Kills a follower, then the leader, and restarts both.</summary>
    /// <returns>How long the follower took to catch up.</returns>
    private async Task<TimeSpan> FaultsAsync(CancellationToken cancellationToken)
    {
        var leader = Leaders().GroupBy(process => process!).MaxBy(group => group.Count())!.Key;
        var late = processes.Last(process => process != leader);
        var behind = late.Groups.ToDictionary(group => group.Group, group => group.Last);
        await late.KillAsync(cancellationToken);
        await ChangesAsync($"{late.Name} is killed; the others continue", cancellationToken);
        await Until(
            $"snapshots have passed {late.Name} in every group",
            () => processes.Where(process => process.IsRunning).All(process => process.Groups.All(group => group.Snapshot > behind[group.Group]))
                && Leaders().Exists(found => found is not null),
            cancellationToken);

        leader = Leaders().OfType<RaftProcess>().GroupBy(process => process).MaxBy(group => group.Count())!.Key;
        if (processes.Count < 5)
        {
            // With three processes, two are needed for a majority, so the killed follower must return before the leader is killed.
            var caughtUp = await RestartAsync(late, cancellationToken);
            await KillLeaderAsync(leader, cancellationToken);
            await leader.StartAsync(null, cancellationToken);
            return caughtUp;
        }

        await KillLeaderAsync(leader, cancellationToken);
        var time = await RestartAsync(late, cancellationToken);
        display.Step($"{leader.Name} restarts as a follower");
        await leader.StartAsync(null, cancellationToken);
        return time;
    }

    private async Task KillLeaderAsync(RaftProcess leader, CancellationToken cancellationToken)
    {
        display.Step($"{leader.Name}, the leader of most groups, is killed");
        await leader.KillAsync(cancellationToken);
        await Until("every group has a leader again", () => Leaders().All(found => found is not null && found != leader), cancellationToken);
        await ChangesAsync("the groups have new leaders", cancellationToken);
    }

    private async Task<TimeSpan> RestartAsync(RaftProcess late, CancellationToken cancellationToken)
    {
        display.Step($"{late.Name} restarts; the others have removed the log entries that it lacks");
        await late.StartAsync(null, cancellationToken);
        var watch = Stopwatch.StartNew();
        var goal = Commits();
        await Until($"{late.Name} has caught up by snapshot", () => late.Groups.Count > 0 && late.Groups.All(group => group.Restored > 0 && group.Applied >= goal[group.Group]), cancellationToken);
        return watch.Elapsed;
    }

    private async Task<RaftDemoResult> VerifyAsync(Dictionary<ulong, ulong> terms, TimeSpan caughtUp, CancellationToken cancellationToken)
    {
        display.Step("reading back all acknowledged writes");
        var lost = 0;
        foreach (var (client, kept) in _kept)
        {
            foreach (var (key, value) in kept)
            {
                lost += await client.GetAsync(key, cancellationToken) == value ? 0 : 1;
            }
        }

        for (var key = 0; key < plan.Keys; key++)
        {
            await _clients[0].GetAsync($"key-{key}", cancellationToken);
        }

        await Task.WhenAll(processes.Select(process => process.RefreshAsync(cancellationToken)));
        display.Refresh();
        var history = _clients.SelectMany(client => client.History).ToArray();
        var verdict = Linearizability.Check(history, out var violated);
        if (verdict != HistoryVerdict.Linearizable)
        {
            display.Step($"the history of {violated} is {verdict}");
        }

        var failovers = Terms().Aggregate(0UL, (sum, term) => sum + term.Value - terms[term.Key]);
        return new RaftDemoResult(Commits().Values.Aggregate(0UL, (sum, commit) => sum + commit), failovers, _clients.Max(client => client.Longest), caughtUp, history.Length, lost, verdict);
    }

    private async Task LoadAsync(KvClient client, int number, CancellationToken cancellationToken)
    {
        var kept = new List<(string Key, string Value)>();
        _kept.Add((client, kept));
        var random = new Random(number);
        try
        {
            for (var count = 0; ; count++)
            {
                var key = $"key-{random.Next(plan.Keys)}";
                var value = $"{number}-{count}";
                switch (random.Next(5))
                {
                    case 0:
                        await client.SwapAsync(key, await client.GetAsync(key, cancellationToken), value, cancellationToken);
                        break;
                    case 1:
                        await client.GetAsync(key, cancellationToken);
                        break;
                    case 2:
                        // This key is written only once, so its value must still be there at the end.
                        await client.PutAsync($"own-{value}", value, cancellationToken);
                        kept.Add(($"own-{value}", value));
                        break;
                    default:
                        await client.PutAsync(key, value, cancellationToken);
                        break;
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The demo has ended. The last call stays unanswered.
        }
    }

    private Task ChangesAsync(string step, CancellationToken cancellationToken)
    {
        var goal = Acknowledged + plan.ChangesPerPart;
        display.Step($"{step}: {plan.ChangesPerPart} more changes");
        return Until($"{plan.ChangesPerPart} more changes are acknowledged", () => Acknowledged >= goal, cancellationToken);
    }

    /// <summary>Returns the running leader of each group.</summary>
    private List<RaftProcess?> Leaders() => [.. Groups().Select(group => group
        .Where(one => one.Status.Role == RaftRole.Leader)
        .OrderByDescending(one => one.Status.Term)
        .Select(one => one.Process)
        .FirstOrDefault())];

    private Dictionary<ulong, ulong> Terms() => Groups().ToDictionary(group => group.Key, group => group.Max(one => one.Status.Term));

    private Dictionary<ulong, ulong> Commits() => Groups().ToDictionary(group => group.Key, group => group.Max(one => one.Status.Commit));

    private IEnumerable<IGrouping<ulong, (RaftProcess Process, GroupStatus Status)>> Groups()
        => processes.Where(process => process.IsRunning).SelectMany(process => process.Groups.Select(status => (Process: process, Status: status))).GroupBy(one => one.Status.Group);

    private async Task Until(string what, Func<bool> condition, CancellationToken cancellationToken)
    {
        var watch = Stopwatch.StartNew();
        while (true)
        {
            await Task.WhenAll(processes.Select(process => process.RefreshAsync(cancellationToken)));
            display.Refresh();
            if (processes.Any(process => process.Groups.Count > 0) && condition())
            {
                return;
            }

            if (watch.Elapsed > plan.Timeout)
            {
                throw new DemoException($"timeout after {plan.Timeout.TotalSeconds:F0} s; expected that {what}");
            }

            await Task.Delay(_pollInterval, cancellationToken);
        }
    }
}
