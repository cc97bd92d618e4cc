using System.Collections.Immutable;
using Chirps.Channels.StreamSubscriptions;
using Chirps.Grains.OrleansInternals;
using Orleans.Metadata;
using Orleans.Streams;

namespace Chirps.Grains.EventStream;

/// <summary>A grain class in one version of a program. Its bindings are empty if it has no implicit subscription.</summary>
internal readonly record struct GrainClass(string Name, string Bindings)
{
    public static GrainClass Of(ClassRecord record) => new(record.Class, record.Bindings);

    public static GrainClass Of(GrainType type, GrainProperties grain)
    {
        var bindings = grain.Properties.Where(static one => one.Key.StartsWith(WellKnownGrainTypeProperties.BindingPrefix, StringComparison.Ordinal)).ToArray();
        var lines = bindings.Select(static one => $"{one.Key}={Uri.EscapeDataString(one.Value ?? "")}").Order(StringComparer.Ordinal);
        return new(type.ToString()!, bindings.Any(static one => one.Value == WellKnownGrainTypeProperties.StreamBindingTypeValue) ? string.Join('\n', lines) : "");
    }

    public ClassRecord RecordIn(string cluster) => new(DerivedId.Of($"{cluster}\n{Name}\n{Bindings}"), Name, Bindings, cluster);

    /// <summary>Returns Orleans' registry of implicit subscriptions for this class alone.</summary>
    public IStreamPubSub ToRegistry(IServiceProvider services)
    {
        var properties = Bindings.Split('\n').Select(static line => line.Split('=', 2))
            .ToImmutableDictionary(static pair => pair[0], static pair => Uri.UnescapeDataString(pair[1]), StringComparer.Ordinal);
        var grains = ImmutableDictionary<GrainType, GrainProperties>.Empty.Add(GrainType.Create(Name), new GrainProperties(properties));
        return OrleansStreams.ImplicitPubSub(services, new Manifest(new GrainManifest(grains, ImmutableDictionary<GrainInterfaceType, GrainInterfaceProperties>.Empty)));
    }

    private sealed class Manifest(GrainManifest grains) : IClusterManifestProvider
    {
        public ClusterManifest Current { get; } = new(new MajorMinorVersion(1, 0), ImmutableDictionary<SiloAddress, GrainManifest>.Empty.Add(SiloAddress.Zero, grains));

        public IAsyncEnumerable<ClusterManifest> Updates => AsyncEnumerable.Empty<ClusterManifest>();

        public GrainManifest LocalGrainManifest => grains;
    }
}
