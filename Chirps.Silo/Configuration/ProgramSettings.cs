using Chirps.Hosting.Configuration;
using Chirps.Node;

namespace Chirps.Silo.Configuration;

/// <summary>The settings of the program <c>chirps</c>: those of the node, and of the process around it.</summary>
/// <param name="layers">The sources of the settings.</param>
/// <param name="live">Receives changed settings, which sets the log levels.</param>
/// <param name="clock">For the timer.</param>
internal sealed class ProgramSettings(ConfigurationLayers layers, LiveConfiguration live, TimeProvider clock) : IReloadableSettings
{
    private static readonly TimeSpan _interval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _settleTime = TimeSpan.FromMilliseconds(200);

    private readonly NodeSettings _atStart = NodeSettings.Read(layers);

    public string Fingerprint() => string.Join('\u001f', layers.Files.Select(file => File.Exists(file) ? File.ReadAllText(file) : ""));

    public IEnumerable<(string Key, string Problem)> Warnings() => _atStart.Warnings;

    public ChangedSettings Use()
    {
        var changed = NodeSettings.ReadValid(layers);
        live.Use(changed.Settings);
        return new ChangedSettings(changed.Mesh, _atStart.ProcessSettings.Except(changed.ProcessSettings).Concat(changed.ProcessSettings.Except(_atStart.ProcessSettings)).Select(one => one.Key));
    }

    public IDisposable Watch(Func<bool> check) => new FileWatch(layers.Files, _interval, _settleTime, check, clock);
}
