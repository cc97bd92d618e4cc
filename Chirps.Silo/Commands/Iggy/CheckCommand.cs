using System.CommandLine;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter.Checking;
using Chirps.Iggy.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Iggy;

/// <summary>Checks whether nodes can use an Iggy server or cluster.</summary>
internal static class CheckCommand
{
    public static Command Make()
    {
        var url = new Argument<string>("url") { Description = "The server or cluster, as in Backends:Iggy:Url" };
        var (stream, json) = (OfflineCommand.StreamOption(), OfflineCommand.JsonOption());
        return new Command("check", "Check whether nodes can use an Iggy server or cluster") { url, stream, json }.Running(async (parsed, cancellationToken) =>
        {
            var output = parsed.InvocationConfiguration.Output;
            Action<CheckResult> report = parsed.GetValue(json) ? result => OfflineCommand.WriteJson(output, result) : result => Print(output, result);
            var isUsable = await new ServerCheck(Parse(parsed.GetRequiredValue(url)), parsed.GetRequiredValue(stream), report).RunAsync(cancellationToken);
            if (!parsed.GetValue(json))
            {
                await output.WriteLineAsync(isUsable ? "Nodes can use this server." : "Nodes cannot use this server yet. Steps that depend on a failed one were not run.", CancellationToken.None);
            }

            return isUsable ? ExitCode.Ok : ExitCode.Negative;
        });
    }

    private static IggyClientOptions Parse(string url)
    {
        try
        {
            return CommandUrl.Parse(url);
        }
        catch (FormatException exception)
        {
            throw new CommandException(ExitCode.Usage, exception.Message);
        }
    }

    /// <summary>Prints the result of a step.</summary>
    public static void Print(TextWriter output, CheckResult result)
    {
        var (word, color) = result.Outcome switch
        {
            CheckOutcome.Ok => ("ok     ", "green"),
            CheckOutcome.Warning => ("warning", "yellow"),
            _ => ("FAILED ", "red"),
        };
        Terminal.WriteLine(output, "", word, color, DisplayFormat.Line($"  {result.Check}: {result.Detail}"));
        if (result.Remedy is { } remedy)
        {
            output.WriteLine(DisplayFormat.Line($"         {remedy}"));
        }
    }
}
