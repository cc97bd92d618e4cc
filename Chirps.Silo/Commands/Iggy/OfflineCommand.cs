using System.CommandLine;
using System.Text.Json;
using Chirps.Silo.Commands.Client;

namespace Chirps.Silo.Commands.Iggy;

/// <summary>What the commands have in common that work on a server or a directory, without a node.</summary>
internal static class OfflineCommand
{
    public static Option<string> StreamOption()
    {
        var stream = new Option<string>("--stream")
        {
            Description = "The stream of the mesh: the name of the cluster, or Backends:Iggy:Stream",
            DefaultValueFactory = _ => "chirps",
            HelpName = "name",
        };
        stream.Validators.Add(CheckNames);
        return stream;
    }

    public static Option<bool> JsonOption() => new("--json") { Description = "Write JSON: one object per line" };

    /// <summary>Validates the names of streams, channels and readers.</summary>
    public static void CheckNames(System.CommandLine.Parsing.SymbolResult result)
    {
        if (result.Tokens.Any(static token => System.Text.Encoding.UTF8.GetByteCount(token.Value) is 0 or > byte.MaxValue))
        {
            result.AddError("A name must have 1 to 255 bytes.");
        }
    }

    /// <summary>Sets the action of a command.</summary>
    public static Command Running(this Command command, Func<ParseResult, CancellationToken, Task<int>> run)
    {
        command.SetAction(run);
        return command;
    }

    public static void WriteJson<T>(TextWriter output, T value)
    {
        output.WriteLine(JsonSerializer.Serialize(value, NodeClient.Json));
        output.Flush();
    }
}
