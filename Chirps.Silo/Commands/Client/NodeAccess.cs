using System.CommandLine;
using Chirps.Silo.Configuration;

namespace Chirps.Silo.Commands.Client;

/// <summary>The options shared by all commands that call a node, and the code that runs such a command.</summary>
internal sealed class NodeAccess
{
    /// <summary>The default HTTP address of a node.</summary>
    public const string DefaultAddress = "http://127.0.0.1:8080";

    /// <summary>The environment variable with the address of the node.</summary>
    public const string AddressVariable = "CHIRPS_NODE";

    /// <summary>The environment variable with the token.</summary>
    public const string TokenVariable = "CHIRPS_TOKEN";

    /// <summary>The environment variable with the path of a file that holds the token.</summary>
    public const string TokenFileVariable = "CHIRPS_TOKEN_FILE";

    private readonly Option<string?> _node = new("--node") { Description = $"The node's HTTP address (default: {AddressVariable}, else {DefaultAddress})", HelpName = "url" };
    private readonly Option<string?> _token = new("--token") { Description = $"Access token (default: {TokenVariable}; prefer --token-file)", HelpName = "text" };
    private readonly Option<string?> _tokenFile = new("--token-file") { Description = $"File whose first line is the token (default: {TokenFileVariable})", HelpName = ArgumentValidation.PathHelp };
    private readonly Option<string?> _ca = new("--ca") { Description = "PEM file with the authorities to trust for HTTPS", HelpName = ArgumentValidation.PathHelp };
    private readonly Option<bool> _json = new("--json") { Description = "Write JSON: one object, or one per line" };

    /// <inheritdoc cref="NodeClient.CheckTimeout"/>
    public TimeSpan CheckTimeout { get; init; } = NodeClient.DefaultCheckTimeout;

    /// <summary>Adds these options to a command, which then runs against the node that they select.</summary>
    /// <param name="command">The command.</param>
    /// <param name="run">Its work; returns the exit code.</param>
    /// <returns>The command.</returns>
    public Command Serve(Command command, Func<NodeCall, CancellationToken, Task<int>> run)
    {
        foreach (var option in new Option[] { _node, _token, _tokenFile, _ca, _json })
        {
            command.Options.Add(option);
        }

        command.SetAction((parsed, cancellationToken) => RunAsync(parsed, run, cancellationToken));
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, Func<NodeCall, CancellationToken, Task<int>> run, CancellationToken cancellationToken)
    {
        using var client = new NodeClient(Address(parsed), Token(parsed), parsed.GetValue(_ca)) { CheckTimeout = CheckTimeout };
        return await run(new NodeCall(parsed, client, parsed.GetValue(_json)), cancellationToken);
    }

    private Uri Address(ParseResult parsed)
    {
        var (text, source) = (parsed.GetValue(_node), Environment.GetEnvironmentVariable(AddressVariable)) switch
        {
            ({ } option, _) => (option, "--node"),
            (_, { Length: > 0 } variable) => (variable, AddressVariable),
            _ => (DefaultAddress, ""),
        };
        var url = text.Contains("://", StringComparison.Ordinal) ? text : $"http://{text}";
        if (!Uri.TryCreate(url, UriKind.Absolute, out var address) || address.Scheme is not ("http" or "https") || address.Host.Length == 0)
        {
            throw new CommandException(ExitCode.Usage, $"{source}: '{UrlSecrets.Hide(text)}' is not the address of a node: use {DefaultAddress} or https://host:8080");
        }

        // Parts of a URL that would be ignored are an error. The message omits them, as they may include a password.
        return address is { Query: "", Fragment: "", UserInfo: "" }
            ? address
            : throw new CommandException(
                ExitCode.Usage,
                $"{source}: only scheme, host, port and path are allowed: "
                    + $"{address.GetLeftPart(UriPartial.Scheme)}{address.Authority}{address.AbsolutePath.TrimEnd('/')}; for a token use --token-file");
    }

    private string? Token(ParseResult parsed)
    {
        var (option, file) = (parsed.GetValue(_token), parsed.GetValue(_tokenFile));
        if (option is not null && file is not null)
        {
            throw new CommandException(ExitCode.Usage, "use either --token or --token-file");
        }

        if (file is not null)
        {
            return Checked(FileErrors.SecretIn("--token-file", file, "the token"), $"--token-file: {file}");
        }

        if (option is not null)
        {
            return Checked(option, "--token");
        }

        if (Environment.GetEnvironmentVariable(TokenVariable) is { Length: > 0 } variable)
        {
            return Checked(variable, TokenVariable);
        }

        if (Environment.GetEnvironmentVariable(TokenFileVariable) is { Length: > 0 } path)
        {
            return Checked(FileErrors.SecretIn(TokenFileVariable, path, "the token"), $"{TokenFileVariable}: {path}");
        }

        return null;
    }

    /// <summary>Checks that an HTTP header can carry the token. Messages never include the token.</summary>
    private static string Checked(string text, string source) => text.Trim() switch
    {
        "" => throw new CommandException(ExitCode.Usage, $"{source}: the token is empty"),
        var token when token.Any(letter => letter is <= ' ' or > '~') => throw new CommandException(ExitCode.Usage, $"{source}: invalid token: use visible ASCII characters without spaces"),
        var token => token,
    };
}
