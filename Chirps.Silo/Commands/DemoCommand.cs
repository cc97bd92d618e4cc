using System.CommandLine;
using Chirps.Silo.Demo;

namespace Chirps.Silo.Commands;

/// <summary>Runs a mesh of real processes on this machine through a fixed scenario.</summary>
internal static class DemoCommand
{
    public static Command Make()
    {
        var nodes = new Option<int>("--nodes") { Description = "Number of processes, 2 to 20", DefaultValueFactory = _ => 3 };
        nodes.Validators.Add(result =>
        {
            if (result.Tokens.Count > 0 && (!int.TryParse(result.Tokens[0].Value, out var count) || count is < 2 or > 20))
            {
                result.AddError("--nodes takes 2 to 20.");
            }
        });
        var keep = new Option<bool>("--keep") { Description = "Keep the mesh running at the end, until Ctrl-C" };
        var command = new Command("demo", "Start a mesh on this machine and show messages, crashes, "
            + "restarts and a leave (in a checkout also: ./chirps demo raft, ./chirps demo orleans)") { nodes, keep };
        command.SetAction((parsed, cancellationToken) => DemoRun.RunAsync(parsed.GetRequiredValue(nodes), parsed.GetValue(keep), cancellationToken));
        return command;
    }
}
