using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.Settings;

/// <summary>What the providers share that Orleans creates from the section <c>Orleans</c>. It does so before it runs the application's own calls on the builder.</summary>
internal static class ProviderSettings
{
    /// <summary>The value of <c>ProviderType</c> that selects Chirps.</summary>
    public const string Type = "Chirps";

    /// <summary>Records that the settings have added a stream provider, so that a call in code with the same name refers to it.</summary>
    public static void MarkStreams(IServiceCollection services, string name) => services.AddSingleton(new StreamName(name));

    /// <summary>Returns whether the settings have added this stream provider.</summary>
    public static bool HasStreams(IServiceCollection services, string name)
        => services.Any(service => service.ServiceType == typeof(StreamName) && new StreamName(name).Equals(service.ImplementationInstance));

    private sealed record StreamName(string Name);
}
