using System.CommandLine;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Shared by commands that follow a stream. They end with exit code 0 on Ctrl-C or after a number of items, and with an error when the connection ends.</summary>
internal static class StreamOptions
{
    /// <summary>Creates the option to stop after a number of items.</summary>
    public static Option<int?> Count(string what)
    {
        var option = new Option<int?>("--count") { Description = $"Stop after this number of {what}", HelpName = "n" };
        option.Validators.Add(result =>
        {
            if (result.Tokens.Count > 0 && (!int.TryParse(result.Tokens[0].Value, out var count) || count < 1))
            {
                result.AddError("--count takes a number of at least 1.");
            }
        });
        return option;
    }

    /// <summary>Follows a stream of events.</summary>
    /// <param name="call">The command's run.</param>
    /// <param name="path">The stream.</param>
    /// <param name="count">Stops after this number of items; <see langword="null"/>: no limit.</param>
    /// <param name="begin">Called once, when the subscription is active.</param>
    /// <param name="take">Called for each item.</param>
    /// <param name="cancellationToken">Canceled by Ctrl-C, which counts as success.</param>
    public static async Task<int> RunAsync(NodeCall call, string path, int? count, Action begin, Func<MessageEvent, Task> take, CancellationToken cancellationToken)
    {
        var taken = 0;
        try
        {
            await foreach (var (type, data) in call.Node.MessagesAsync(path, cancellationToken))
            {
                if (type == StreamEndpoints.SubscribedEvent)
                {
                    begin();
                    continue;
                }

                if (type == StreamEndpoints.ErrorEvent)
                {
                    throw new CommandException(ExitCode.Failed, data.Fields.GetProperty("error").GetString()!);
                }

                await take(data);
                taken++;
                if (taken == count)
                {
                    return ExitCode.Ok;
                }
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return ExitCode.Ok;
        }

        throw new CommandException(ExitCode.Unreachable, "the node closed the stream; it is stopping or has stopped");
    }
}
