using System.CommandLine;
using Chirps.Node;
using Chirps.Node.Credentials;

namespace Chirps.Silo.Commands.Certs;

/// <summary>Creates an authority.</summary>
internal static class InitCommand
{
    /// <summary>The default lifetime of an authority in days: ten years.</summary>
    public const int DefaultDays = 3650;

    public static Command Make(Option<string> directory, Option<bool> json)
    {
        var name = new Option<string>("--name") { Description = "Common name of the authority", DefaultValueFactory = _ => AuthorityStore.DefaultName };
        name.Validators.Add(CertsCommand.CheckName);
        var days = CertsCommand.Days("--days", $"Validity in days (default: {DefaultDays})");
        var force = new Option<bool>("--force") { Description = "Overwrite an existing authority; certificates that it issued become invalid" };
        var command = new Command("init", "Create an authority") { name, days, force };
        command.SetAction(parsed => CertsCommand.Run(parsed, output =>
        {
            var path = parsed.GetRequiredValue(directory);
            RunFolder.HideFromGit(path);
            AuthorityStore.Create(path, parsed.GetRequiredValue(name), TimeSpan.FromDays(parsed.GetValue(days) ?? DefaultDays), parsed.GetValue(force));
            var (authority, key) = (Path.Combine(path, "ca.crt"), Path.Combine(path, "ca.key"));
            if (parsed.GetValue(json))
            {
                CertsCommand.WriteJson(output, new { name = parsed.GetRequiredValue(name), caPath = authority, caKeyPath = key });
                return;
            }

            output.WriteLine($"{authority}  the authority's certificate: each node needs it (Chirps:Tls:CaPath)");
            output.WriteLine($"{key}  its private key: keep it secret; its holder can join as any node");
            output.WriteLine($"Next: start a node with --Chirps:Tls:CaKeyPath={key}, and invite the others: chirps certs invite. Or make files for each node: chirps certs issue <node>...");
        }));
        return command;
    }
}
