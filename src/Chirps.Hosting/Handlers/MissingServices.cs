using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>Finds a class that needs a service that was not added, itself or through other services. A host checks that by itself only in development.</summary>
internal sealed class MissingServices(IServiceCollection added, IServiceProvider services)
{
    private readonly IServiceProviderIsService? _known = services.GetService<IServiceProviderIsService>();
    private readonly HashSet<Type> _visited = [];

    /// <summary>Returns why one of some classes cannot be created; <see langword="null"/> if no service is known to be missing.</summary>
    public async Task<Exception?> FindAsync(Type[] types)
    {
        // A constructor may need services that start later, so it is not called without a suspicion.
        var suspects = Array.FindAll(types, IsIncomplete);
        if (suspects.Length == 0)
        {
            return null;
        }

        var scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            try
            {
                Array.ForEach(suspects, type => scope.ServiceProvider.GetRequiredService(type));
                return null;
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                return exception; // each container has its own type for this
            }
        }
    }

    /// <summary>A factory or an instance of the application needs no constructor.</summary>
    private bool IsIncomplete(Type service)
    {
        var isNew = _visited.Add(service);
        return isNew && added.LastOrDefault(one => !one.IsKeyedService && one.ServiceType == service)?.ImplementationType is { } type && LacksService(type);
    }

    private bool LacksService([DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] Type type)
        => type.GetConstructors().All(constructor => constructor.GetParameters().Any(IsMissing));

    private bool IsMissing(ParameterInfo parameter) => !parameter.IsDefined(typeof(FromKeyedServicesAttribute), inherit: false)
        && (_known?.IsService(parameter.ParameterType) == false ? !parameter.HasDefaultValue : IsIncomplete(parameter.ParameterType));
}
