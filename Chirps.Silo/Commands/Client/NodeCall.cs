using System.CommandLine;
using System.Text.Json;
using Chirps.Silo.Commands.Shell;

namespace Chirps.Silo.Commands.Client;

/// <summary>One run of a command against a node: the command line, the node, and the output.</summary>
/// <param name="parsed">The command line.</param>
/// <param name="node">The node.</param>
/// <param name="json">Whether to write JSON.</param>
internal sealed class NodeCall(ParseResult parsed, NodeClient node, bool json)
{
    /// <summary>The node.</summary>
    public NodeClient Node => node;

    /// <summary>Whether the output is JSON.</summary>
    public bool Json => json;

    /// <summary>Standard output, for the result.</summary>
    public TextWriter Output => parsed.InvocationConfiguration.Output;

    /// <summary>Standard error, for remarks that are not part of the result.</summary>
    public TextWriter Error => parsed.InvocationConfiguration.Error;

    /// <summary>Whether an option was given on the command line.</summary>
    public bool IsGiven(Option option) => parsed.GetResult(option) is { Implicit: false };

    public T? Get<T>(Option<T> option) => parsed.GetValue(option);

    public T Get<T>(Argument<T> argument) => parsed.GetValue(argument)!;

    /// <summary>Writes one line of JSON.</summary>
    public void WriteJson<T>(T value)
    {
        Output.WriteLine(JsonSerializer.Serialize(value, NodeClient.Json));
        Output.Flush();
    }

    /// <summary>Requests a path, and prints the answer: unchanged for <c>--json</c>, and otherwise with a function.</summary>
    public async Task WriteAsync<T>(string path, Action<NodeCall, T> print, CancellationToken cancellationToken)
    {
        var json = await Node.GetAsync<JsonElement>(path, cancellationToken);
        if (Json)
        {
            WriteRaw(json);
        }
        else
        {
            print(this, Node.Read<T>(json));
        }
    }

    /// <summary>Writes the node's response as one line of JSON.</summary>
    public void WriteRaw(JsonElement value)
    {
        Output.WriteLine(JsonSerializer.Serialize(value, NodeClient.Json));
        Output.Flush();
    }

    /// <summary>Writes one line of text.</summary>
    public void WriteLine(string line)
    {
        Output.WriteLine(line);
        Output.Flush();
    }

    /// <summary>Writes a result as JSON if that was requested, and otherwise as a line of text.</summary>
    public void WriteResult<T>(T value, string line)
    {
        if (json)
        {
            WriteJson(value);
        }
        else
        {
            WriteLine(line);
        }
    }

    /// <summary>Asks for a confirmation at the terminal, and ends the command without one.</summary>
    public async Task ConfirmAsync(string effect, CancellationToken cancellationToken)
    {
        if (Console.IsInputRedirected)
        {
            throw new CommandException(ExitCode.Usage, $"nothing was changed: add --yes to confirm without a terminal. {effect}");
        }

        Error.Write($"{effect} Type yes to confirm: ");
        if (await CommandInput.ReadLineAsync(cancellationToken) != "yes")
        {
            throw new CommandException(ExitCode.Negative, "nothing was changed");
        }
    }
}
