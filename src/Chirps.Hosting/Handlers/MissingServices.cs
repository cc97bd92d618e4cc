using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>Finds a class whose constructor needs a service that was not added. A host checks that by itself only in development.</summary>
internal static class MissingServices
{
    /// <summary>Returns why a class cannot be created; <see langword="null"/> if no service is known to be missing.</summary>
    public static async Task<Exception?> FindAsync([DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] Type type, IServiceProvider services)
    {
        // A constructor may need services that start later, so it is not called without a suspicion.
        var known = services.GetService<IServiceProviderIsService>();
        var missing = type.GetConstructors().SelectMany(static one => one.GetParameters())
            .Where(one => known?.IsService(one.ParameterType) == false && !one.HasDefaultValue && !one.IsDefined(typeof(FromKeyedServicesAttribute), inherit: false));
        if (type.GetConstructors().Except(missing.Select(static one => one.Member)).Any())
        {
            return null;
        }

        var scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            try
            {
                _ = scope.ServiceProvider.GetRequiredService(type);
                return null;
            }
            catch (Exception exception) when (exception is not OutOfMemoryException)
            {
                return exception; // each container has its own type for this
            }
        }
    }
}
