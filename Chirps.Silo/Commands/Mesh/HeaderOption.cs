using System.CommandLine;
using System.CommandLine.Parsing;
using Chirps.Silo.Commands.Display;

namespace Chirps.Silo.Commands.Mesh;

/// <summary>The headers of messages on the command line.</summary>
internal static class HeaderOption
{
    /// <summary>Creates the option <c>--header</c>, whose value is <see langword="null"/> if it is not given.</summary>
    public static Option<MessageHeaders?> Make() => new("--header", "-H")
    {
        Description = "A header of the message; repeat the option for several",
        HelpName = "name=value",
        Arity = ArgumentArity.OneOrMore,
        CustomParser = Parse,
    };

    /// <summary>Returns headers for the end of a line, such as <c> {tenant=42}</c>.</summary>
    public static string Text(IEnumerable<KeyValuePair<string, string>>? headers)
        => string.Concat(headers?.Select(static header => $" {{{DisplayFormat.Line(header.Key)}={DisplayFormat.Line(header.Value)}}}") ?? []);

    /// <summary>Returns a warning for each name that is given more than once.</summary>
    public static IEnumerable<string> Warnings(IEnumerable<Token> tokens)
        => tokens.CountBy(static token => token.Value.Split('=', 2)[0]).Where(static name => name.Value > 1)
            .Select(static name => $"the header '{name.Key}' is given {name.Value} times; only its last value is sent");

    private static MessageHeaders? Parse(ArgumentResult result)
    {
        var headers = result.Tokens.Select(static token => token.Value.Split('=', 2)).ToList();
        if (headers.Find(static parts => parts.Length < 2) is [var invalid])
        {
            result.AddError($"--header takes name=value, not '{invalid}'.");
            return null;
        }

        try
        {
            return new MessageHeaders(headers.Select(static parts => KeyValuePair.Create(parts[0], parts[1])));
        }
        catch (ArgumentException exception)
        {
            result.AddError($"--header: {exception.Message}");
            return null;
        }
    }
}
