using System.Globalization;
using Chirps.Benchmarks.Network;
using Chirps.Faults.Lab;

namespace Chirps.Faults.Cases;

/// <summary>Sequences of events that a seed chooses, with their nodes and the pauses between them. The seed repeats the sequence, not the timing of the processes.</summary>
internal static class RandomCases
{
    private const string Prefix = "random-";
    private const int Length = 4;

    public static IReadOnlyList<Happening> Events { get; } =
    [
        .. NamedCases.OnOneNode,
        new("rolling", static (deployment, _) => deployment.RollAsync()),
        new("new-names", static (deployment, _) => deployment.ReplaceAsync(deployment.Nodes[1])), // the first node has the durable messages
        new("scale", static async (deployment, _) => await deployment.RemoveAsync((await deployment.ScaleUpAsync(1))[0])),
        new("restart-all", static (deployment, _) => deployment.RestartAllAsync()),
        new("kill-all", static (deployment, _) => deployment.KillAllAsync()),
        new("no-udp", static (deployment, _) => deployment.OutageOfUdpAsync(), NetworkLab.Missing),
    ];

    public static FaultCase? Find(string name) => SeedOf(name, Prefix) is { } seed ? Of(seed) : null;

    /// <summary>Returns the number that follows a prefix in the name of a case, if any.</summary>
    public static int? SeedOf(string name, string prefix)
        => name.StartsWith(prefix, StringComparison.Ordinal) && int.TryParse(name.AsSpan(prefix.Length), CultureInfo.InvariantCulture, out var seed) ? seed : null;

    public static FaultCase Of(int seed) => Of(Prefix, seed, Events);

    /// <summary>Returns the sequence of a seed, without the events that this machine cannot cause.</summary>
    /// <param name="prefix">The start of its name.</param>
    /// <param name="seed">The seed.</param>
    /// <param name="choices">The lists from which the steps are chosen in turn.</param>
    public static FaultCase Of(string prefix, int seed, params IReadOnlyList<Happening>[] choices)
    {
        var random = new Random(seed);
        var steps = Enumerable.Range(0, Length)
            .Select(step => choices[step % choices.Length])
            .Select(events => (Event: events[random.Next(events.Count)], Node: random.Next(3), Pause: random.NextDouble() * 3))
            .Where(static step => step.Event.Missing is null)
            .ToArray();
        return new FaultCase($"{prefix}{seed}", RunAsync) { Includes = [.. steps.Select(static step => step.Event.Name)] };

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
