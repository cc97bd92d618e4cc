using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.Json;
using Chirps.Engine.Membership;
using Chirps.Node.Credentials;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Certs;

/// <summary>Manages a certificate authority in a directory and the certificates that it issues to nodes.</summary>
internal static class CertsCommand
{
    /// <summary>Exit code when the operation is refused; nothing has changed.</summary>
    public const int ExitRefused = 1;

    /// <summary>Exit code when the directory cannot be read or written.</summary>
    public const int ExitNoDirectory = 2;

    private const int DaysMax = 36500;
    private const int NameMax = 64;

    public static Command Make(NodeAccess access)
    {
        var directory = new Option<string>("--directory")
        {
            Description = "Directory of the authority and the certificates",
            DefaultValueFactory = _ => Path.Combine("run", "certs"),
            HelpName = ArgumentValidation.PathHelp,
            Recursive = true,
        };
        var json = new Option<bool>("--json") { Description = "Write JSON: one object", Recursive = true };
        return new Command("certs", "Create, rotate and show certificates of nodes, and invite new ones")
        {
            directory, json, InitCommand.Make(directory, json), IssueCommand.Make(directory, json), RotateCommand.Make(directory, json), ShowCommand.Make(directory, json),
            InviteCommand.Make(access, directory), RevokeCommand.Make(access, directory), ExportCommand.Make(directory, json),
        };
    }

    /// <summary>Creates an option that takes a number of days.</summary>
    public static Option<int?> Days(string name, string description)
    {
        var option = new Option<int?>(name) { Description = description };
        option.Validators.Add(result =>
        {
            if (result.Tokens.Count > 0 && (!int.TryParse(result.Tokens[0].Value, out var days) || days is < 1 or > DaysMax))
            {
                result.AddError($"{name} takes 1 to {DaysMax} days.");
            }
        });
        return option;
    }

    /// <summary>Creates the option for nodes that were revoked, see <see cref="AuthorityStore.IsAfterRevocation"/>.</summary>
    public static Option<bool> Revoked() => new("--revoked") { Description = "The nodes were revoked: do not backdate the new certificates, so that members accept them at once" };

    /// <summary>Checks a common name: at most 64 characters (RFC 5280, appendix A.1), without control characters, which a terminal could interpret.</summary>
    public static void CheckName(SymbolResult result)
    {
        foreach (var token in result.Tokens.Where(token => string.IsNullOrWhiteSpace(token.Value) || token.Value.Length > NameMax || token.Value.Any(char.IsControl)))
        {
            result.AddError($"'{token.Value}' is not a valid name: use 1 to {NameMax} characters, without control characters.");
        }
    }

    /// <summary>Creates an argument that takes at least <paramref name="least"/> names of nodes.</summary>
    public static Argument<string[]> Nodes(int least)
    {
        var argument = new Argument<string[]>("nodes") { Description = "Names of the nodes", Arity = new ArgumentArity(least, 1000) };
        argument.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(token => !MemberId.TryParse(token.Value, out _)))
            {
                result.AddError($"'{token.Value}' is not a valid name: use 1 to 63 characters from A-Z a-z 0-9 . _ -, beginning with a letter or digit.");
            }
        });
        return argument;
    }

    /// <summary>Writes a result as JSON.</summary>
    public static void WriteJson<T>(TextWriter output, T answer) => output.WriteLine(JsonSerializer.Serialize(answer, NodeClient.Json));

    /// <summary>Runs a command and turns expected exceptions into a message and an exit code.</summary>
    public static int Run(ParseResult parsed, Action<TextWriter> work)
    {
        try
        {
            work(parsed.InvocationConfiguration.Output);
            return 0;
        }
        catch (AuthorityException refused)
        {
            parsed.InvocationConfiguration.Error.WriteLine(DisplayFormat.Line($"chirps: {refused.Message}"));
            return ExitRefused;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            var message = FileErrors.WithAdvice(exception.Message, exception, "Check that the directory exists and is accessible, or choose another one with --directory.");
            parsed.InvocationConfiguration.Error.WriteLine(DisplayFormat.Line($"chirps: {message}"));
            return ExitNoDirectory;
        }
    }
}
