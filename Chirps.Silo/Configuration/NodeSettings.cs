using Chirps.Consensus;
using Chirps.Iggy.Client;
using Chirps.Node;
using Chirps.Postgres;

namespace Chirps.Silo.Configuration;

/// <summary>The effective configuration: the settings with their origins, and the options bound from them.</summary>
/// <param name="Settings">All settings by key.</param>
/// <param name="Mesh">The options of the mesh node.</param>
/// <param name="Silo">The options of the process around it.</param>
/// <param name="Http">The options of the HTTP server.</param>
/// <param name="Consensus">The options of leases and agreed values.</param>
/// <param name="Problems">All errors; empty if a node can start.</param>
internal sealed record NodeSettings(
    IReadOnlyDictionary<string, Setting> Settings,
    MeshOptions Mesh,
    SiloOptions Silo,
    HttpOptions Http,
    ConsensusOptions Consensus,
    IReadOnlyList<(string Key, string Problem)> Problems)
{
    private const string IggyUrlKey = "Chirps:Backends:Iggy:Url";

    /// <summary>Reads the configuration and reports all errors in it.</summary>
    public static NodeSettings Read(ConfigurationLayers layers)
    {
        var settings = layers.Load(out var unread);
        var configuration = new ConfigurationBuilder().AddInMemoryCollection(settings.Select(one => new KeyValuePair<string, string?>(one.Key, one.Value.Value))).Build();
        var mesh = new MeshOptions();
        var silo = new SiloOptions();
        var http = new HttpOptions();
        var consensus = new ConsensusOptions();
        List<(string Key, string Problem)> problems =
        [
            .. unread,
            .. OptionsReader.Problems(configuration, mesh, SiloOptions.Name, HttpOptions.Name, ConsensusOptions.Name),
            .. OptionsReader.Problems(configuration.GetSection($"{MeshOptions.Section}:{SiloOptions.Name}"), silo, SiloOptions.Problems),
            .. OptionsReader.Problems(configuration.GetSection($"{MeshOptions.Section}:{HttpOptions.Name}"), http, HttpOptions.Problems),
            .. OptionsReader.Problems(configuration.GetSection($"{MeshOptions.Section}:{ConsensusOptions.Name}"), consensus, ConsensusOptions.Problems),
            .. Levels(configuration),
        ];
        StoreSeedDefaults.ChooseAddress(mesh);
        if (mesh.Mesh.Seeds.AreInStore && mesh.Backends is { Iggy.Url.Length: 0, Postgres.ConnectionString.Length: 0 })
        {
            problems.Add((SeedOptions.FromKey, SeedOptions.NeedsStore));
        }

        problems.AddRange(http.ReachProblems(silo.HttpAddress));
        if (mesh.Mesh.ManagementAddress.Length > 0)
        {
            // It would serve the API without the token.
            problems.Add((NodeOptions.ManagementAddressKey, "is for a node in your own program. This program serves the same at Chirps:Silo:HttpAddress"));
        }

        if (problems.All(one => one.Key != IggyUrlKey) && AddressProblem(mesh.Backends.Iggy.Url) is { } problem)
        {
            problems.Add((IggyUrlKey, problem));
        }

        if (DatabaseProblem(mesh.Backends.Postgres.ConnectionString) is { } databaseProblem)
        {
            problems.Add((PostgresServiceCollectionExtensions.Key, databaseProblem));
        }

        var emptyFiles = layers.EmptyFiles().Select(static file => ("--config", $"has no effect: {file} has no setting"));
        return new NodeSettings(settings, mesh, silo, http, consensus, problems) { UnusedInFiles = [.. layers.IgnoredKeys(), .. emptyFiles] };
    }

    /// <summary>Reads the configuration to start a node.</summary>
    /// <exception cref="MeshConfigurationException">The configuration has errors. The message names each key and where it was set.</exception>
    public static NodeSettings ReadValid(ConfigurationLayers layers)
    {
        var read = Read(layers);
        return read.Problems.Count == 0 ? read : throw new MeshConfigurationException([.. read.Problems.Select(one => (one.Key, $"{one.Problem}{read.Where(one.Key)}"))]);
    }

    /// <summary>All values, with their keys and properties.</summary>
    public IEnumerable<(string Key, System.Reflection.PropertyInfo Property, string Value)> Values => OptionCatalog.Values(Mesh, MeshOptions.Section).Concat(ProcessSettings);

    /// <summary>The values of the process around the mesh node.</summary>
    public IEnumerable<(string Key, System.Reflection.PropertyInfo Property, string Value)> ProcessSettings
        => OptionCatalog.Values(Silo, $"{MeshOptions.Section}:{SiloOptions.Name}").Concat(OptionCatalog.Values(Http, $"{MeshOptions.Section}:{HttpOptions.Name}"))
            .Concat(OptionCatalog.Values(Consensus, $"{MeshOptions.Section}:{ConsensusOptions.Name}"));

    /// <summary>Settings that look like options of Chirps but have no effect, with what to use instead.</summary>
    public IEnumerable<(string Key, string Problem)> Unused => UnusedSettings.Find(Texts, ConfigurationLayers.Options).Concat(UnusedInFiles);

    /// <summary>The settings without effect, and misleading durations that are not errors.</summary>
    public IEnumerable<(string Key, string Problem)> Warnings
        => Unused.Concat(DurationText.Warnings(Texts, ConfigurationLayers.Options).ExceptBy(Problems.Select(static one => one.Key), static one => one.Key, StringComparer.OrdinalIgnoreCase));

    private IEnumerable<KeyValuePair<string, string?>> Texts => Settings.Select(static one => KeyValuePair.Create(one.Key, (string?)one.Value.Value));

    private IReadOnlyList<(string Key, string Problem)> UnusedInFiles { get; init; } = [];

    /// <summary>Returns configured files that do not exist, which <see cref="Read"/> does not check.</summary>
    public IEnumerable<(string Key, string Problem)> MissingFiles()
    {
        var files = new[]
        {
            ("Tls:CertPath", Mesh.Tls.CertPath),
            ("Tls:KeyPath", Mesh.Tls.KeyPath),
            ("Tls:CaPath", Mesh.Tls.CaPath),
            ("Tls:CaKeyPath", Mesh.Tls.CaKeyPath),
            ("Tls:InvitationPath", Mesh.Tls.InvitationPath),
            ("Udp:KeyPath", Mesh.Udp.KeyPath),
            ("Http:TokenFile", Http.TokenFile),
            ("Http:CertPath", Http.CertPath),
            ("Http:KeyPath", Http.KeyPath),
        };
        return files.Where(one => one.Item2.Length > 0 && !File.Exists(one.Item2)).Select(one => ($"{MeshOptions.Section}:{one.Item1}", $"the file {one.Item2} does not exist"));
    }

    /// <summary>Returns where a key was set, as <c> (chirps.toml, line 7)</c>; empty for a default.</summary>
    public string Where(string key) => OriginOf(key) is { } origin ? $" ({origin})" : "";

    /// <summary>Returns where a key was set; <see langword="null"/> for a default.</summary>
    public string? OriginOf(string key) => Settings.GetValueOrDefault(key) is { IsOfProgram: false } setting ? setting.Origin : null;

    /// <summary>Returns a value for display, with secrets and passwords in URLs replaced by stars.</summary>
    public static string Shown(OptionEntry? option, string value) => option is { IsSecret: true } ? UrlSecrets.HideSecret(value) : UrlSecrets.Hide(value);

    private static string? AddressProblem(string iggy)
    {
        try
        {
            _ = iggy.Length == 0 ? null : IggyClientOptions.FromUrl(iggy);
            return null;
        }
        catch (Exception exception) when (exception is FormatException or IOException or System.Security.Cryptography.CryptographicException)
        {
            return exception.Message;
        }
    }

    private static string? DatabaseProblem(string connectionString)
    {
        try
        {
            _ = connectionString.Length == 0 ? null : ConnectionText.Parse(connectionString);
            return null;
        }
        catch (FormatException exception)
        {
            return exception.Message;
        }
    }

    private static IEnumerable<(string Key, string Problem)> Levels(IConfiguration configuration)
        => configuration.GetSection("Logging").AsEnumerable()
            .Where(
                one => one.Value is not null
                    && one.Key.Contains("LogLevel:", StringComparison.OrdinalIgnoreCase)
                    && !(Enum.TryParse<LogLevel>(one.Value, ignoreCase: true, out var level) && Enum.IsDefined(level)))
            .Select(one => (one.Key, $"'{one.Value}' is not a log level; use one of {string.Join(", ", Enum.GetNames<LogLevel>())}"));
}
