using System.CommandLine;
using Chirps.Hosting.Http;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Shell;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>Shared by commands that follow a stream.</summary>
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
    /// <param name="cancellationToken">Canceled by a signal.</param>
    public static Task<int> RunAsync(NodeCall call, string path, int? count, Action begin, Func<MessageEvent, Task> take, CancellationToken cancellationToken)
        => FollowAsync(count, stop => ReadAsync(call, path, count, begin, take, stop), cancellationToken);

    /// <summary>Runs a reader that waits for new items, until a signal arrives or the output is closed. A signal is the normal end only if there is no count to reach.</summary>
    public static async Task<int> FollowAsync(int? count, Func<CancellationToken, Task<int>> read, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, StandardOutput.WatchReader());
        try
        {
            return await read(stop.Token);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            return count is null ? ExitCode.Ok : ExitCode.Interrupted;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            return ExitCode.OutputClosed;
        }
    }

    private static async Task<int> ReadAsync(NodeCall call, string path, int? count, Action begin, Func<MessageEvent, Task> take, CancellationToken cancellationToken)
    {
        var taken = 0;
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
            if (StandardOutput.HasFailed)
            {
                return ExitCode.OutputClosed;
            }

            if (taken == count)
            {
                return ExitCode.Ok;
            }
        }

        throw new CommandException(ExitCode.Unreachable, "the node closed the stream; it is stopping or has stopped");
    }
}
