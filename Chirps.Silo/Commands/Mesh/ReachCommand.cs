using System.CommandLine;
using Chirps.Hosting;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Shows the round-trip times between all members. Each member measures its own.</summary>
internal static class ReachCommand
{
    /// <summary>The most members that are shown as a matrix; a larger one is unreadable.</summary>
    private const int MatrixMax = 12;

    /// <summary>How many of the slowest connections of a large mesh are shown.</summary>
    private const int SlowestShown = 10;

    public static Command Make(NodeAccess access) => access.Serve(new Command("reach", "Test the connections between all members and show their round-trip times"), async (call, cancellationToken) =>
    {
        var views = await call.Node.GetAsync<List<ReachView>>("/api/reach", cancellationToken);
        views.Sort(static (left, right) => string.CompareOrdinal(left.From.Value, right.From.Value));
        if (call.Json)
        {
            views.ForEach(call.WriteJson);
        }
        else
        {
            Print(call, views);
        }

        return views.TrueForAll(static view => view.Problem is null && view.To.All(static one => one.RttMilliseconds is not null)) ? ExitCode.Ok : ExitCode.Negative;
    });

    private static void Print(NodeCall call, List<ReachView> views)
    {
        var pairs = views.SelectMany(static view => view.To.Select(one => (view.From, To: one.Member, Rtt: one.RttMilliseconds))).ToArray();
        if (views.Count < 2)
        {
            call.WriteLine("There are no other members.");
            return;
        }

        if (views.Count <= MatrixMax)
        {
            PrintMatrix(call.Output, views);
        }
        else
        {
            var table = new TextTable(new("FROM"), new("TO"), new("ROUND TRIP", IsNumber: true));
            foreach (var (from, to, rtt) in pairs.Where(static pair => pair.Rtt is null)
                .Concat(pairs.Where(static pair => pair.Rtt is not null).OrderByDescending(static pair => pair.Rtt).Take(SlowestShown)))
            {
                table.Add((from.Value, null), (to, null), Cell(rtt));
            }

            table.Print(call.Output);
        }

        foreach (var view in views.Where(static view => view.Problem is not null))
        {
            call.WriteLine($"{view.From}: no result, because {view.Problem}.");
        }

        var working = pairs.Where(static pair => pair.Rtt is not null).OrderByDescending(static pair => pair.Rtt).ToArray();
        call.WriteLine(
            $"{working.Length} of {pairs.Length} paths work{(working is [var slowest, ..] ? $"; the slowest is {slowest.From} to {slowest.To} at {DisplayFormat.Milliseconds(slowest.Rtt)}" : "")}.");
    }

    private static void PrintMatrix(TextWriter output, List<ReachView> views)
    {
        var table = new TextTable([new("FROM"), .. views.Select(static view => new TextTable.Column($"TO {view.From}", IsNumber: true))]);
        foreach (var view in views)
        {
            var found = view.To.ToDictionary(static one => one.Member, static one => one.RttMilliseconds, StringComparer.Ordinal);
            table.Add([(view.From.Value, null), .. views.Select(other => other == view || !found.TryGetValue(other.From.Value, out var rtt) ? ("-", null) : Cell(rtt))]);
        }

        table.Print(output);
    }

    private static (string, string?) Cell(double? rtt) => rtt is null ? ("unreachable", "red") : (DisplayFormat.Milliseconds(rtt), null);
}
