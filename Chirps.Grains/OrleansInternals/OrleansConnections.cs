using Chirps.Grains.Networking;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Grains.OrleansInternals;

/// <summary>Wraps the factories with which Orleans creates its connections. Orleans resolves them by internal keys, which are visible in the registrations.</summary>
internal static class OrleansConnections
{
    /// <summary>Replaces the registered factories with those of the mesh, which use the original ones for connections over TCP.</summary>
    /// <exception cref="NotSupportedException">This version of Orleans does not register such factories.</exception>
    public static void Replace(IServiceCollection services)
    {
        var found = 0;
        for (var index = 0; index < services.Count; index++)
        {
            var one = services[index];
            if (one.IsKeyedService && one.ServiceType == typeof(IConnectionFactory))
            {
                services[index] = new ServiceDescriptor(
                    one.ServiceType,
                    one.ServiceKey,
                    (provider, key) => new MeshConnectionFactory(Create<IConnectionFactory>(one, provider, key), provider),
                    ServiceLifetime.Singleton);
                found++;
            }
            else if (one.IsKeyedService && one.ServiceType == typeof(IConnectionListenerFactory))
            {
                services[index] = new ServiceDescriptor(
                    one.ServiceType,
                    one.ServiceKey,
                    (provider, key) => new MeshConnectionListenerFactory(Create<IConnectionListenerFactory>(one, provider, key), provider),
                    ServiceLifetime.Singleton);
            }
        }

        if (found == 0)
        {
            throw new NotSupportedException("UseChirpsNetworking does not support this version of Orleans, which registers no connection factories.");
        }
    }

    private static T Create<T>(ServiceDescriptor service, IServiceProvider provider, object? key) => (T)(
        service.KeyedImplementationInstance
        ?? service.KeyedImplementationFactory?.Invoke(provider, key)
        ?? ActivatorUtilities.CreateInstance(provider, service.KeyedImplementationType!));
}
