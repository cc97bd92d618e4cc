using Orleans.GrainDirectory;

namespace Chirps.Clustering;

/// <summary>The activations of a silo, and Orleans' default grain directory. Both are internal types of Orleans.</summary>
internal sealed class OrleansDirectory(IEnumerable<KeyValuePair<GrainId, IGrainContext>> activations, Func<GrainType, IGrainLocator> locatorOf)
{
    /// <summary>The activations that have registered in the default directory, and have not begun to end. Evaluated while it is enumerated.</summary>
    public IEnumerable<IGrainContext> Registered => activations.Select(static pair => pair.Value).Where(IsRegistered);

    /// <returns><see langword="null"/> if this version of Orleans has other types.</returns>
    public static OrleansDirectory? Find(IServiceProvider services)
    {
        var resolver = Service("Orleans.Runtime.GrainDirectory.GrainLocatorResolver");
        var resolve = resolver?.GetType().GetMethod("GetGrainLocator", [typeof(GrainType)]);
        return Service("Orleans.Runtime.ActivationDirectory") is IEnumerable<KeyValuePair<GrainId, IGrainContext>> activations && resolve?.ReturnType == typeof(IGrainLocator)
            ? new OrleansDirectory(activations, resolve.CreateDelegate<Func<GrainType, IGrainLocator>>(resolver))
            : null;

        object? Service(string name) => typeof(Orleans.Runtime.Silo).Assembly.GetType(name) is { } type ? services.GetService(type) : null;
    }

    public IGrainLocator LocatorOf(GrainId grain) => locatorOf(grain.Type);

    public bool IsRegistered(IGrainContext activation)
        => activation.GetType().GetProperty("State")?.GetValue(activation)?.ToString() is "Activating" or "Valid"
            && activation.GetComponent<PlacementStrategy>() is { IsUsingGrainDirectory: true }
            && LocatorOf(activation.GrainId).GetType().Name == "DhtGrainLocator";
}
