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

    public static IEnumerable<string> Of(ParseResult parsed) => parsed.CommandResult.Children.SelectMany(result => result switch
    {
        OptionResult { Option: DurationOption option, Tokens: [var token] } when DurationText.Warning(token.Value) is { } warning => [$"{option.Name} {warning}"],
        OptionResult { Option: Option<MessageHeaders?> } => HeaderOption.Warnings(result.Tokens),
        // Commands that take settings check all words themselves, and the program of a lock has its own options.
        ArgumentResult { Argument.Name: not LockCommand.ProgramArgument } argument when parsed.CommandResult.Command.TreatUnmatchedTokensAsErrors => UnknownOptions(parsed, argument),
        _ => [],
    });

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
