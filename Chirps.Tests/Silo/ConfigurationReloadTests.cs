using Chirps.Hosting;
using Chirps.Hosting.Configuration;
using Chirps.Node;
using Chirps.Silo.Configuration;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Chirps.Tests.Silo;

/// <summary>Changes of a configuration file while the silo runs.</summary>
public sealed class ConfigurationReloadTests : IAsyncLifetime
{
    private readonly RunningSilo _silo = new();
    private string _file = "";

    public Task InitializeAsync()
    {
        _file = Path.Combine(_silo.Directory, "chirps.toml");
        File.WriteAllText(_file, "[limits]\ncontrol_bytes = \"4MiB\"\n");
        return _silo.StartAsync("--config", _file);
    }

    public Task DisposeAsync() => _silo.DisposeAsync().AsTask();

    [Fact]
    [Expects("message_drops:no_subscriber")]
    public async Task Log_levels_and_limits_follow_the_file()
    {
        var loggers = _silo.Services.GetRequiredService<ILoggerFactory>();
        var node = _silo.Services.GetRequiredService<MeshNode>();

        File.WriteAllText(_file, "[logging.levels]\n\"Chirps.Node\" = \"Error\"\n[limits]\ncontrol_bytes = 10\n");

        await MeshFixture.Eventually("the log level follows", () => !loggers.CreateLogger("Chirps.Node").IsEnabled(LogLevel.Information));
        await MeshFixture.Eventually(
            "the limit follows",
            () => node.SendAsync(node.Membership.Self.Id, new byte[11], Profile.Control, "t").AsTask().GetAwaiter().GetResult().Reason == FailureReason.TooLarge);
    }

    [Fact]
    [Expects(LogEvent.RestartNeeded, LogEvent.ChangedConfigurationInvalid)]
    public async Task Options_that_need_a_restart_are_reported_and_an_invalid_file_changes_nothing()
    {
        var logger = new RecordingLogger();
        using var loggers = LoggerFactory.Create(logging => logging.AddProvider(new SingleLoggerProvider(logger)));
        var layers = new ConfigurationLayers(["--config", _file, "--Chirps:Mesh:NodeId=solo"]);
        var settings = new ProgramSettings(layers, new LiveConfiguration(NodeSettings.Read(layers).Settings), TimeProvider.System);
        using var reloader = new ConfigurationReloader(settings, _silo.Services.GetRequiredService<MeshNodeHost>(), loggers, _silo.Services);
        await reloader.StartedAsync(CancellationToken.None);

        File.WriteAllText(_file, "[limits]\ncontrol_bytes = \"many\"\n");
        await MeshFixture.Eventually(
            "the mistake is told",
            () => logger.At(LogLevel.Warning).Any(line => line.Contains("Chirps:Limits:ControlBytes: 'many' cannot be read", StringComparison.Ordinal)));
        File.WriteAllText(_file, "[swim]\nperiod = \"300ms\"\n[silo]\ndashboard = false\n");
        await MeshFixture.Eventually(
            "the keys are named",
            () => logger.At(LogLevel.Warning).Any(
                line => line.Contains("need a restart", StringComparison.Ordinal)
                    && line.Contains("Chirps:Silo:Dashboard", StringComparison.Ordinal)
                    && line.Contains("Chirps:Swim:Period", StringComparison.Ordinal)));
    }
}
