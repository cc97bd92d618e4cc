using System.CommandLine;
using System.CommandLine.Invocation;
using System.CommandLine.Parsing;
using Chirps.Consensus.Http;
using Chirps.Node;
using Chirps.Silo.Commands.Certs;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Completion;
using Chirps.Silo.Commands.Configuration;
using Chirps.Silo.Commands.Data;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Durable;
using Chirps.Silo.Commands.Iggy;
using Chirps.Silo.Commands.Keys;
using Chirps.Silo.Commands.Leases;
using Chirps.Silo.Commands.Mesh;
using Chirps.Silo.Commands.Postgres;
using Chirps.Silo.Commands.Shell;
using Chirps.Silo.Configuration;

namespace Chirps.Silo.Commands;

/// <summary>All commands of the program.</summary>
internal static class CommandTree
{
    /// <summary>How long a command may take to shut down after a signal. A node leaves the mesh in this time.</summary>
    /// <remarks>Only a shutdown that hangs reaches it: the host gives up after 30 seconds, and service managers have their own limit.</remarks>
    public static TimeSpan ShutdownTimeout { get; } = TimeSpan.FromMinutes(1);

    /// <summary>The commands that work without the rest of the tree, in the order of the help.</summary>
    internal static OrderedDictionary<string, Func<NodeAccess, Command>> Commands { get; } = new()
    {
        ["run"] = static _ => RunCommand.Make(),
        ["demo"] = static _ => DemoCommand.Make(),
        ["test"] = static _ => CheckoutCommands.MakeTest(),
        ["bench"] = static _ => CheckoutCommands.MakeBench(),
        ["status"] = StatusCommand.Make,
        ["members"] = MembersCommand.Make,
        ["watch"] = WatchCommand.Make,
        ["send"] = SendCommand.Make,
        ["broadcast"] = BroadcastCommand.Make,
        ["emit"] = EmitCommand.Make,
        ["ask"] = AskCommand.Make,
        ["reach"] = ReachCommand.Make,
        ["subscribe"] = SubscribeCommand.Make,
        ["state"] = StateCommand.Make,
        ["join"] = JoinLeaveCommands.MakeJoin,
        ["leave"] = JoinLeaveCommands.MakeLeave,
        ["publish"] = PublishCommand.Make,
        ["replay"] = ReplayCommand.Make,
        ["channels"] = ChannelsCommand.Make,
        ["lag"] = LagCommand.Make,
        ["dead"] = DeadCommand.Make,
        ["delayed"] = DelayedCommand.Make,
        ["groups"] = GroupsCommand.Make,
        ["subscriptions"] = SubscriptionsCommand.Make,
        ["lock"] = LockCommand.Make,
        ["leases"] = LeasesCommand.Make,
        ["config"] = static _ => ConfigCommand.Make(),
        ["certs"] = CertsCommand.Make,
        ["keys"] = KeysCommand.Make,
        ["iggy"] = IggyCommands.Make,
        ["postgres"] = static _ => PostgresCommands.Make(),
        ["data"] = static _ => DataCommand.Make(),
    };

    /// <summary>Creates the command tree.</summary>
    /// <param name="first">The first argument. If it names a command, the others are left out, which shortens the start.</param>
    /// <param name="access">How commands call a node; <see langword="null"/>: with the defaults.</param>
    public static Command Make(string? first = null, NodeAccess? access = null)
    {
        access ??= new NodeAccess();
        var root = new Command(HelpText.Program, "Chirps: a cluster messaging mesh. Without a command, it runs a node.");
        if (first is not null && Commands.TryGetValue(first, out var only))
        {
            root.Add(only(access));
        }
        else
        {
            foreach (var make in Commands.Values)
            {
                root.Add(make(access));
            }

            root.Add(CompletionCommand.Make());
        }

        root.TreatUnmatchedTokensAsErrors = false;
        root.Options.Add(VersionText.MakeOption());
        HelpText.AddTo(root);
        ArgumentValidation.AddTo(root);
        root.SetAction((parsed, cancellationToken) => RunOrSuggestAsync(root, parsed, cancellationToken));
        return root;
    }

