using System.CommandLine;
using System.CommandLine.Parsing;
using System.Diagnostics;
using System.Text.RegularExpressions;
using Chirps.Channels.Copying;
using Chirps.Channels.Stores;
using Chirps.Iggy.Adapter;
using Chirps.Iggy.Durable;
using Chirps.Postgres;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Iggy;
using Chirps.Silo.Commands.Postgres;

namespace Chirps.Silo.Commands.Durable;

/// <summary>Copies channels between servers and embedded stores.</summary>
internal static partial class CopyCommand
{
    private const string Name = "copy";
    private const string From = "--from";
    private const string To = "--to";
    private const string Again = "The same command continues the copy";

    private static readonly TimeSpan _progressInterval = TimeSpan.FromSeconds(2);

    /// <summary>Parses a command line. Without <c>--from</c> and <c>--to</c>, the word <c>copy</c> is the name of a channel, as it was before this command existed.</summary>
    public static ParseResult Parse(Command root, IReadOnlyList<string> args, ParserConfiguration configuration)
    {
        var parsed = root.Parse(args, configuration);
        if (parsed.CommandResult is not { Command: { Name: Name } copy, Parent: CommandResult channels }
            || parsed.Action is HelpText || parsed.GetResult(From) is not null || parsed.GetResult(To) is not null)
        {
            return parsed;
        }

        channels.Command.Subcommands.Remove(copy);
        return root.Parse(args, configuration);
    }

