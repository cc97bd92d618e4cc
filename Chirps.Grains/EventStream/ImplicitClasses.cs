using System.Collections.Immutable;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Metadata;

namespace Chirps.Grains.EventStream;

/// <summary>
/// The grain classes with implicit subscriptions, as a manifest. Orleans forgets a class with its last silo, so its events would be passed over while that silo restarts. Here it stays for
/// some time. Thread-safe.
/// </summary>
internal sealed partial class ImplicitClasses(string provider, TimeSpan grace, IServiceProvider services) : IClusterManifestProvider
{
    private const int PollMilliseconds = 50;

    private readonly IClusterManifestProvider _running = services.GetRequiredService<IClusterManifestProvider>();
    private readonly IClusterMembershipService _silos = services.GetRequiredService<IClusterMembershipService>();
    private readonly TimeProvider _time = services.GetRequiredService<TimeProvider>();
    private readonly ILogger _log = services.GetRequiredService<RepeatedWarnings>().CreateLogger<EventReader>();
    private readonly Lock _gate = new();
    private readonly Dictionary<GrainType, (GrainProperties Properties, long? GoneSince)> _classes = [];
    private ClusterManifest? _current;
    private MajorMinorVersion? _seen;
    private long? _firstGoneSince;
    private long _changes;
    private volatile bool _isKnown;

    /// <summary>Its version changes when silos come or go, and when a class is forgotten.</summary>
    public ClusterManifest Current
    {
        get
        {
            lock (_gate)
            {
                var running = _running.Current;
                if (_current is null || running.Version != _seen || IsOver(_firstGoneSince))
                {
                    (_current, _seen) = (Merge(running), running.Version);
                }

                return _current;
            }
        }
    }

    public IAsyncEnumerable<ClusterManifest> Updates => _running.Updates.Select(_ => Current);

    public GrainManifest LocalGrainManifest => _running.LocalGrainManifest;

    /// <summary>Learns the classes of silos that come and go between two events.</summary>
    public async Task WatchAsync(CancellationToken stopping) => await Updates.CountAsync(stopping);

    /// <summary>Waits until this silo knows the classes of the silos that it has joined. They arrive a moment after its start.</summary>
    public async Task KnownAsync(CancellationToken cancellationToken)
    {
        while (!_isKnown && _silos.CurrentSnapshot.Members.Any(silo => silo.Value.Status == SiloStatus.Active && !_running.Current.Silos.ContainsKey(silo.Key)))
        {
            await Task.Delay(PollMilliseconds, cancellationToken);
        }

        _isKnown = true;
    }

    private static bool Subscribes(GrainProperties grain) => grain.Properties.Any(static property
        => property.Key.StartsWith(WellKnownGrainTypeProperties.BindingPrefix, StringComparison.Ordinal) && property.Value == WellKnownGrainTypeProperties.StreamBindingTypeValue);

    private bool IsOver(long? goneSince) => goneSince is { } since && _time.GetElapsedTime(since) >= grace;

    private ClusterManifest Merge(ClusterManifest running)
    {
        var present = running.AllGrainManifests.Append(LocalGrainManifest).SelectMany(static silo => silo.Grains).DistinctBy(static grain => grain.Key).ToDictionary();
        foreach (var (type, (properties, goneSince)) in _classes.ToArray())
        {
            if (present.ContainsKey(type))
            {
                _classes.Remove(type); // it may no longer subscribe
            }
            else if (IsOver(goneSince))
            {
                _classes.Remove(type);
                LogClassGone(_log, type, grace, provider);
            }
            else
            {
                _classes[type] = (properties, goneSince ?? _time.GetTimestamp());
            }
        }

        foreach (var (type, properties) in present.Where(static grain => Subscribes(grain.Value)))
        {
            _classes[type] = (properties, null);
        }

        _firstGoneSince = _classes.Values.Min(static one => one.GoneSince);
        var all = new GrainManifest(_classes.ToImmutableDictionary(static one => one.Key, static one => one.Value.Properties), LocalGrainManifest.Interfaces);
        return new ClusterManifest(new MajorMinorVersion(++_changes, 0), ImmutableDictionary<SiloAddress, GrainManifest>.Empty.Add(SiloAddress.Zero, all));
    }

    [LoggerMessage(4184, LogLevel.Warning, "No silo has had grain class {GrainType} for {Time}, so provider {Provider} passes over the events of its implicit subscriptions from now on")]
    private static partial void LogClassGone(ILogger logger, GrainType grainType, TimeSpan time, string provider);
}
