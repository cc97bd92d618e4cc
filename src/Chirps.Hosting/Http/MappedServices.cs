using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>The services of a host, with some replaced, so that the JSON options of the host do not affect the page and the command line.</summary>
/// <param name="host">The services of the host.</param>
/// <param name="own">The replaced services by type.</param>
internal sealed class MappedServices(IServiceProvider host, IReadOnlyDictionary<Type, object> own) : IServiceProvider, IServiceProviderIsService
{
    public object? GetService(Type serviceType)
        => serviceType == typeof(IServiceProviderIsService) ? this : own.GetValueOrDefault(serviceType) ?? host.GetService(serviceType);

    public bool IsService(Type serviceType) => own.ContainsKey(serviceType) || host.GetService<IServiceProviderIsService>()?.IsService(serviceType) == true;
}
