using System.CommandLine;
using System.Net;
using System.Net.Sockets;
using Chirps.Iggy.Embedded;
using Chirps.Iggy.Embedded.Log;
using Chirps.Node;
using Chirps.Silo.Commands.Display;
using Microsoft.Extensions.Logging.Console;

namespace Chirps.Silo.Commands.Iggy;

/// <summary>Runs the embedded server as a separate process until it is stopped.</summary>
internal static class ServeCommand
{
    /// <summary>The name of the command.</summary>
    public const string Name = "serve";

    /// <summary>The start of the line on standard output that reports, for scripts, that the server is up; its address follows.</summary>
    public const string ReadyMark = "chirps iggy ready:";

    /// <summary>The environment variable with the password, used without <c>--password-file</c>.</summary>
    public const string PasswordVariable = "CHIRPS_IGGY_PASSWORD";

    public static Command Make()
    {
        var listen = new Option<string>("--listen") { Description = "IP address and TCP port to listen on; port 0 selects a free one", DefaultValueFactory = _ => "127.0.0.1:8090" };
        listen.Validators.Add(result =>
        {
            if (result.Tokens.Count > 0 && !IPEndPoint.TryParse(result.Tokens[0].Value, out _))
            {
                result.AddError($"'{result.Tokens[0].Value}' is not an address: use 127.0.0.1:8090 or [::1]:8090.");
            }
        });
        var data = new Option<string>("--data") { Description = "Data directory", DefaultValueFactory = _ => Path.Combine("run", "iggy"), HelpName = ArgumentValidation.PathHelp };
        var durability = new Option<Durability>("--durability") { Description = "When a send is acknowledged: fsync (when it is on disk), interval or none (when the operating system has it)" };
        var interval = new Option<int>("--sync-milliseconds") { Description = "Time between disk syncs with --durability interval", DefaultValueFactory = _ => 1000 };
        interval.Validators.Add(result =>
        {
            if (result.Tokens.Count > 0 && (!int.TryParse(result.Tokens[0].Value, out var milliseconds) || milliseconds < 1))
            {
                result.AddError("--sync-milliseconds takes a number of at least 1.");
            }
        });
        var user = new Option<string>("--user") { Description = "Name of the root user", DefaultValueFactory = _ => "iggy" };
        var passwordFile = new Option<string?>("--password-file")
        {
            Description = $"File whose first line is the password (default: the environment variable {PasswordVariable})",
            HelpName = ArgumentValidation.PathHelp,
        };
        var command = new Command(Name, "Run a server that speaks the Iggy protocol") { listen, data, durability, interval, user, passwordFile };
        command.SetAction((parsed, cancellationToken) => RunAsync(
            parsed,
            () => new EmbeddedIggyOptions
            {
                Endpoint = IPEndPoint.Parse(parsed.GetRequiredValue(listen)),
                DataDirectory = parsed.GetRequiredValue(data),
                Durability = parsed.GetValue(durability),
                SyncInterval = TimeSpan.FromMilliseconds(parsed.GetValue(interval)),
                User = parsed.GetRequiredValue(user),
                Password = Password(parsed.GetValue(passwordFile)),
            },
            cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(ParseResult parsed, Func<EmbeddedIggyOptions> options, CancellationToken cancellationToken)
    {
        using var loggers = LoggerFactory.Create(logging => logging.AddConsole(console =>
        {
            console.LogToStandardErrorThreshold = LogLevel.Trace;
            console.QueueFullMode = ConsoleLoggerQueueFullMode.DropWrite; // a reader of the log that has stopped must not stop the server
        }));
        try
        {
            var chosen = options();
            RunFolder.HideFromGit(chosen.DataDirectory);
            await using var server = await EmbeddedIggyServer.StartAsync(chosen, TimeProvider.System, loggers);
            await parsed.InvocationConfiguration.Output.WriteLineAsync($"{ReadyMark} {server.LocalEndPoint}", CancellationToken.None);
            await Stopped(cancellationToken);
            return 0;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or InvalidDataException or SocketException or ArgumentException or CommandException)
        {
            await parsed.InvocationConfiguration.Error.WriteLineAsync(DisplayFormat.Line($"chirps: {exception.Message}"), CancellationToken.None);
            return RunCommand.ExitNotStarted;
        }
    }

    private static string Password(string? file)
    {
        if (file is not null)
        {
            return FileErrors.SecretIn("--password-file", file, "the password");
        }

        return Environment.GetEnvironmentVariable(PasswordVariable) is { Length: > 0 } variable
            ? variable
            : throw new CommandException(ExitCode.Usage, $"a password is required: use --password-file or set {PasswordVariable}");
    }

    private static async Task Stopped(CancellationToken cancellationToken)
        => await Task.Delay(Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
