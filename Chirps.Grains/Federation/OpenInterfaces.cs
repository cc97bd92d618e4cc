using System.Collections.Concurrent;
using System.Collections.Frozen;
using Microsoft.Extensions.Options;
using Orleans.Metadata;

namespace Chirps.Grains.Federation;

/// <summary>A grain type that other clusters call.</summary>
/// <param name="Type">The type; the default value if no grain implements the requested interface.</param>
/// <param name="Interfaces">The names of the interfaces that it implements, without type arguments.</param>
internal sealed record ServedGrain(GrainType Type, FrozenSet<string> Interfaces)
{
    /// <summary>Cached decisions: whether a cluster may call a method.</summary>
    public ConcurrentDictionary<(ServedMethod Method, string Cluster), bool> Rights { get; } = new();
}

/// <summary>Authorizes calls from other clusters by grain type and method, before any argument is deserialized.</summary>
internal sealed class OpenInterfaces(IOptions<ChirpsClustersOptions> options, ClusterDirectory directory, IClusterManifestProvider manifests, GrainInterfaceTypeResolver interfaces)
{
    /// <summary>The maximum number of cached decisions for a grain type. Limited, because the names of clusters are chosen by the callers.</summary>
    private const int RightsMax = 10_000;

    private readonly (Type Interface, string Name, string[] Clusters)[] _open = [.. options.Value.Opened.Select(one => (one.Key, NameOf(interfaces, one.Key), one.Value))];
    private volatile KnownGrains? _grains;

    /// <summary>Returns the grain type that implements each open interface, including base interfaces.</summary>
    public Dictionary<string, string> Classes() => _open
        .SelectMany(static one => one.Interface.GetInterfaces().Append(one.Interface))
        .Where(static grainInterface => typeof(IAddressable).IsAssignableFrom(grainInterface) && grainInterface.Assembly != typeof(IGrain).Assembly)
        .Select(grainInterface => NameOf(interfaces, grainInterface))
        .Distinct()
        .Select(name => (Name: name, Class: TryFindClass(name)))
        .Where(static one => one.Class is not null)
        .ToDictionary(static one => one.Name, static one => one.Class!);

    /// <summary>Finds a grain type by its name, or by <c>?INTERFACE</c>.</summary>
    public ServedGrain Find(ReadOnlySpan<byte> name)
    {
        // The implementation of an interface can change when silos with another version of the program join.
        var version = manifests.Current.Version;
        if (_grains is not { } known || known.Version != version)
        {
            _grains = known = new(version, new(Describe));
        }

        return known.Types.Find(name)!;
    }

    /// <summary>Returns whether a cluster may call a method of a grain.</summary>
    public bool Allows(ServedGrain grain, ServedMethod called, string cluster)
    {
        if (grain.Rights.TryGetValue((called, cluster), out var isAllowed))
        {
            return isAllowed;
        }

        // The id of an observer cannot be guessed, so a caller that knows it was given a reference.
        isAllowed = grain.Type.IsClient()
            ? typeof(IGrainObserver).IsAssignableFrom(called.Interface)
            : _open.Any(
                one => grain.Interfaces.Contains(one.Name) && (one.Clusters.Length == 0 || one.Clusters.Contains(cluster)) && (called.IsEnumeration || Declares(one.Interface, called.Interface)));
        if (grain.Rights.Count < RightsMax)
        {
            grain.Rights[(called, cluster)] = isAllowed;
        }

        return isAllowed;
    }

    private static bool Declares(Type open, Type called)
        => called.IsAssignableFrom(open) || (open.IsGenericTypeDefinition && open.GetInterfaces().Append(open).Any(declared => Matches(declared, called)));

    /// <summary>Returns whether a type results from a pattern such as <c>IBase&lt;List&lt;T&gt;&gt;</c>, in which a type parameter stands for any type.</summary>
    private static bool Matches(Type pattern, Type type)
    {
        if (pattern.IsGenericParameter || pattern == type)
        {
            return true;
        }

        if (pattern.IsArray && type.IsArray)
        {
            return Matches(pattern.GetElementType()!, type.GetElementType()!);
        }

        return pattern.IsGenericType && type.IsGenericType && pattern.GetGenericTypeDefinition() == type.GetGenericTypeDefinition()
            && pattern.GetGenericArguments().Zip(type.GetGenericArguments()).All(static pair => Matches(pair.First, pair.Second));
    }

    private static string NameOf(GrainInterfaceTypeResolver interfaces, Type grainInterface)
        => WithoutArguments(interfaces.GetGrainInterfaceType(grainInterface.IsGenericType ? grainInterface.GetGenericTypeDefinition() : grainInterface).ToString());

    private static string WithoutArguments(string name) => name.IndexOf('[', StringComparison.Ordinal) is > 0 and var end ? name[..end] : name;

    private string? TryFindClass(string grainInterface)
    {
        try
        {
            return directory.ClassOf(GrainInterfaceType.Create(grainInterface))?.ToString();
        }
        catch (ArgumentException)
        {
            return null; // several classes implement the interface, and none is the default
        }
    }

    private sealed record KnownGrains(MajorMinorVersion Version, Utf8Map<ServedGrain> Types);

    private ServedGrain Describe(string name)
    {
        var type = name.StartsWith('?') ? TryFindClass(name[1..]) : name;
        var properties = manifests.Current.AllGrainManifests
            .Select(manifest => type is null ? null : manifest.Grains.GetValueOrDefault(GrainType.Create(WithoutArguments(type))))
            .FirstOrDefault(static one => one is not null);
        return new ServedGrain(
            type is null ? default : GrainType.Create(type),
            properties is null ? [] : properties.Properties
                .Where(static one => one.Key.StartsWith(WellKnownGrainTypeProperties.ImplementedInterfacePrefix, StringComparison.Ordinal))
                .Select(static one => WithoutArguments(one.Value))
                .ToFrozenSet());
    }
}