    /// <summary>Parses and runs a command line.</summary>
    /// <param name="args">The arguments, without the program's name.</param>
    /// <param name="configuration">Where output goes; <see langword="null"/>: the console.</param>
    /// <param name="access">How commands call a node; <see langword="null"/>: with the defaults.</param>
    /// <param name="cancellationToken">Ends the command, as Ctrl-C does.</param>
    /// <returns>See <see cref="ExitCode"/>.</returns>
    public static async Task<int> RunAsync(IReadOnlyList<string> args, InvocationConfiguration? configuration = null, NodeAccess? access = null, CancellationToken cancellationToken = default)
    {
        configuration ??= new InvocationConfiguration();
        // Without response files: a name or a text that starts with @ is not a path.
        var parsed = CopyCommand.Parse(Make(args is [var first, ..] ? first : null, access), args, new ParserConfiguration { ResponseFileTokenReplacer = null });
        // Commands that take settings read unmatched tokens themselves. For all others, an unmatched token is an error.
        var isStray = parsed.UnmatchedTokens.Count > 0 && parsed.CommandResult.Command.TreatUnmatchedTokensAsErrors;
        if (parsed.Action is not ParseErrorAction && (!isStray || parsed.Action is HelpText))
        {
            foreach (var warning in CommandWarnings.Of(parsed))
            {
                configuration.Error.Warn(warning);
            }

            return await InvokeAsync(parsed, configuration, cancellationToken);
        }

        var path = HelpText.PathOf(parsed.CommandResult.Command);
        var hint = parsed.UnmatchedTokens.Count > 0 ? Similar.Hint(parsed.UnmatchedTokens[0], Words(parsed.CommandResult.Command)) : "";
        await configuration.Error.WriteLineAsync(DisplayFormat.Line($"{path}: {Message(parsed)}{hint} See: {path} --help"), CancellationToken.None);
        return ExitCode.Usage;
    }

    /// <summary>Runs the command. An unexpected exception is printed in full and gives <see cref="ExitCode.Failed"/>, never <see cref="ExitCode.Negative"/>.</summary>
    private static async Task<int> InvokeAsync(ParseResult parsed, InvocationConfiguration configuration, CancellationToken cancellationToken)
    {
        configuration.EnableDefaultExceptionHandler = false;
        configuration.ProcessTerminationTimeout = null;
        var name = parsed.CommandResult.Command.Name;
        var timeout = name == LockCommand.Name ? ShutdownTimeout + HoldRequest.GraceMax : ShutdownTimeout;

        // The output of a server is a log, not a result.
        var isServer = name is HelpText.Program or RunCommand.Name or ServeCommand.Name && parsed.Action == parsed.CommandResult.Command.Action;
        try
        {
            var code = await StopSignals.RunAsync(stop => parsed.InvokeAsync(configuration, stop), timeout, cancellationToken);
            return isServer ? code : StandardOutput.Confirm(code);
        }
        catch (CommandException exception)
        {
            await configuration.Error.WriteLineAsync(DisplayFormat.Line($"chirps: {exception.Message}"), CancellationToken.None);
            return exception.ExitCode;
        }
        catch (OperationCanceledException)
        {
            return ExitCode.Interrupted;
        }
        catch (Exception exception)
        {
            await configuration.Error.WriteLineAsync($"{HelpText.PathOf(parsed.CommandResult.Command)} failed: {exception}", CancellationToken.None);
            return ExitCode.Failed;
        }
    }

    /// <summary>Runs a node if no command is given. A first word without dashes is an unknown command, not a setting.</summary>
    private static async Task<int> RunOrSuggestAsync(Command root, ParseResult parsed, CancellationToken cancellationToken)
    {
        if (parsed.UnmatchedTokens is [var word, ..] && !word.StartsWith('-'))
        {
            var hint = Similar.Hint(word, root.Subcommands.Select(command => command.Name));
            await parsed.InvocationConfiguration.Error.WriteLineAsync(
                DisplayFormat.Line($"{HelpText.Program}: unknown command '{UrlSecrets.Hide(word)}'.{hint} See: {HelpText.Program} --help"), CancellationToken.None);
            return ExitCode.Usage;
        }

        await parsed.InvocationConfiguration.Error.WriteLineAsync($"Starting a node (the same as {HelpText.Program} run). Other commands: {HelpText.Program} --help", CancellationToken.None);
        return await RunCommand.RunAsync([.. parsed.UnmatchedTokens], cancellationToken, parsed.InvocationConfiguration.Error);
    }

    private static string Message(ParseResult parsed)
    {
        var command = parsed.CommandResult.Command;
        var expectsCommand = command.Subcommands.Count > 0 && command.Arguments.Count == 0;
        if (parsed.UnmatchedTokens is [var token, ..])
        {
            var word = expectsCommand ? "unknown command" : "unexpected argument";
            return $"{(token.StartsWith('-') ? "unknown option" : word)} '{UrlSecrets.Hide(token)}'.";
        }

        if (expectsCommand)
        {
            return "a command is required.";
        }

        return parsed.Errors[0].SymbolResult is ArgumentResult { Tokens.Count: 0 } missing ? $"the argument <{missing.Argument.Name}> is required." : parsed.Errors[0].Message;
    }

    private static IEnumerable<string> Words(Command command)
        => command.Subcommands.Select(one => one.Name)
            .Concat(command.Options.Select(one => one.Name))
            .Concat(command.Parents.OfType<Command>().SelectMany(parent => parent.Options.Where(one => one.Recursive)).Select(one => one.Name));
}
