using System.Globalization;
using Chirps.Benchmarks.Network;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>Sequences of events that a seed chooses, with their nodes and the pauses between them. The seed repeats the sequence, not the timing of the processes.</summary>
internal static class RandomCases
{
    private const string Prefix = "random-";
    private const int Length = 4;

    private static readonly (string Name, Func<Deployment, Node, Task> RunAsync, string? Missing)[] _events =
    [
        .. NamedCases.OnOneNode,
        ("rolling", static (deployment, _) => deployment.RollAsync(), null),
        ("new-names", static (deployment, _) => deployment.ReplaceAsync(deployment.Nodes[1]), null), // the first node has the durable messages
        ("scale", static async (deployment, _) => await deployment.RemoveAsync((await deployment.ScaleUpAsync(1))[0]), null),
        ("restart-all", static (deployment, _) => deployment.RestartAllAsync(), null),
        ("kill-all", static (deployment, _) => deployment.KillAllAsync(), null),
        ("no-udp", static (deployment, _) => deployment.OutageOfUdpAsync(), NetworkLab.Missing),
    ];

    public static FaultCase? Find(string name)
        => name.StartsWith(Prefix, StringComparison.Ordinal) && int.TryParse(name.AsSpan(Prefix.Length), CultureInfo.InvariantCulture, out var seed) ? Of(seed) : null;

    /// <summary>Returns the sequence of a seed, without the events that this machine cannot cause.</summary>
    public static FaultCase Of(int seed)
    {
        var random = new Random(seed);
        var steps = Enumerable.Range(0, Length)
            .Select(_ => (Event: _events[random.Next(_events.Length)], Node: random.Next(3), Pause: random.NextDouble() * 3))
            .Where(static step => step.Event.Missing is null)
            .ToArray();
        return new FaultCase($"{Prefix}{seed}", RunAsync) { Includes = [.. steps.Select(static step => step.Event.Name)] };

        async Task RunAsync(Deployment deployment)
        {
            foreach (var (happening, node, pause) in steps)
            {
                // The next event may meet workloads that are still recovering, but never a node that is not ready.
                await deployment.ReadyAsync(deployment.Nodes);
                await deployment.WaitAsync(pause);
                await happening.RunAsync(deployment, deployment.Nodes[node]);
            }
        }
    }
}
