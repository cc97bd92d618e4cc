using System.CommandLine;
using System.Globalization;
using Chirps.Node;

namespace Chirps.Silo.Configuration;

/// <summary>Settings on the command line: <c>--Chirps:Key=value</c>, short names for common settings, and files.</summary>
/// <param name="Files">The files named with <c>--config</c>, in order.</param>
/// <param name="Values">Key and value of each setting.</param>
internal sealed record CommandLineSettings(IReadOnlyList<string> Files, IReadOnlyList<(string Key, string Value)> Values)
{
    private const string Config = "--config";
    private const string Seed = "--seed";

    private static readonly (string Name, string Key, string Help, string Value)[] _short =
    [
        ("--id", "Chirps:Mesh:NodeId", "Name of the node", "name"),
        ("--listen", "Chirps:Mesh:ListenAddress", "IP address and UDP port of the mesh", "ip:port"),
        ("--advertise", "Chirps:Mesh:AdvertiseAddress", "Address at which other nodes reach this node", "ip:port"),
        (Seed, "Chirps:Mesh:Seeds:Nodes", "A member to join through; may be repeated", "host:port"),
        ("--http", "Chirps:Silo:HttpAddress", "IP address and port of HTTP", "ip:port"),
        ("--data", "Chirps:Mesh:DataDirectory", "Data directory", Commands.ArgumentValidation.PathHelp),
        ("--log-level", "Logging:LogLevel:Default", "Log level: Trace, Debug, Information, Warning or Error", "level"),
    ];

    /// <summary>Adds the options to a command, for its help and for completion.</summary>
    /// <returns>A function that returns the parsed options as settings, in order.</returns>
    public static Func<ParseResult, string[]> AddTo(Command command)
    {
        var options = _short.Select(one => (one.Name, one.Help, one.Value))
            .Prepend((Name: Config, Help: "Configuration file, TOML or JSON; may be repeated, later files win", Value: Commands.ArgumentValidation.PathHelp))
            .Select(one => new Option<string[]>(one.Name) { Description = one.Help, HelpName = one.Value, DefaultValueFactory = _ => [] }).ToList();
        options.ForEach(command.Options.Add);
        return parsed => [.. options.SelectMany(option => parsed.GetValue(option)!.Select(value => $"{option.Name}={value}")), .. parsed.UnmatchedTokens];
    }

    /// <summary>Reads settings from arguments.</summary>
    /// <exception cref="MeshConfigurationException">An argument is not a setting.</exception>
    public static CommandLineSettings Read(IReadOnlyList<string> args)
    {
        var files = new List<string>();
        var values = new List<(string Key, string Value)>();
        var problems = new List<(string Key, string Problem)>();
        var seeds = 0;
        for (var index = 0; index < args.Count; index++)
        {
            var (name, value) = args[index].Split('=', 2) is [var left, var right] ? (left, right) : (args[index], null);
            if (!name.StartsWith("--", StringComparison.Ordinal))
            {
                problems.Add((UrlSecrets.Hide(args[index]), "is not an option: use --Chirps:Key=value"));
                continue;
            }

            if (KeyOf(name) is not { } key)
            {
                problems.Add((UrlSecrets.Hide(name), $"unknown option.{Similar.Hint(name, _short.Select(one => one.Name).Append(Config))} Options of the node begin with --Chirps: or --Logging:"));
                continue;
            }

            value ??= index + 1 < args.Count && !args[index + 1].StartsWith("--", StringComparison.Ordinal) ? args[++index] : null;
            if (value is null || (name == Config && value.Length == 0))
            {
                problems.Add((name, "a value is required"));
            }
            else if (name == Config)
            {
                files.Add(value);
            }
            else
            {
                values.Add((name == Seed ? string.Create(CultureInfo.InvariantCulture, $"{key}:{seeds++}") : key, value));
            }
        }

        return problems.Count == 0 ? new CommandLineSettings(files, values) : throw new MeshConfigurationException(problems);
    }

    private static string? KeyOf(string name)
    {
        if (name == Config)
        {
            return Config;
        }

        if (ConfigurationLayers.IsOurs(name[2..]))
        {
            return name[2..];
        }

        return Array.Find(_short, one => one.Name == name) is { Key: { } key } ? key : null;
    }
}
