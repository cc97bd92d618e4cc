using Chirps.Node;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Chirps.Hosting.Configuration;

/// <summary>
/// Applies changed settings while the node is running. Changes that are safe take effect immediately; the log lists those that need a restart. Invalid
/// settings change nothing.
/// </summary>
/// <param name="settings">The settings of the host.</param>
/// <param name="host">Provides the node, to which routes and limits are applied.</param>
/// <param name="loggers">Logs what was applied and what was not. Logs keys, never values.</param>
/// <param name="services">Complete the options.</param>
internal sealed partial class ConfigurationReloader(IReloadableSettings settings, MeshNodeHost host, ILoggerFactory loggers, IServiceProvider services) : IHostedLifecycleService, IDisposable
{
    /// <summary>The released category, which configurations name.</summary>
    private const string Category = "Chirps.Silo.Configuration.ConfigurationReloader";

    private readonly ILogger _logger = loggers.CreateLogger(Category).Guarded();
    private IDisposable? _watch;
    private string _applied = ""; // the fingerprint of the settings in use, or of those rejected last
    private string _seen = ""; // the fingerprint at the last check
    private string? _problem;
    private HashSet<string> _waiting = []; // the keys that need a restart, as logged last

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        foreach (var (key, problem) in settings.Warnings())
        {
            LogUnused(key, problem);
        }

        if (services.GetServices<IConfigureOptions<MeshOptions>>().Any() || services.GetServices<IPostConfigureOptions<MeshOptions>>().Any())
        {
            LogUnused("of Configure<MeshOptions>", "does not apply to the node. Pass the function to AddChirps instead");
        }

        _applied = _seen = settings.Fingerprint();
        _watch = settings.Watch(CheckForChanges);
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _watch?.Dispose();
        return Task.CompletedTask;
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose() => _watch?.Dispose();

    /// <summary>Checks for changes. Files can be in the middle of being written, so settings are applied only when two consecutive checks find the same ones.</summary>
    private bool CheckForChanges()
    {
        try
        {
            var now = settings.Fingerprint();
            var isNew = now != _seen;
            _seen = now;
            if (!isNew && now != _applied)
            {
                // Set before applying, so that invalid settings are rejected once, and not at each check.
                _applied = now;
                Apply(settings.Use());
                _problem = null;
            }

            return isNew;
        }
        catch (Exception exception)
        {
            // Catch every exception: on a timer, it would end the process.
            if (_problem != exception.Message)
            {
                _problem = exception.Message;
                LogRefused(exception.Message);
            }

            return false;
        }
    }

    private void Apply(ChangedSettings changed)
    {
        NodeRegistration.Complete(changed.Mesh, services);
        LogReloaded();
        HashSet<string> waiting = [.. host.Node.Apply(changed.Mesh), .. changed.Waiting];
        if (waiting.Count > 0 && !waiting.SetEquals(_waiting))
        {
            LogWaiting(string.Join(", ", waiting.Order(StringComparer.Ordinal)));
        }

        _waiting = waiting;
    }

    [LoggerMessage(5100, LogLevel.Information, "The changed configuration was applied")]
    private partial void LogReloaded();

    [LoggerMessage(5101, LogLevel.Warning, "These changes of the configuration need a restart: {Keys}")]
    private partial void LogWaiting(string keys);

    [LoggerMessage(5102, LogLevel.Warning, "The changed configuration is invalid, so the node keeps the old one: {Problem}")]
    private partial void LogRefused(string problem);

    [LoggerMessage(5103, LogLevel.Warning, "The setting {Key} {Problem}")]
    private partial void LogUnused(string key, string problem);
}
