using System.Net;
using Chirps.Node;

namespace Chirps.Iggy.Hosting;

/// <summary>What the hosting of the store needs from the process around the node.</summary>
internal sealed record StoreHostSettings
{
    /// <summary>The time that the application has for its stop; negative for no limit.</summary>
    public TimeSpan ShutdownTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Resolves the name of the first seed.</summary>
    public NameResolver Resolver { get; init; } = Dns.GetHostAddressesAsync;
}
