using Chirps.SignalR.Remote;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.SignalR;

/// <summary>Makes the mesh the backplane of SignalR.</summary>
public static class ChirpsSignalRExtensions
{
    /// <summary>Lets every hub reach its clients on all instances. The host needs a mesh node, from <c>services.AddChirps</c> or <c>silo.AddChirps</c>.</summary>
    /// <param name="signalR">The result of <c>AddSignalR</c>.</param>
    /// <param name="configure">Changes the options.</param>
    public static ISignalRServerBuilder AddChirps(this ISignalRServerBuilder signalR, Action<ChirpsSignalROptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(signalR);
        signalR.Services.AddOptions<ChirpsSignalROptions>()
            .Configure(options => configure?.Invoke(options))
            .Validate(static options => options.ClientBacklogBytes > 0, $"{nameof(ChirpsSignalROptions.ClientBacklogBytes)} must be positive.");
        signalR.Services.AddSingleton(typeof(HubLifetimeManager<>), typeof(MeshHubLifetimeManager<>));
        signalR.Services.AddSingleton<UnconfirmedFrames>();
        return signalR;
    }
}
