using System.CommandLine;
using System.Text.Json;
using Chirps.Node;
using Chirps.Node.Udp;
using Chirps.Silo.Commands.Client;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Keys;

/// <summary>Creates and changes the key file of membership over UDP, in steps that do not interrupt a running mesh.</summary>
internal static class KeysCommand
{
    /// <summary>Exit code when the operation is refused; nothing has changed.</summary>
    public const int ExitRefused = 1;

    /// <summary>Exit code when the file cannot be read or written.</summary>
    public const int ExitNoFile = 2;

    public static Command Make(NodeAccess access)
    {
        var file = new Option<string>("--file")
        {
            Description = "The key file (Chirps:Udp:KeyPath)",
            DefaultValueFactory = _ => Path.Combine("run", KeyFile.DefaultName),
            HelpName = ArgumentValidation.PathHelp,
            Recursive = true,
        };
        var json = new Option<bool>("--json") { Description = "Write JSON: one object", Recursive = true };
        Func<ParseResult, Func<string, KeysAnswer>, int> run = (parsed, work) => Run(parsed, file, json, work);
        var command = new Command("keys", "Create, rotate and show the keys of membership over UDP") { file, json, New(run), Add(run), Use(run), Remove(run), List(run) };
        command.Subcommands.Add(MeshKeysCommands.MakeRotate(access, file));
        command.Subcommands.Add(MeshKeysCommands.MakeRetire(access, file));
        return command;
    }

    private static Command New(Func<ParseResult, Func<string, KeysAnswer>, int> run)
    {
        var command = new Command("new", "Create a key file, or add a new key that nodes accept but do not use yet");
        command.SetAction(parsed => run(parsed, path =>
        {
            if (!File.Exists(path))
            {
                RunFolder.HideFromGit(path);
                return Saved(KeyFile.Create(Today()), path, [1], "created, with key 1 in use. Copy it to each node (Chirps:Udp:KeyPath), readable by the node's user only.");
            }

            var keys = KeyFile.Load(path).WithNew(Today(), out var id);
            return Saved(keys, path, [id], $"added key {id}, not in use yet. When every node has the file: chirps keys use {id}");
        }));
        return command;
    }

    private static Command Add(Func<ParseResult, Func<string, KeysAnswer>, int> run)
    {
        var from = new Argument<string>("from") { Description = "The other key file", HelpName = ArgumentValidation.PathHelp };
        var command = new Command("add", "Add the keys of another file; nodes accept them but do not use them yet") { from };
        command.SetAction(parsed => run(parsed, path =>
        {
            var keys = KeyFile.Load(path).WithAll(KeyFile.Load(parsed.GetRequiredValue(from)), out var added);
            return Saved(keys, path, added, added.Count switch
            {
                0 => "it already has all of them.",
                1 => $"added key {added[0]}, not in use yet.",
                _ => $"added keys {string.Join(", ", added)}, not in use yet.",
            });
        }));
        return command;
    }

    private static Command Use(Func<ParseResult, Func<string, KeysAnswer>, int> run)
    {
        var id = Id();
        var command = new Command("use", "Select the key that nodes send with") { id };
        command.SetAction(parsed => run(parsed, path =>
        {
            var before = KeyFile.Load(path);
            var after = before.Using(parsed.GetRequiredValue(id));
            return before.Current == after.Current
                ? Saved(after, path, [], $"key {after.Current} is already in use.")
                : Saved(after, path, [after.Current], $"key {after.Current} is in use. When every node has the file: chirps keys remove {before.Current}");
        }));
        return command;
    }

    private static Command Remove(Func<ParseResult, Func<string, KeysAnswer>, int> run)
    {
        var id = Id();
        var command = new Command("remove", "Remove a key; packets that use it are dropped") { id };
        command.SetAction(parsed => run(parsed, path =>
        {
            var gone = parsed.GetRequiredValue(id);
            return Saved(KeyFile.Load(path).Without(gone), path, [gone], $"removed key {gone}.");
        }));
        return command;
    }

    private static Command List(Func<ParseResult, Func<string, KeysAnswer>, int> run)
    {
        var command = new Command("list", "Show the numbers and fingerprints of the keys");
        command.SetAction(parsed => run(parsed, path =>
        {
            var keys = KeyFile.Load(path);
            var lines = keys.Keys.Select(
                one => FormattableString.Invariant($"{one.Key.Id,3}  {one.Key.Fingerprint}  made {one.Made:yyyy-MM-dd}  {(one.Key.Id == keys.Current ? "in use" : "accepted")}"));
            return new KeysAnswer(keys, [], string.Join(Environment.NewLine, lines));
        }));
        return command;
    }

    private static KeysAnswer Saved(KeyFile keys, string path, IReadOnlyList<byte> changed, string words)
    {
        keys.Save(OutputPath.Resolve(path));
        return new KeysAnswer(keys, changed, $"{DisplayFormat.Line(path)}: {words}");
    }

    private static Argument<byte> Id()
    {
        var argument = new Argument<byte>("key") { Description = "Number of the key" };
        argument.Validators.Add(result =>
        {
            foreach (var token in result.Tokens.Where(token => !byte.TryParse(token.Value, out var id) || id == 0))
            {
                result.AddError($"'{token.Value}' is not a key number: use 1 to 255.");
            }
        });
        return argument;
    }

    private static DateOnly Today() => DateOnly.FromDateTime(DateTime.UtcNow);

    /// <summary>Runs a command, writes its result, and turns expected exceptions into a message and an exit code.</summary>
    private static int Run(ParseResult parsed, Option<string> file, Option<bool> json, Func<string, KeysAnswer> work)
    {
        var path = parsed.GetRequiredValue(file);
        try
        {
            var answer = work(path);
            parsed.InvocationConfiguration.Output.WriteLine(parsed.GetValue(json) ? JsonSerializer.Serialize(Describe(path, answer), NodeClient.Json) : answer.Words);
            return 0;
        }
        catch (KeyFileException refused)
        {
            parsed.InvocationConfiguration.Error.WriteLine(DisplayFormat.Line($"chirps: {refused.Message}"));
            return ExitRefused;
        }
        catch (Exception exception) when (FileErrors.Is(exception))
        {
            var message = FileErrors.WithAdvice(FileErrors.Explain(path, exception), exception, "Check the permissions of the file and its directory, or choose another file with --file.");
            parsed.InvocationConfiguration.Error.WriteLine(DisplayFormat.Line($"chirps: {message}"));
            return ExitNoFile;
        }
    }

    /// <summary>Returns the same fields for every command: the keys in the file now, and those that the command changed. Never includes secrets.</summary>
    private static object Describe(string path, KeysAnswer answer) => new
    {
        file = path,
        current = answer.Keys.Current,
        changed = answer.Changed.Select(id => (int)id),
        keys = answer.Keys.Keys.Select(one => new { key = one.Key.Id, fingerprint = one.Key.Fingerprint, made = one.Made, inUse = one.Key.Id == answer.Keys.Current }),
    };

    /// <summary>The result of a command.</summary>
    /// <param name="Keys">The keys after the command.</param>
    /// <param name="Changed">The numbers of the keys that were created, added, put into use or removed.</param>
    /// <param name="Words">The result as text.</param>
    private sealed record KeysAnswer(KeyFile Keys, IReadOnlyList<byte> Changed, string Words);
}
