using Chirps.Grains;
using Chirps.Hosting;
using Chirps.Node;
using Chirps.Tests.Fakes;
using Chirps.Tests.Node;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.TestingHost;

namespace Chirps.Tests.Hosting;

/// <summary>Configuration changes in a user's host while it runs.</summary>
public sealed class HostReloadTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("chirps-reload-").FullName;
    private readonly RecordingLogger _log = new();

    private string SettingsFile => Path.Combine(_directory, "appsettings.json");

    [Fact]
    public async Task A_changed_limit_takes_effect_and_options_that_need_a_restart_are_reported()
    {
        using var host = await StartAsync();

        Write("""{ "ControlBytes": 10 }""", """{ "Period": "300ms" }""");

        await MeshFixture.Eventually("the limit holds", () => Refuses(host, bytes: 11));
        await MeshFixture.Eventually("the rest is named", () => _log.At(LogLevel.Warning).Contains("These changes of the configuration need a restart: Chirps:Swim:Period"));
        Assert.Contains("The changed configuration was applied", _log.At(LogLevel.Information));
        Assert.Contains("Changed without a restart: Chirps:Limits:ControlBytes", _log.At(LogLevel.Information));
    }

    [Theory]
    [InlineData("""{ "ControlBytes": "many" }""", "Chirps:Limits:ControlBytes: 'many' cannot be read")]
    [InlineData("""{ "ControlBytes": 10, }}""", "appsettings.json, line 2: is not valid JSON")]
    public async Task An_invalid_value_keeps_the_old_limit_and_is_reported_once(string limits, string problem)
    {
        using var host = await StartAsync("""{ "ControlBytes": 20 }""");

        Write(limits);
        await MeshFixture.Eventually("the mistake is named", () => Refusals().Length > 0);

        Assert.Contains(problem, Assert.Single(Refusals()), StringComparison.Ordinal);
        Assert.True(Refuses(host, bytes: 21));
        Assert.False(Refuses(host, bytes: 20));
        Write("""{ "ControlBytes": 10 }""");
        await MeshFixture.Eventually("the corrected file is applied", () => Refuses(host, bytes: 11));
    }

    [Fact]
    public async Task A_file_that_cannot_be_opened_is_not_called_invalid()
    {
        using var host = await StartAsync();
        await using var locked = File.Open(SettingsFile, FileMode.Open, FileAccess.Read, FileShare.None);

        Assert.Throws<IOException>(((IConfigurationRoot)host.Services.GetRequiredService<IConfiguration>()).Reload);

        await MeshFixture.Eventually("the cause is named", () => Refusals().Length > 0);
        Assert.Contains("appsettings.json: cannot be read: ", Assert.Single(Refusals()), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Settings_made_in_code_still_win_after_a_change()
    {
        using var host = await StartAsync("{}", options => options.Limits.ControlBytes = 20);

        Write("""{ "ControlBytes": 10, "EphemeralBytes": 10 }""");
        await MeshFixture.Eventually("the change is applied", () => _log.At(LogLevel.Information).Contains("Changed without a restart: Chirps:Limits:EphemeralBytes"));

        Assert.False(Refuses(host, bytes: 20));
    }

    [Fact]
    public async Task A_silo_reloads_its_configuration_too()
    {
        IConfigurationRoot? configuration = null;
        var builder = new InProcessTestClusterBuilder(1);
        builder.ConfigureSiloHost((_, silo) =>
        {
            silo.Configuration.AddInMemoryCollection(
                new Dictionary<string, string?> { ["Chirps:Mesh:NodeId"] = "a", ["Chirps:Mesh:ListenAddress"] = "127.0.0.1:0", ["Chirps:Mesh:DataDirectory"] = _directory });
            configuration = (IConfigurationRoot)silo.Configuration;
        });
        builder.ConfigureSilo(static (_, silo) => silo.AddChirps());
        await using var cluster = builder.Build();
        await cluster.DeployAsync();
        var node = cluster.Silos[0].ServiceProvider.GetRequiredService<MeshNode>();

        configuration!["Chirps:Limits:ControlBytes"] = "10";
        configuration.Reload();

        Assert.Equal(FailureReason.TooLarge, (await node.SendAsync(node.Membership.Self.Id, new byte[11], Profile.Control, "t")).Reason);
    }

    [Fact]
    public async Task Settings_that_are_added_after_AddChirps_are_named_without_their_values()
    {
        using var host = await StartAsync("""{ "ControlBytes": 20 }""", late: ["Chirps:Limits:ControlBytes=20", "Chirps:Mesh:Zone=secret", "Chirps:Consensus:LeaseTime=5s"]);

        Assert.Equal(
            "The setting Chirps:Mesh:Zone has changed since AddChirps read it, and is not in effect. Add all sources of configuration before that call",
            Assert.Single(_log.At(LogLevel.Warning), static line => line.StartsWith("The setting", StringComparison.Ordinal)));
    }

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    private static bool Refuses(IHost host, int bytes)
    {
        var node = host.Services.GetRequiredService<MeshNode>();
        return node.SendAsync(node.Membership.Self.Id, new byte[bytes], Profile.Control, "t").AsTask().GetAwaiter().GetResult().Reason == FailureReason.TooLarge;
    }

    private async Task<IHost> StartAsync(string limits = "{}", Action<MeshOptions>? configure = null, string[]? late = null)
    {
        Write(limits);
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration.AddJsonFile(SettingsFile, optional: false, reloadOnChange: true);
        builder.Logging.AddProvider(new SingleLoggerProvider(_log));
        builder.Services.AddChirps(builder.Configuration, options =>
        {
            options.Mesh.NodeId = "a";
            options.Mesh.ListenAddress = "127.0.0.1:0";
            options.Mesh.DataDirectory = _directory;
            configure?.Invoke(options);
        });
        builder.Configuration.AddCommandLine(late ?? []);
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    private void Write(string limits, string swim = "{}") => File.WriteAllText(SettingsFile, $$"""
        { "Chirps": { "Swim": {{swim}},
            "Limits": {{limits}} } }
        """);

    private string[] Refusals() => [.. _log.At(LogLevel.Warning).Where(static line => line.StartsWith("The changed configuration is invalid", StringComparison.Ordinal))];
}
