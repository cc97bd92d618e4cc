using System.CommandLine;
using System.CommandLine.Parsing;
using System.Text.RegularExpressions;
using Chirps.Node;
using Chirps.Silo.Commands.Display;
using Chirps.Silo.Commands.Leases;
using Chirps.Silo.Commands.Mesh;

namespace Chirps.Silo.Commands;

/// <summary>Finds the parts of a valid command line that are probably mistakes. The command still runs, because scripts may rely on them.</summary>
internal static partial class CommandWarnings
{
    /// <summary>Writes one warning to standard error.</summary>
    public static void Warn(this TextWriter error, string warning) => error.WriteLine(DisplayFormat.Line($"chirps: warning: {warning}"));

    public static IEnumerable<string> Of(ParseResult parsed) => OfArguments(parsed).Concat(OfInvisibleCharacters(parsed)).Concat(OfEnvironment());

    /// <summary>A name from a list that was saved on Windows looks like the intended one, but is another channel or lease.</summary>
    private static IEnumerable<string> OfInvisibleCharacters(ParseResult parsed) => parsed.Tokens.TakeWhile(static token => token.Type != TokenType.DoubleDash)
        .Where(static token => token.Value is [.., '\r'] or ['\uFEFF', ..])
        .Select(static _ => "an argument has a carriage return or a byte order mark, which becomes a part of its value. Save the file that it comes from with LF, and without the mark")
        .Take(1);

    private static IEnumerable<string> OfEnvironment() => Environment.GetEnvironmentVariables().Keys.Cast<string>()
        .Where(static name => name.StartsWith("chirps", StringComparison.OrdinalIgnoreCase) && Environment.GetEnvironmentVariable(name) is [.., '\r'])
        .Select(static name => $"the value of {name} ends with a carriage return. Save the file that sets it with LF, not CRLF");

    private static IEnumerable<string> OfArguments(ParseResult parsed) => parsed.CommandResult.Children.SelectMany(result => result switch
    {
        OptionResult { Option: DurationOption option, Tokens: [var token] } when DurationText.Warning(token.Value) is { } warning => [$"{option.Name} {warning}"],
        OptionResult { Option: Option<MessageHeaders?> } => HeaderOption.Warnings(result.Tokens),
        OptionResult { Tokens: [{ Value: ['-', ..] value }] } given when IsOption(parsed.CommandResult, value)
            => [$"'{value}' is used as the value of {given.Option.Name}, not as an option. Is a value missing, or a variable empty?"],
        // Commands that take settings check all words themselves, and the program of a lock has its own options.
        ArgumentResult { Argument.Name: not LockCommand.ProgramArgument } argument when parsed.CommandResult.Command.TreatUnmatchedTokensAsErrors => UnknownOptions(parsed, argument),
        _ => [],
    });

    private static bool IsOption(CommandResult command, string word)
        => command.Command.Options.Any(option => option.Name == word || option.Aliases.Contains(word)) || (command.Parent is CommandResult parent && IsOption(parent, word));

    /// <summary>The parser takes an unknown option as the value of an argument that has none yet.</summary>
    private static IEnumerable<string> UnknownOptions(ParseResult parsed, ArgumentResult argument)
    {
        var options = parsed.CommandResult.Command.Options.Select(static option => option.Name);
        return parsed.Tokens.TakeWhile(static token => token.Type != TokenType.DoubleDash)
            .Intersect<Token>(argument.Tokens, ReferenceEqualityComparer.Instance)
            .Select(static token => OptionName().Match(token.Value).Value)
            .Where(static name => name.Length > 0)
            .Select(name => $"'{name}' is not an option, so it is used as <{argument.Argument.Name}>.{Similar.Hint(name, options)} Put -- before a value that starts with a dash");
    }

    [GeneratedRegex(@"^--?[A-Za-z][A-Za-z0-9-]*(?==|\z)")]
    private static partial Regex OptionName();
}
