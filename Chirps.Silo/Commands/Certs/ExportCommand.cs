using System.CommandLine;
using Chirps.Node.Credentials;

namespace Chirps.Silo.Commands.Certs;

/// <summary>Prints an authority as the value of <c>Chirps:Tls:CaSecret</c>.</summary>
internal static class ExportCommand
{
    public static Command Make(Option<string> directory, Option<bool> json)
    {
        var command = new Command("export", "Print the authority and its key as one secret line, for Chirps:Tls:CaSecret");
        command.SetAction(parsed => CertsCommand.Run(parsed, output =>
        {
            var path = parsed.GetRequiredValue(directory);
            var state = new AuthorityFiles(path).Read() ?? throw new AuthorityException($"{path}: has no authority with its key. Create one: chirps certs init");
            var secret = AuthoritySecret.Format(new SigningAuthority(state.Issuing, state.Trusted));
            if (parsed.GetValue(json))
            {
                CertsCommand.WriteJson(output, new { caSecret = secret });
                return;
            }

            output.WriteLine(secret);
        }));
        return command;
    }
}
