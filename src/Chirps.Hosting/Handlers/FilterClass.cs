using Microsoft.Extensions.DependencyInjection;

namespace Chirps.Hosting;

/// <summary>A filter that the application has added for all handler classes.</summary>
internal sealed record FilterClass(Type Type)
{
    /// <summary>Returns the filters of a handler class, the outermost first.</summary>
    /// <param name="services">The services of the host.</param>
    /// <param name="innermost">A filter of this class alone.</param>
    public static Type[] AllOf(IServiceProvider services, Type? innermost)
    {
        var common = services.GetServices<FilterClass>().Select(static filter => filter.Type);
        return innermost is null ? [.. common] : [.. common, innermost];
    }
}
