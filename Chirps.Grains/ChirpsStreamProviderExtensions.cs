using Chirps.Grains.EventStream;
using Chirps.Grains.Settings;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Storage;

namespace Chirps.Grains;

/// <summary>Adds durable Orleans streams to a silo.</summary>
public static class ChirpsStreamProviderExtensions
{
    /// <summary>
    /// Adds a stream provider that stores its events in a channel of the mesh. It replaces any persistent provider, such as that of <c>AddMemoryStreams</c>. Call it on every silo of the cluster.
    /// </summary>
    /// <param name="silo">A silo with <see cref="ChirpsSiloBuilderExtensions.AddChirps(ISiloBuilder)"/>.</param>
    /// <param name="name">The name of the provider.</param>
    /// <param name="configure">Changes the options.</param>
    public static ISiloBuilder AddChirpsStreams(this ISiloBuilder silo, string name, Action<ChirpsStreamProviderOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(silo);
        if (ProviderSettings.HasStreams(silo.Services, name))
        {
            silo.Services.Configure<ChirpsStreamProviderOptions>(name, options => configure?.Invoke(options));
            return silo;
        }

        EventStreamAdapter.CheckName(silo.Services, name);
        silo.Services.AddOptions<ChirpsStreamProviderOptions>(name)
            .Configure(options => configure?.Invoke(options))
            .Validate(static options => options.Partitions is >= 1 and <= 1000, $"Stream provider '{name}': Partitions must be from 1 to 1000.")
            .Validate(static options => options.ConcurrentCallsMax >= 1, $"Stream provider '{name}': ConcurrentCallsMax must be at least 1.")
            .Validate(static options => options.EventsPerCallMax >= 1, $"Stream provider '{name}': EventsPerCallMax must be at least 1.")
            .Validate(static options => options.Retention?.TotalDays is null or (>= 0 and <= 36500), $"Stream provider '{name}': Retention must be from zero, which keeps everything, to 100 years.");
        silo.Services.AddOptions<StreamPubSubOptions>(name).Configure<IOptionsMonitor<ChirpsStreamProviderOptions>>((pubSub, own) => pubSub.PubSubType = own.Get(name).PubSubType);

        silo.Services.AddKeyedSingleton(name, (services, _) => new EventChannel(name, services));
        silo.Services.AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(services => services.GetRequiredKeyedService<EventChannel>(name));

        // Orleans looks for a storage with the provider's name first.
        silo.Services.TryAddKeyedSingleton(name, (services, _) => services.GetKeyedService<IGrainStorage>("PubSubStore") switch
        {
            null or MemoryGrainStorage => new NoStorage(),
            var persistent => persistent,
        });
        return silo.AddPersistentStreams(name, static (services, name) => services.GetRequiredKeyedService<EventChannel>(name).Adapter, static _ => { });
    }
}
