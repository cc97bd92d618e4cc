using Chirps.Node;

namespace Chirps.Hosting.Configuration;

/// <summary>The settings of a host that can change while it is running.</summary>
internal interface IReloadableSettings
{
    /// <summary>Returns a text that differs whenever the settings do.</summary>
    string Fingerprint();

    /// <summary>Returns settings that look like options of Chirps but have no effect, and misleading durations, each with the correct alternative.</summary>
    IEnumerable<(string Key, string Problem)> Warnings();

    /// <summary>Reads the settings, and applies those that do not belong to the node.</summary>
    /// <exception cref="MeshConfigurationException">The settings are invalid. Nothing has changed.</exception>
    ChangedSettings Use();

    /// <summary>Calls a function whenever the settings may have changed, until the result is disposed. Disposing waits for a running call.</summary>
    /// <param name="check">Checks the settings, and returns whether to check again soon. Never called concurrently.</param>
    IDisposable Watch(Func<bool> check);
}

/// <summary>Changed settings for the node and the log.</summary>
/// <param name="Mesh">The options of the node.</param>
/// <param name="Waiting">Changed keys outside of the node's options that need a restart.</param>
internal sealed record ChangedSettings(MeshOptions Mesh, IEnumerable<string> Waiting);
