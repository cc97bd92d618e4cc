using Chirps.Iggy.Client;

namespace Chirps.Iggy.Adapter.Checking;

/// <summary>Reads the URL of a server for a command.</summary>
internal static class CommandUrl
{
    /// <summary>A command connects only once, so it must not take a slow server for a classic one. A node tries again.</summary>
    private static readonly TimeSpan _detectionTimeout = TimeSpan.FromSeconds(3);

    /// <exception cref="FormatException">The URL is not valid.</exception>
    public static IggyClientOptions Parse(string url) => IggyClientOptions.FromUrl(url) with { DetectionPatience = _detectionTimeout };
}