    public static Command Make()
    {
        var from = new Option<string?>(From) { Description = "The source: a URL of Iggy or PostgreSQL, or the directory of a store that no server uses", HelpName = "url|path" };
        var to = new Option<string?>(To) { Description = "The target: a URL or a directory", HelpName = "url|path" };
        var channels = new Option<string[]>("--channel") { Description = "Copy only this channel; may be repeated", DefaultValueFactory = _ => [], HelpName = "name" };
        var readers = new Option<string[]>("--reader") { Description = "Also copy the offsets of this consumer of another program; may be repeated", DefaultValueFactory = _ => [], HelpName = "name" };
        var unread = new Option<bool>("--unread") { Description = "For a target that is in use: append the messages that some reader has not processed" };
        var (stream, json) = (OfflineCommand.StreamOption(), OfflineCommand.JsonOption());
        var schema = PostgresCommands.SchemaOption();
        from.Validators.Add(CheckLocation);
        to.Validators.Add(CheckLocation);
        channels.Validators.Add(OfflineCommand.CheckNames);
        readers.Validators.Add(OfflineCommand.CheckNames);
        var command = new Command(Name, "Copy channels and the progress of their readers to another server") { from, to, stream, schema, channels, readers, unread, json };
        return command.Running(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(from) is not { Length: > 0 } sourceLocation || parsed.GetValue(to) is not { Length: > 0 } targetLocation)
            {
                throw new CommandException(ExitCode.Usage, "specify --from and --to");
            }

            var settings = new CopySettings(parsed.GetRequiredValue(stream))
            {
                Channels = parsed.GetRequiredValue(channels),
                Readers = parsed.GetRequiredValue(readers),
                AppendsUnread = parsed.GetValue(unread),
            };
            await using var source = await OpenAsync(from.Name, sourceLocation, parsed.GetRequiredValue(schema), settings.Stream, isSource: true, cancellationToken);
            await using var target = await OpenAsync(to.Name, targetLocation, parsed.GetRequiredValue(schema), settings.Stream, isSource: false, cancellationToken);
            try
            {
                return await CopyAsync(new ChannelCopy(source, target, settings, ProgressPrinter(parsed.InvocationConfiguration.Error)),
                    parsed.InvocationConfiguration, parsed.GetValue(json), cancellationToken);
            }
            catch (ChannelException exception)
            {
                throw new CommandException(ExitCode.Negative, exception.Message);
            }
            catch (StoreException exception)
            {
                throw new CommandException(ExitCodeOf(exception), $"{exception.Message.TrimEnd('.')}. {Again}");
            }
        });
    }

    /// <summary>Refuses an address without a scheme, which would become the name of a directory. The message omits it, as it may include a password.</summary>
    private static void CheckLocation(OptionResult result)
    {
        if (result.Tokens is [{ Value: var text }] && !text.Contains("://", StringComparison.Ordinal) && !Path.IsPathRooted(text) && Address().IsMatch(text))
        {
            result.AddError($"{result.Option.Name} looks like an address. Start it with iggy:// or postgres:// for a server, or with ./ for a directory.");
        }
    }

    [GeneratedRegex("""
        ^( iggy(\+tls)?(:|//)                                        # a mistyped scheme
         | (.*;)?\s*(?i:host|server|password)\s*=                      # a connection string
         | [^/\\]*:.*@                                               # user:password@
         | ([^/\\]*:[0-9]+ | [0-9]+(\.[0-9]+){3} | localhost) /?($|[,?]) # host:port, or a host
         )
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Address();

    private static async Task<int> CopyAsync(ChannelCopy copy, InvocationConfiguration console, bool isJson, CancellationToken cancellationToken)
    {
        var isComplete = true;
        var channels = await copy.PlanAsync(cancellationToken);
        foreach (var channel in channels)
        {
            var report = await copy.CopyAsync(channel, cancellationToken);
            isComplete &= report.Damaged == 0;
            if (isJson)
            {
                OfflineCommand.WriteJson(console.Output, new { report.Channel, report.Copied, report.Damaged, report.Readers });
            }
            else
            {
                var damage = report.Damaged == 0 ? "" : $". Skipped {DisplayFormat.Count(report.Damaged, "message")}: damaged in the source";
                await console.Output.WriteLineAsync(
                    DisplayFormat.Line($"{channel}: copied {DisplayFormat.Count(report.Copied, "message")}, and the progress of {DisplayFormat.Count(report.Readers, "reader")}{damage}"),
                    CancellationToken.None);
            }

            foreach (var (reader, count) in report.Missed)
            {
                await console.Error.WriteLineAsync(
                    DisplayFormat.Line($"{channel}: {DisplayFormat.Count(count, "message")} expired in the source, and {reader} has not processed them"), CancellationToken.None);
            }

            if (report.HasOtherOffsets)
            {
                await console.Error.WriteLineAsync(
                    DisplayFormat.Line($"{channel}: the messages have other offsets in the target, so stream tokens and offsets that applications have stored are invalid"), CancellationToken.None);
            }
        }

        await copy.CopyMarksAsync(channels, cancellationToken);
        return isComplete ? ExitCode.Ok : ExitCode.Negative;
    }

    private static Action<CopyReport> ProgressPrinter(TextWriter error)
    {
        var printedAt = Stopwatch.GetTimestamp();
        return report =>
        {
            if (Stopwatch.GetElapsedTime(printedAt) >= _progressInterval)
            {
                printedAt = Stopwatch.GetTimestamp();
                error.WriteLine(DisplayFormat.Line($"{report.Channel}: {DisplayFormat.Count(report.Copied)} of {DisplayFormat.Count(report.Copied + report.Remaining)} messages"));
            }
        };
    }

    private static async Task<ICopyEndpoint> OpenAsync(string option, string location, string schema, string stream, bool isSource, CancellationToken cancellationToken)
    {
        var isPostgres = ConnectionText.IsUrl(location);
        try
        {
            return isPostgres ? await PostgresEndpoint.OpenAsync(location, schema, stream, isSource, cancellationToken) : await CopyEndpoint.OpenAsync(location, isSource, cancellationToken);
        }
        catch (Exception exception) when (FileErrors.Is(exception) || exception is FormatException or ArgumentException or InvalidDataException)
        {
            throw new CommandException(ExitCode.Usage, $"{option}: {exception.Message}");
        }
        catch (StoreException exception)
        {
            throw new CommandException(ExitCodeOf(exception), $"{option}: {exception.Message.TrimEnd('.')}. See: chirps {(isPostgres ? "postgres" : "iggy")} check");
        }
    }

    private static int ExitCodeOf(StoreException exception) => exception.IsAnswer ? ExitCode.Failed : ExitCode.Unreachable;
}
