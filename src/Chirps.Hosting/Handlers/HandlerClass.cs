using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Chirps.Hosting;

/// <summary>A class of the application that runs for the lifetime of the host.</summary>
internal sealed class HandlerClass(Func<IServiceProvider, Mesh, IHandler> create)
{
    /// <summary>Throws if the host lacks a part of Chirps that the class needs.</summary>
    public Action<IServiceProvider>? CheckHost { get; init; }

    /// <summary>Returns why the class cannot be created, if that is known before its first use.</summary>
    public required Func<IServiceProvider, Task<Exception?>> FindFaultAsync { get; init; }

    /// <summary>Adds a class that starts after the hosted services that were added so far, and is drained before they stop.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="create">Called while the mesh is created, so services that need the mesh must not be resolved before <see cref="IHandler.Start"/>.</param>
    /// <param name="checkHost">See <see cref="CheckHost"/>.</param>
    /// <param name="filters">Returns the filters that run around the class.</param>
    public static IServiceCollection Add<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TClass>(
        IServiceCollection services, Func<IServiceProvider, Mesh, IHandler> create, Action<IServiceProvider>? checkHost = null, Func<IServiceProvider, Type[]>? filters = null)
        where TClass : class
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddScoped<TClass>();
        var added = new HandlerClass(create)
        {
            CheckHost = checkHost,
            FindFaultAsync = provider => new MissingServices(services, provider).FindAsync([.. filters?.Invoke(provider) ?? [], typeof(TClass)]),
        };
        return added.AddTo(services, typeof(TClass));
    }

    /// <summary>Gives it a place among the hosted services. <c>AddHostedService</c> would add only the first service of a type.</summary>
    public IServiceCollection AddTo(IServiceCollection services, Type type)
        => services.AddSingleton(this).AddSingleton<IHostedService>(provider => new HandlerClassService(this, type, provider));

    public IHandler Create(IServiceProvider services, Mesh mesh) => create(services, mesh);
}
