using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting;

/// <summary>A class of the application that runs for the lifetime of the host.</summary>
internal sealed class HandlerClass(Func<IServiceProvider, Mesh, IHandler> create)
{
    /// <summary>Adds a class that starts after the hosted services that were added so far, and is drained before they stop.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="create">Called while the mesh is created, so services that need the mesh must not be resolved before <see cref="IHandler.Start"/>.</param>
    public static IServiceCollection Add<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TClass>(
        IServiceCollection services, Func<IServiceProvider, Mesh, IHandler> create)
        where TClass : class
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddScoped<TClass>();
        var added = new HandlerClass(create);

        // AddHostedService would add only the first service of a type.
        return services.AddSingleton(added).AddSingleton<IHostedService>(provider => new HandlerClassService(added, typeof(TClass), provider));
    }

    public IHandler Create(IServiceProvider services, Mesh mesh) => create(services, mesh);
}
