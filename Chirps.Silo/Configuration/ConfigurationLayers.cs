using System.Collections;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Chirps.Consensus;
using Chirps.Hosting.Configuration;
using Chirps.Node;
using Chirps.Node.Toml;

namespace Chirps.Silo.Configuration;

/// <summary>
/// The sources of the configuration. Later ones win: the file next to the program, the one in the working directory, the files named with
/// <c>--config</c>, environment variables, the command line. A list in a file replaces the whole list of an earlier file.
/// </summary>
internal sealed class ConfigurationLayers
{
    /// <summary>The name of the file with the defaults, and of the file in the working directory that overrides them.</summary>
    public const string FileName = "appsettings.json";

    private const string FromEnvironment = "environment";
    private const string FromCommandLine = "command line";

    private static readonly string[] _sections = [$"{MeshOptions.Section}:", "Logging:"];
    private static readonly string _ofProgram = Path.Combine(AppContext.BaseDirectory, FileName);
    private readonly CommandLineSettings _commandLine;
    private readonly IDictionary _environment;

    /// <param name="args">The command line: <c>--config file</c>, <c>--Chirps:Mesh:NodeId=a</c>, and the short names of <see cref="CommandLineSettings"/>.</param>
    /// <param name="environment">The environment variables; <see langword="null"/>: those of the process.</param>
    /// <exception cref="MeshConfigurationException">An argument is not a setting.</exception>
    public ConfigurationLayers(IReadOnlyList<string> args, IDictionary? environment = null)
    {
        _commandLine = CommandLineSettings.Read(args);
        _environment = environment ?? Environment.GetEnvironmentVariables();
        var local = Path.GetFullPath(FileName);
        Files = [_ofProgram, .. File.Exists(local) && local != _ofProgram ? [local] : Array.Empty<string>(), .. _commandLine.Files.Select(Path.GetFullPath)];
    }

    /// <summary>The files, in order of increasing precedence.</summary>
    public IReadOnlyList<string> Files { get; }

    /// <summary>All options.</summary>
    public static IReadOnlyList<OptionEntry> Options { get; } =
    [
        .. OptionCatalog.Of(new MeshOptions(), MeshOptions.Section),
        .. OptionCatalog.Of(new SiloOptions(), $"{MeshOptions.Section}:{SiloOptions.Name}"),
        .. OptionCatalog.Of(new HttpOptions(), $"{MeshOptions.Section}:{HttpOptions.Name}"),
        .. OptionCatalog.Of(new ConsensusOptions(), $"{MeshOptions.Section}:{ConsensusOptions.Name}"),
    ];

    /// <summary>Reads all sources.</summary>
    /// <param name="problems">What cannot be read, with file, line and key.</param>
    public IReadOnlyDictionary<string, Setting> Load(out IReadOnlyList<(string Key, string Problem)> problems)
    {
        var unread = new List<(string Key, string Problem)>();
        problems = unread;
        var settings = new Dictionary<string, Setting>(StringComparer.OrdinalIgnoreCase);
        foreach (var file in Files)
        {
            ApplyLayer(settings, ReadFile(file, unread));
        }

        foreach (DictionaryEntry variable in _environment)
        {
            var name = (string)variable.Key;
            // The convention of .NET, as not every shell allows colons in names.
            settings[name.Replace("__", ":", StringComparison.Ordinal)] = new Setting((string?)variable.Value ?? "", $"{FromEnvironment} {name}");
        }

        foreach (var (key, value) in _commandLine.Values)
        {
            settings[key] = new Setting(value, FromCommandLine);
        }

        return settings;
    }

    /// <summary>Returns the files named with <c>--config</c> that can be read, but have no setting. Often a mount or a template has failed.</summary>
    public IEnumerable<string> EmptyFiles() => _commandLine.Files.Where(static file =>
    {
        var problems = new List<(string Key, string Problem)>();
        return ReadFile(Path.GetFullPath(file), problems).Count == 0 && problems.Count == 0;
    });

    /// <summary>Returns the keys of gossip-membership in the files that mean nothing here.</summary>
    public List<(string Key, string Problem)> IgnoredKeys()
    {
        var ignored = new List<(string Key, string Problem)>();
        foreach (var file in Files)
        {
            ReadFile(file, problems: [], ignored);
        }

        return ignored;
    }

    /// <summary>Returns the settings in the file next to the program, by key; empty if the file is missing or unreadable.</summary>
    public static IReadOnlyDictionary<string, string> OfProgram()
        => ReadFile(_ofProgram, []).Where(one => one.Setting.Value.Length > 0).ToDictionary(one => one.Key, one => one.Setting.Value, StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether Chirps reads a key. The environment also has unrelated variables.</summary>
    public static bool IsOurs(string key) => Array.Exists(_sections, section => key.StartsWith(section, StringComparison.OrdinalIgnoreCase));

    private static void ApplyLayer(Dictionary<string, Setting> settings, List<(string Key, Setting Setting)> file)
    {
        foreach (var list in Options.Where(option => option.IsList).Select(option => option.Key.Split($":{OptionCatalog.Number}")[0]).Distinct())
        {
            if (file.Exists(one => IsIn(one.Key, list)))
            {
                settings.Keys.Where(key => IsIn(key, list)).ToList().ForEach(key => settings.Remove(key));
            }
        }

        file.ForEach(one => settings[one.Key] = one.Setting);
    }

    private static bool IsIn(string key, string list)
        => key.Equals(list, StringComparison.OrdinalIgnoreCase) || key.StartsWith($"{list}:", StringComparison.OrdinalIgnoreCase);

    private static List<(string Key, Setting Setting)> ReadFile(string path, List<(string Key, string Problem)> problems, List<(string Key, string Problem)>? ignored = null)
    {
        var name = Path.GetFileName(path);
        try
        {
            return path.EndsWith(".toml", StringComparison.OrdinalIgnoreCase)
                ? [.. TomlConfiguration.Read(SettingsText.Read(path), name, Options, problems, ignored ?? [])
                    .Select(one => (one.Key, new Setting(one.Value, string.Create(CultureInfo.InvariantCulture, $"{name}, line {one.Line}"))))]
                : [.. ReadJson(path).Select(one => (one.Key, new Setting(one.Value!, name, path == _ofProgram)))];
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            problems.Add((name, $"cannot be read: {exception.Message}"));
        }
        catch (MeshConfigurationException exception)
        {
            problems.AddRange(exception.Problems);
        }

        return [];
    }

    private static IEnumerable<KeyValuePair<string, string?>> ReadJson(string path)
    {
        using var stream = new MemoryStream(Encoding.UTF8.GetBytes(SettingsText.Read(path)));
        try
        {
            return [.. new ConfigurationBuilder().AddJsonStream(stream).Build().AsEnumerable().Where(one => one.Value is not null)];
        }
        catch (Exception exception) when (exception is FormatException or JsonException or InvalidDataException)
        {
            throw JsonFault.Of(path, exception);
        }
    }
}
